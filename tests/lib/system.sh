# shellcheck shell=bash
# What the scripts of tests/system share: the environment of Python, Node.js and Go, and other people's programs.
root=$(CDPATH='' cd -P -- "$(dirname -- "${BASH_SOURCE[0]}")/../.." && pwd)

export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$root/tests/lib NODE_PATH=$root/build/clients/node_modules
# Debian's Go libraries are sources in one GOPATH.
export GO111MODULE=off GOPATH=/usr/share/gocode GOCACHE=$root/build/clients/go
# They compile sooner without optimization. The standard library may come compiled.
export GOGC=400 STORY_GCFLAGS='all=-N -l -dwarf=false'

fail() {
    echo "$0: $*" >&2
    exit 2
}

# Builds tierkvd and tierkv, unless `server` names a program.
server_build() {
    [[ -z $server ]] || return 0
    "$root/deploy/install" build test
    (cd "$root" && cmake --preset release >/dev/null && cmake --build --preset release --target tierkvd tierkv)
    server=$root/build/release/src/tierkvd
}

# Tests may run side by side, so one installs and the others wait.
npm_install() (
    mkdir -p "$root/build/clients" && cd "$root/build/clients" || exit
    exec 9>npm.lock && flock 9
    cmp -s "$root/tests/system/clients/package-lock.json" node_modules/installed.json && return
    cp "$root"/tests/system/clients/package{,-lock}.json .
    npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error
    cp package-lock.json node_modules/installed.json
)

# unpack PACKAGE: into build/PACKAGE. Installing it would start its service.
unpack() (
    mkdir -p "$root/build" && exec 9>"$root/build/$1.lock" && flock 9
    [[ ! -e $root/build/$1/unpacked ]] || return 0
    rm -rf "$root/build/$1" && mkdir -p "$root/build/$1" && cd "$root/build/$1" || exit
    apt-get -qq download "$1" || fail "cannot get Debian's package $1: try apt-get update"
    dpkg -x ./*.deb . && rm ./*.deb && touch unpacked
)

# python_exec FILE [ARGUMENT...]: with Debian's Python, and without a proxy, which would not reach loopback.
python_exec() {
    local name
    for name in $(compgen -e); do [[ ${name,,} != *_proxy ]] || unset "$name"; done
    exec /usr/bin/python3 -u "$@"
}
