# shellcheck shell=bash
# Shared by the parts of tests/system/packages/run. Their first argument is a temporary folder, with the packages in `new`.
set -Eeuo pipefail
source tests/lib/readme.sh

fail() {
    echo "FAILED: $*" >&2
    exit 1
}
trap 'fail "${BASH_SOURCE[0]}:$LINENO: $BASH_COMMAND"' ERR
(($$ == 1)) || fail "only tests/system/packages/run runs this, in namespaces of its own"
# shellcheck disable=SC2034 # For the parts
work=$1

# scenarios FUNCTION…
scenarios() {
    local scenario
    for scenario; do
        echo "== ${scenario//_/ }"
        "$scenario"
    done
}

# eventually COMMAND…
eventually() {
    local deadline=$((SECONDS + 90))
    until "$@"; do
        ((SECONDS < deadline)) || fail "waited in vain for: $*"
        sleep 0.2
    done
}

# prints PATTERN COMMAND…: does its whole output match?
prints() {
    local output
    output=$("${@:2}" 2>&1 || true)
    # shellcheck disable=SC2053 # A pattern
    [[ $output == $1 ]] || { echo "${*:2}: expected $1, got: ${output:0:2000}" && return 1; }
}

# refused COMMAND…
refused() { ! "$@" || fail "succeeded: $*"; }

node_ready() { eventually curl -sf -m 5 -o /dev/null 127.0.0.1:8091/readyz; }
