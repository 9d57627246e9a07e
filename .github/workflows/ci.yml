name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

env:
  # The minimum version, which is the one that the lints are written for.
  RUSTUP_TOOLCHAIN: "1.100.1"
  CARGO_DENY_VERSION: "0.22.3"

defaults:
  run:
    # Unlike the default, this fails a pipeline if any of its commands fails.
    shell: bash

jobs:
  # The runner's user isn't root, and the tests use sudo only to install packages. So this job skips these tests in tests/system:
  #
  #   classroom, hosts, new_address, rolling_update, routers, service   network namespaces need root
  #   slurm                                                             so do Slurm's daemons
  #   dockerfile, in part                                               building the images needs root
  #   manifests, in part                                                only root can start a node as another user
  #   windows, in part                                                  a full disk needs the right to mount a file system
  #
  # .ci/run never runs image.sh, which needs root and a build of scripts/dist. Other tests skip themselves if a package cannot be
  # installed, or if Wine or Chromium doesn't start. The job's summary lists what a run has skipped.
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --no-self-update
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version: 26
      # Ubuntu's AppArmor restricts them, but Chromium's sandbox, .ci/like-macos and tests/system/readme.sh need them.
      - name: Allow unprivileged user namespaces
        run: sudo sysctl --write kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run all | tee "$RUNNER_TEMP/checks.log"
      - name: List what was skipped
        if: always()
        run: |
          {
            echo '### Skipped checks'
            echo '```'
            echo 'image: skipped: .ci/run never runs it'
            grep -E 'skipped( step| part)?: ' "$RUNNER_TEMP/checks.log" || true
            echo '```'
          } >>"$GITHUB_STEP_SUMMARY"

  dependencies:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --no-self-update
      - run: cargo install --locked cargo-deny --version "$CARGO_DENY_VERSION"
      - run: cargo deny check

  # This job runs none of the system tests, which are written for Linux.
  macos:
    runs-on: macos-26
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --no-self-update
      - run: cargo test --locked
