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
says '(started, node[123].*){3}' ours member list
says '(is healthy.*){3}status 0' all endpoint health
says 'false, false.*false, false.*true, false' all endpoint status
says '(http://127.0.0.1:[0-9]+, [0-9a-f]+, 3\.7.*){3}status 0' ours endpoint status --cluster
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

# Users and roles
same user add root:first
same auth enable
export ETCDCTL_USER=root:first
same role add app
same role grant-permission app readwrite app/ --prefix
same role grant-permission app read shared
same role grant-permission app write x --from-key
same role add all
same role grant-permission all read "" --prefix
same role get all
same user add ann:secret
same user add web --no-password
same user grant-role ann app
same user get ann --detail
same user list
same role revoke-permission app x --from-key
ETCDCTL_USER=ann:secret
same put app/1 one
same get app/ --prefix
same get app --prefix
same put shared no
same user get ann --detail
same user list
same lock --ttl=600 app/door echo inside
says 'permission denied' ours watch other
says '^PUT app/1 one' begins 3 watch app/1 --rev="$(ours get app/1 -w fields | field ModRevision)"
says '(is healthy.*){3}status 0' all endpoint health
says '(http://127.0.0.1:[0-9]+, [0-9a-f]+, 3\.7.*){3}status 0' ours endpoint status --cluster
ETCDCTL_USER=ann:wrong
same get app/1
unset ETCDCTL_USER
same get app/1
same --user=root:first auth disable
same get app/1

# TLS, on a node of its own.
IFS=, read -r http raft secure <<<"$STORY_SPARE"
for wish in init "node secure 127.0.0.1" "client root" "client web"; do
    # shellcheck disable=SC2086
    "${STORY_TIERKVD%d}" certificates $wish >/dev/null
done
"$STORY_TIERKVD" --data-dir=data --node-id=secure --http-listen="$http" --raft-listen="$raft" --etcd-listen="$secure" \
    --tls-certificate=certificates/secure.pem --tls-key=certificates/secure.key --tls-authority=certificates/ca.pem 2>secure.log &
tls() { etcdctl --endpoints="https://$secure" --cacert=certificates/ca.pem "$@"; }
as() { tls --cert="certificates/$1.pem" --key="certificates/$1.key" "${@:2}"; }
for ((i = 0; i < 20; i++)); do tls endpoint health &>/dev/null && break; done
says 'created' as root user add root:first
says 'Enabled' as root auth enable
as root role add app
as root role grant-permission app readwrite app/ --prefix
as root user add web --no-password
as root user grant-role web app
says '^OK' as web put app/1 one
says 'permission denied' as web put other one
says 'user name is empty' tls get app/1
says '^OK' as web --user=root:first put other one
says "https://$raft, https://$secure" as web member list
says 'is healthy.*status 0' as web endpoint health --cluster
kill "$!" && wait "$!"

# The page for people who come from etcd, on clusters of its own.
/usr/bin/python3 -u "$(dirname -- "$0")/from_etcd.py" "$STORY_TIERKVD"
