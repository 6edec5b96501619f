# shellcheck shell=bash
# The part `folder` of bench/server: many clients read a folder of 50 keys of 100 bytes, or wait for its next change.
# 128 requests are in flight on 8 connections. The client verifies the responses, and counts only status 200.
# Source this file after lib.sh.
# shellcheck disable=SC2154 # lib.sh and bench/server set the variables

# By the name of a load: its figures of all rounds, its refused requests, and the size of its answers
declare -A folder_figures=() folder_refused=() folder_bytes=()
# The server addresses, indexed by "SIDE/API". A side is a store under test: tierkv, etcd or other.
declare -A folder_endpoints=()
# The writes per second that each measurement of a changing folder reached.
folder_writes=()

# folder_load SIDE/API/KIND: one measurement. KIND is unchanged, changing or wake; value and wake-value read one
# value of the size of that API's last answer.
folder_load() {
    local name=$1 side api kind figure=per_second
    IFS=/ read -r side api kind <<<"$name"
    local load=("$build/bench/folder_load" --endpoint "${folder_endpoints[$side/$api]}" --api "$api" --seconds "$seconds")
    if [[ $kind == changing ]]; then load+=(--writes-per-second 100); fi
    if [[ $kind == wake* ]]; then load+=(--measure wake --in-flight 2000) figure=last_ms; fi
    if [[ $kind == *value ]]; then load+=(--value-bytes "${folder_bytes[$side/$api]}"); fi
    timeout $((seconds + 600)) "${load[@]}" >"$work/writes" 2>"$work/load" || fail "$name: $(tail -n 3 "$work/load")"
    told "$figure" && folder_figures[$name]+=" $result"
    told refused && folder_refused[$name]=$((${folder_refused[$name]:-0} + result))
    if [[ $kind == unchanged ]]; then told answer_bytes && folder_bytes[$side/$api]=$result; fi
    if [[ $kind == changing ]]; then told writes_per_second && folder_writes+=("$result"); fi
    [[ $kind != unchanged || ${folder_bytes[$side/$api]} != 0 ]] || fail "$name: every request was refused"
}

# folder_in_turns NAME…: runs folder_load for each NAME in every round, and reverses the order between rounds
folder_in_turns() {
    local round name names=("$@") reversed
    for ((round = 0; round < rounds; round++)); do
        reversed=()
        for name in "${names[@]}"; do
            folder_load "$name"
            reversed=("$name" "${reversed[@]}")
        done
        names=("${reversed[@]}")
    done
}

# shellcheck disable=SC2086 # The list must be split into words
folder_median() { median ${folder_figures[$1]}; }

# folder_rows TITLE API/KIND BASELINE TARGET [at-most]: reports the ratio to the baseline, the refused requests, and
# the comparison with the build of --beside
folder_rows() {
    local ours refused=${folder_refused[tierkv/$2]}
    ours=$(folder_median "tierkv/$2")
    if [[ -z ${folder_figures[$3]:-} ]]; then
        row "(folder) $1" "$ours" "" "" "" "$no_etcd"
    else
        ((${folder_refused[$3]} == 0)) || fail "the baseline $3 refused ${folder_refused[$3]} requests"
        compare "(folder) $1" "$ours" "$(folder_median "$3")" "${@:4}"
    fi
    verdict "$refused" 0 at-most
    row "    requests refused" "$refused" "" "" "<= 0" "$result"
    if [[ -n $other ]]; then
        beside "    beside the other tierkvd" "$ours" "$(folder_median "other/$2")"
        if ((${folder_refused[other/$2]})); then note "the other tierkvd refused ${folder_refused[other/$2]} requests"; fi
    fi
}

# folder_start SIDE: starts one node with a gRPC port. SIDE is tierkv, or other for the build of --beside.
folder_start() {
    local leader=$1_leader
    free_port && folder_endpoints[$1/etcd]=127.0.0.1:$port
    "$1_start" 1 --etcd-listen "${folder_endpoints[$1/etcd]}"
    folder_endpoints[$1/native]=${!leader} folder_endpoints[$1/consul]=${!leader}
}

# folder_gzip: the unchanged folder, read with and without gzip
folder_gzip() {
    local round plain=() gzip=() url="http://${folder_endpoints[tierkv/native]}/key?prefix=folder/"
    [[ $(curl -sf -H 'accept-encoding: gzip' -o /dev/null -D - "$url") == *'content-encoding: gzip'* ]] ||
        fail "the folder is not compressed"
    for ((round = 0; round < rounds; round++)); do
        load 64 "$url" && plain+=("$result")
        load 64 -H 'accept-encoding: gzip' "$url" && gzip+=("$result")
    done
    compare "(folder) unchanged, with gzip, /s, beside plain" "$(median "${gzip[@]}")" "$(median "${plain[@]}")" 0.8
}

part_folder() {
    local api peer sides=(tierkv ${other:+other}) changing=()
    declare -A titles=([native]=native [consul]=Consul [etcd]=gRPC)
    for peer in "${sides[@]}"; do folder_start "$peer"; done
    for api in native consul; do
        folder_in_turns "${sides[@]/%//$api/unchanged}" "tierkv/$api/value"
        folder_rows "unchanged, ${titles[$api]}, /s, beside GET of one value" "$api/unchanged" "tierkv/$api/value" 0.4
    done
    for api in native consul etcd; do changing+=("${sides[@]/%//$api/changing}"); done
    if $have_etcd; then
        etcd_start 1
        folder_endpoints[etcd/etcd]=$etcd_leader changing+=(etcd/etcd/changing)
    fi
    folder_in_turns "${changing[@]}"
    if $have_etcd; then etcd_stop; fi
    for api in native consul etcd; do
        folder_rows "100 changes a second, ${titles[$api]}, /s, beside etcd" "$api/changing" etcd/etcd/changing 5
    done
    note "the folder changed at least $(printf '%s\n' "${folder_writes[@]}" | sort -n | sed -n 1p) times a second"
    folder_in_turns "${sides[@]/%//consul/wake}" tierkv/consul/wake-value
    folder_rows "write to last of 2000 queries, ms, beside one key" consul/wake tierkv/consul/wake-value 2 at-most
    folder_gzip
    note "an answer has ${folder_bytes[tierkv/native]} bytes in the native API, and ${folder_bytes[tierkv/consul]} in Consul's"
    if [[ -n $other ]]; then note "the other tierkvd: $("$other/src/tierkvd" --version) of $other"; fi
    for peer in "${sides[@]}"; do "${peer}_stop"; done
}
