#!/usr/bin/env bash
# A built-in preset runs on real sockets, with nothing but the program.
# shellcheck source=common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

"$(program)" cluster hello --headless --duration 20s || fail "the cluster has failed"
