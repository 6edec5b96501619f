# shellcheck shell=bash disable=SC2154
# What the questions of *.workflow may use. Each has a shell of its own, so files carry what the next one needs.
# $node is the address of the workflow's node, and $etcd that of its etcd. $nobody is a free address.

umask 022
export LC_ALL=C.UTF-8 http_proxy=""
# What a question has started ends with it.
trap 'jobs -p | xargs -r kill -KILL 2>/dev/null' EXIT

# Aliases, so that $! is the program. The default timeout is too short for a busy machine.
shopt -s expand_aliases
alias tierkv='"$client" -t 60s'
alias tierbench='"$bench"'

# todays_tierkv: the rest of the question uses today's tierkv, also where tests/release/upgrade tries that of the previous
# release. It is for answers that the command line has changed on purpose.
todays_tierkv() { client=$todays_client; }

# await COMMAND…: until it succeeds
await() {
    local i
    for ((i = 0; i < 1200; i++)); do
        "$@" >/dev/null 2>&1 && return
        sleep 0.05
    done
    return 1
}

# stop: sends SIGTERM to the last job, and returns its exit code
stop() { kill $! && wait $!; }

# serve FOLDER [FLAG…]: starts another node, and sets $other to its address
serve() {
    "$server" --data-dir "$1" --http-listen 127.0.0.1:0 --raft-listen 127.0.0.1:0 "${@:2}" >"$1.log" 2>&1 &
    await grep -q 'event=ready' "$1.log" && other=$(grep -oP 'event=ready http=\K[0-9.:]+' "$1.log") &&
        await curl -sf "$other/readyz"
}

# unpack RELEASE/NAME: the data directory of that archive, as NAME
unpack() { tar --zstd --no-same-owner -xf "$releases/$1.tar.zst" ./n0 && mv n0 "${1##*/}"; }

# host NAME PREFIX [OPTION…]: starts a host that keeps NAME.yaml and takes part in rollouts
host() {
    tierkv -e "$node" render "$2" --to "$1.yaml" --follow --rollout --instance "$1" --settle 1ms "${@:3}" >/dev/null &
    await reports "$1" "$2" '.applied > 0' && await reports "$1" ".rollout/$2" '.applied > 0 and .rollout.health != "starting"'
}

# reports NAME PREFIX CONDITION: whether jq finds that in a report of the host
reports() {
    curl -sf "$node/watchers?prefix=$2" ${TIERKV_TOKEN_FILE:+-H "Authorization: Bearer $(<"$TIERKV_TOKEN_FILE")"} |
        jq -ne "input | any(.watchers[].delivery; .host == \"$1\" and ($3))"
}

# has_candidate NAME PREFIX: whether the host reports the candidate of the rollout that runs there
has_candidate() {
    local id
    id=$(tierkv get ".rollout/$2" | jq -ne input.id) && reports "$1" ".rollout/$2" ".rollout.candidate == $id"
}

# publish PREFIX YAML [OPTION…]: imports that text
publish() { tierkv import - --format yaml --into "$1" "${@:3}" <<<"$2"; }

# revision: prints the one that a write has printed
revision() { grep -oP 'revision \K[0-9]+'; }

# show PATH…: name, mode and content of each file
show() {
    find -L "$@" -type f | sort | while read -r file; do
        echo "$file ($(stat -Lc %a "$file")):" && awk '{ print "  " $0 }' "$file"
    done
}

# variables PREFIX [OPTION…]: those that exec sets
variables() { env -i "$client" -t 60s -e "$node" exec "$@" -- /usr/bin/env | sort; }

# lifetimes PREFIX: each key with its value, and with what it ends
lifetimes() {
    curl -sf "$node/key?prefix=$1" |
        jq -r '.keys[] | "\(.key)=\(.value) \(if .lease then "lease" elif .expires_ms then "ttl" else "permanent" end)"'
}

# at_terminal COMMAND…: its exit code at a terminal where nobody answers, as under make or ssh -t
at_terminal() {
    SHELL=$BASH script -qec "${*@Q}; exit" /dev/null </dev/null >&2
    echo $?
}

# puts KEY VALUE…: whether the native API, Consul's, and a transaction of etcd's take each value
puts() {
    local value key
    key=$(printf %s "$1" | base64 -w0)
    for value in "${@:2}"; do
        curl -so /dev/null -w '%{http_code},' -X PUT "$node/key/$1" --data-raw "$value" \
            --next -so /dev/null -w '%{http_code},' -X PUT "$node/v1/kv/$1" --data-raw "$value" \
            --next -so /dev/null -w '%{http_code}\n' "$node/v3/kv/txn" \
            -d '{"success":[{"request_put":{"key":"'"$key"'","value":"'"$(printf %s "$value" | base64 -w0)"'"}}]}'
    done | paste -sd ' '
}

# etcd_put KEY VALUE [LEASE], etcd_list: on $etcd
etcd_put() {
    jq -n '{key: $key | @base64, value: $value | @base64, $lease}' --arg key "$1" --arg value "$2" --arg lease "${3:-0}" |
        curl -sf -o /dev/null "$etcd/v3/kv/put" -d @-
}
etcd_list() {
    curl -sf "$etcd/v3/kv/range" -d '{"key":"AA==","range_end":"AA=="}' | jq -r '.kvs[] | "\(.key | @base64d)=\(.value | @base64d)"'
}

# users_add PREFIX RIGHTS…: a user for each list of rights, with its token in rights/
users_add() {
    local rights
    mkdir rights
    for rights in "${@:2}"; do
        tierkv role add "${rights//,/-}" && tierkv role grant "${rights//,/-}" "$rights" --prefix "$1" &&
            tierkv user add "${rights//,/-}" --role "${rights//,/-}" --no-password &&
            tierkv user token "${rights//,/-}" >"rights/$rights" || return
    done >/dev/null 2>&1
}

# auth_enable: makes the node check rights. The file root.token has the token of its administrator.
auth_enable() {
    local password='correct horse battery'
    tierkv user add root --role root --password-stdin <<<"$password" &&
        TIERKV_PASSWORD=$password tierkv -u root user token root >root.token &&
        tierkv --token-file root.token auth enable
}

# id_token [CLAIMS]: the keys of the workflow's identity provider, or one of its tokens
id_token() { "$releases/id_token" issuer.key "$@"; }

# allowed ARGUMENT…: the exit code of tierkv for each of these users. The commands in the file `reset` run before each.
allowed() {
    local token
    for token in rights/*; do
        eval "$(<reset)" >/dev/null || return
        tierkv --token-file "$token" "$@" >/dev/null
        echo "${token#*/}:$?"
    done | paste -sd ' '
}
