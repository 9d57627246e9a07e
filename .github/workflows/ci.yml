name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

env:
  # The minimum version, which is the one that the lints are written for.
  RUSTUP_TOOLCHAIN: "1.95"

jobs:
  checks:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN"
      - run: .ci/run

  promises:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with:
          # scripts/check-api builds the earlier releases.
          fetch-depth: 0
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN"
      - run: scripts/check-api
      - run: cargo install --locked cargo-deny
      - run: cargo deny check

  macos:
    runs-on: macos-latest
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN"
      - run: cargo test --locked
