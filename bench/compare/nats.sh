# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # The variables are shared with bench/server and lib.sh
# A cluster of NATS with a key-value bucket of JetStream, for bench/server.

no_nats="no NATS (package nats-server)"
nats_server=$(PATH=$PATH:/usr/sbin command -v nats-server) || nats_server=""

# nats_ask ADDRESS SUBJECT MESSAGE: the answer of JetStream in $result; 1: there is none in 2 s
nats_ask() {
    result=$(
        exec 2>/dev/null 3<>"/dev/tcp/${1/://}" &&
            printf '%s\r\n' 'CONNECT {"verbose":false}' "SUB answer.$BASHPID 1" "PUB $2 answer.$BASHPID ${#3}" "$3" >&3 &&
            timeout 2 grep -m 1 '^{' <&3
    )
}

# nats_start NODES: the bucket `bench` has a replica on each, in files, and keeps one value of a key.
# Its stream is the one that `nats kv add` makes.
nats_start() {
    local n=$1 i routes=() deadline=$((SECONDS + 60))
    # shellcheck disable=SC2016 # A subject of NATS
    local stream='{"name":"KV_bench","subjects":["$KV.bench.>"],"storage":"file","num_replicas":'$n',"discard":"new",'
    stream+='"max_msgs_per_subject":1,"allow_rollup_hdrs":true,"deny_delete":true,"allow_direct":true}'
    nats_nodes=() nats_client=()
    for ((i = 1; i <= n; i++)); do
        free_port && nats_client[i]=127.0.0.1:$port
        free_port && routes[i]=nats://127.0.0.1:$port
    done
    for ((i = 1; i <= n; i++)); do
        start "nats$i" "$nats_server" --name "nats$i" --addr 127.0.0.1 --port "${nats_client[i]#*:}" --jetstream \
            --store_dir "$work/nats$i" --cluster_name bench --cluster "${routes[i]}" --routes "$(IFS=, && echo "${routes[*]}")"
        nats_nodes+=("nats$i")
    done
    until nats_ask "${nats_client[1]}" "\$JS.API.STREAM.CREATE.KV_bench" "$stream" && [[ $result != *'"error"'* ]]; do
        ((SECONDS < deadline)) || fail "NATS makes no bucket: $result $(tail -qn 3 "$work"/nats?.log)"
        sleep 0.1
    done
    nats_find_leader
}

# nats_find_leader: waits until the bucket has one; its address in $nats_leader, its keys in $nats_keys
nats_find_leader() {
    local deadline=$((SECONDS + 60))
    until nats_ask "${nats_client[1]}" "\$JS.API.STREAM.INFO.KV_bench" "" &&
        [[ $result =~ \"messages\":([0-9]+).*\"leader\":\"nats([0-9])\" ]]; do
        ((SECONDS < deadline)) || fail "the bucket of NATS has no leader: $result"
        sleep 0.1
    done
    nats_keys=${BASH_REMATCH[1]} nats_leader=${nats_client[BASH_REMATCH[2]]}
}
