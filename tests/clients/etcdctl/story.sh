#!/usr/bin/env bash
# etcdctl. Where it can, a command runs against etcd, too, and must print the same.
set -euo pipefail
export ETCDCTL_API=3 ETCDCTL_COMMAND_TIMEOUT=120s ETCDCTL_DIAL_TIMEOUT=120s ETCDCTL_KEEPALIVE_TIMEOUT=120s

ours() { etcdctl --endpoints="$STORY_ETCD" "$@"; }
theirs() { etcdctl --endpoints="$STORY_REAL_ETCD" "$@"; }
all() { etcdctl --endpoints="$STORY_ETCD_ALL" "$@"; }
fail() { echo "line ${BASH_LINENO[-2]}: $*" >&2 && exit 1; }
field() { sed -n "s/^\"$1\" : //p"; }
revision() { "$1" get none -w fields | field Revision; }

# Output and status, without the client's log and the cluster's ids. The command reads $input.
outcome() { { "$@" <<<"${input:-}" && echo "status 0" || echo "status $?"; } 2>&1 | grep -avE '^(\{"level"|"(ClusterID|MemberID|RaftTerm)")'; }
same() { diff -a <(outcome theirs "$@") <(outcome ours "$@") || fail "etcd and TierKV differ: $*"; }

# says PATTERN COMMAND...
says() {
    local output
    output=$(outcome "${@:2}")
    [[ $output =~ $1 ]] || fail "${*:2}: $output"
}

# begins LINES ARGUMENT...: the first lines of a command that goes on, joined by spaces.
begins() {
    local output
    exec {output}< <(exec timeout 120 etcdctl --endpoints="$STORY_ETCD" "${@:2}")
    head -n "$1" <&"$output" | paste -sd ' '
    kill "$!"
}

first=$(revision ours)
for ((i = $(revision theirs); i < first; i++)); do theirs put 0 "" >/dev/null; done

# Keys
same put a/1 one
same put a/1 two --prev-kv
input=$'several\nlines' same put a/2
same put none --ignore-value
same get a/ --prefix -w fields
same get a --from-key --keys-only --sort-by=MODIFY --order=DESCEND --limit=1
same get a/1 --rev=$((first + 1)) --consistency=s
input=$'value("a/1") = "two"\n\nput b yes\nget b\n\nput b no\n\n' same txn
input=$'version("a/1") > "9"\n\nput b yes\n\ndel b\n\n' same txn
same del a/ --prefix --prev-kv
says '^PUT a/1 one a/1 two DELETE' begins 6 watch a/1 --prev-kv --rev=$((first + 2))
same compaction $((first + 3))
same get a/1 --rev=$((first + 1))
same watch a/1 --rev=$((first + 1))

# Leases, locks, elections
read -r _ lease _ < <(ours lease grant 600)
says ^OK ours put leased 1 --lease="$lease"
says 'TTL\(600s\).*keys\(\[leased]\)' ours lease timetolive "$lease" --keys
says 'keepalived with TTL\(600\)' ours lease keep-alive --once "$lease"
says "found 1 leases.$lease" ours lease list
says revoked ours lease revoke "$lease"
same lease revoke "$lease"
same lease timetolive "$lease"
same lock --ttl=600 door echo inside
says '^vote/[0-9a-f]+ me' begins 2 elect vote me

# The cluster
says '(started, n[012].*){3}' ours member list
says '(is healthy.*){3}status 0' all endpoint health
says 'false, false.*false, false.*true, false' all endpoint status
says '(http://127.0.0.1:[0-9]+, [0-9a-f]+, 3\.5.*){3}status 0' ours endpoint status --cluster
says '(http://127.0.0.1:[0-9]+, [0-9]+.*){3}status 0' ours endpoint hashkv --cluster
says 'Finished defragmenting' ours defrag
same alarm list
same alarm disarm
same user list
same role list
says 'GET /backup' ours snapshot save snapshot
says 'with --join' ours member add n3 --peer-urls="http://$STORY_HTTP"
says "member not found" etcdctl --endpoints="${STORY_ETCD_ALL##*,}" member remove 1234
follower=$(ours endpoint status | cut -d, -f2)
says 'Leadership transferred' all move-leader "${follower# }"
