# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # The variables are shared with bench/cluster and lib.sh
# The parts kill, freeze and term of bench/cluster: the longest pause of writes when the leader of three nodes gets
# a signal. Both stores get the same client, which puts by gRPC through the two followers.
#
# The client asks the other follower 2 ms after a refusal, or after 100 ms of silence. Idle is one put every 2 ms; under
# load, 64 are in flight. With TLS, clients and peers use it.

# The client has a short timeout: etcd drops a write that it has forwarded to a dead leader, and reports that only
# after seconds.
failover_client=(--api etcd --silence-ms 100 --warmup 1 --seconds 1)
failover_idle=(--in-flight 1 --rate 500)
failover_load=(--in-flight 64)

# leader_signal STORE SIGNAL OPTION…: signals the leader during writes, then restarts it. Sets $result to the
# longest pause of writes in ms.
leader_signal() {
    local store=$1 node i followers=() addresses ready
    "${store}_find_leader"
    if [[ $store == tierkv ]]; then
        node=$tierkv_leader_node addresses=("" "${tierkv_grpc[@]}") ready=("$scheme://$tierkv_leader/readyz")
    else
        node=$etcd_leader_node addresses=("" "${etcd_client[@]}") ready=("$scheme://$etcd_leader/health" '"true"')
    fi
    for i in 1 2 3; do ((i == node)) || followers+=("${addresses[i]}"); done
    "$write_load" --endpoints "${followers[0]},${followers[1]}" "${failover_client[@]}" "${@:3}" \
        --kill "${pids[$store$node]}" --signal "$(kill -l "$2")" >"$work/writes" || fail "writing to $store failed"
    stop_hard "$store$node"
    "${store}_run" "$node"
    until_ok "$store$node" 60 "${ready[@]}"
    told longest_gap_ms && result=$(printf '%.0f' "$result")
}

# pauses_measure STORE SIGNAL OPTION…: runs all rounds on a new cluster. Sets $result to the median pause, and
# $spread to "MIN to MAX".
pauses_measure() {
    local round i pauses=()
    if [[ $1 == tierkv ]]; then
        for i in 1 2 3; do free_port && tierkv_grpc[i]=127.0.0.1:$port; done
        tierkv_start 3 "${flags[@]}"
    else
        local -x ETCD_ELECTION_TIMEOUT=${election_timeout:-1000}
        etcd_start 3
    fi
    for ((round = 0; round < rounds; round++)); do
        leader_signal "$@"
        pauses+=("$result")
    done
    # Kill the nodes, because a graceful shutdown of etcd's last member takes seconds.
    for i in 1 2 3; do stop_hard "$1$i"; done
    rm -rf "$work/$1"[0-9]
    tierkv_nodes=() tierkv_http=() tierkv_raft=() tierkv_grpc=() etcd_nodes=()
    spread=$(printf '%s\n' "${pauses[@]}" | sort -g | sed -n '1p;$p' | paste -sd ' ' | sed 's/ / to /')
    result=$(median "${pauses[@]}")
}

# pauses_compare NAME SIGNAL TARGET OPTION…: measures both stores, reports one row, and sets $ours to TierKV's
# median. With an empty TARGET the row has no verdict.
pauses_compare() {
    local name="leader $1: pause of writes / etcd's, ms" spread our_spread
    pauses_measure tierkv "$2" "${@:4}"
    ours=$result our_spread=$spread
    if ! $have_etcd; then
        row "$name" "$ours" "" "" "" "$no_etcd"
        note "$rounds rounds: $our_spread ms"
        return
    fi
    pauses_measure etcd "$2" "${@:4}"
    if [[ -n $3 ]]; then compare "$name" "$ours" "$result" "$3" at-most; else beside "$name" "$ours" "$result"; fi
    note "$rounds rounds: $our_spread ms; etcd $spread ms"
}

# failover_part NAME SIGNAL TARGET: reports the pause when idle, under load, and under load with TLS. Sets $loaded
# to TierKV's median under load.
failover_part() {
    local ours
    rounds_of 7
    pauses_compare "$1, idle" "$2" "$3" "${failover_idle[@]}"
    pauses_compare "$1, under load" "$2" "$3" "${failover_load[@]}"
    loaded=$ours
    [[ -d $work/certificates ]] || tls_certificates
    scheme=https pauses_compare "$1, under load, TLS" "$2" "$3" "${failover_load[@]}" --tls 1
}

part_kill() { failover_part killed KILL 0.1; }
part_freeze() { failover_part frozen STOP 0.3; }

# Measures a graceful stop of the leader. Both stores transfer leadership, so the target is a pause well below the
# election timeout.
part_term() {
    failover_part stopped TERM ""
    compare "leader stopped, under load: pause / election timeout, ms" "$loaded" "${election_timeout:-1000}" 0.2 at-most
}
