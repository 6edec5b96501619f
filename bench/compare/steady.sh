# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # The variables are shared with bench/server and lib.sh
# The parts of bench/server that fill a store first: steady, growth and cost. Only one store runs at a time, because
# each keeps working after its load, and the disk's counter covers all processes. docs/internals/benchmarks.md has the
# method.

# The results of all rounds, indexed by "SIDE FIGURE".
declare -A steady_figures=()
steady_seed=0

# ------------------------------------------------------------------------------------ the stores

# store_defaults NAME=VALUE…: sets each variable NAME from its command line option, or else to VALUE
store_defaults() {
    local pair
    for pair; do printf -v "${pair%%=*}" %s "${given[${pair%%=*}]:-${pair#*=}}"; done
    data=(--value-bytes "$value_bytes" --values "$values")
}

# store_limit MIB: limits the memory of each node that is started afterwards. 0 means no limit. Sets memory_mib, and
# adds to flags.
store_limit() {
    memory_mib=0 limited_by="no limit on memory"
    (($1)) || return 0
    flags=(--memory-bytes "$1MiB" "${flags[@]}") memory_mib=$1
    limited_by="a control group limits each node to $1 MiB, page cache included"
    if ! (trap 'rmdir "$result" || exit 1' EXIT && memory_group probe) 2>/dev/null; then
        memory_mib=0 limited_by="only --memory-bytes limits tierkvd to $1 MiB, and not its page cache: a control group needs root"
    fi
}

# The functions below work on the store $side: etcd, other (the tierkvd of --beside), or else ours.
is_tierkvd() { [[ $side != etcd ]]; }

# store_start NODES: starts the store $side with that many nodes
store_start() {
    case $side in
    etcd) ETCD_QUOTA_BACKEND_BYTES=$((8 << 30)) ETCD_AUTO_COMPACTION_RETENTION=1m etcd_start "$1" ;;
    *)
        local tierkvd=$tierkvd
        if [[ $side == other ]]; then tierkvd=$other/src/tierkvd; fi
        tierkv_start "$1" --etcd-listen 127.0.0.1:0 "${flags[@]}" "${given_flags[@]}"
        ;;
    esac
}

store_discard() {
    local name
    for name in "${!pids[@]}"; do
        if [[ $name == "$side"[0-9] ]]; then stop_hard "$name"; fi
    done
    rm -rf "$work/$side"[0-9]
    tierkv_nodes=() tierkv_http=() tierkv_raft=()
}

# store_load: the command that writes to the present leader of $side, in $writer
store_load() {
    writer=("$build/bench/write_load" --keys "$keys" "${data[@]}" --seed $((++steady_seed)) --connections 8 --in-flight 512)
    case $side in
    etcd) etcd_find_leader && writer+=(--endpoints "$etcd_leader" --api etcd) ;;
    *) tierkv_find_leader && writer+=(--endpoints "$tierkv_leader") ;;
    esac
}

# store_write SECONDS [OPTION…]: writes to the store for that time. The function `told` reads the results.
store_write() {
    store_load
    timeout $((2 * $1 + 120)) "${writer[@]}" --warmup 0 --seconds "$@" >"$work/writes" 2>"$work/load" ||
        fail "writes to $side failed: $(tail -n 3 "$work/load")"
}

# store_fill: writes each of $keys keys once, in a random order, by etcd's transactions
store_fill() {
    local how=(--in-flight 16)
    if is_tierkvd; then tierkv_find_grpc && how+=(--endpoints "$result" --api etcd); fi
    store_write $((keys / 1000 + 120)) --fill "${fill_order:-1}" "${how[@]}"
}

# metric ADDRESS NAME: reads a metric of a tierkvd into $result
metric() {
    result=$(curl -sf -m 30 "http://$1/metrics" | awk -v name="$2" '$1 == name { print $2 }') || true
    [[ -n $result ]] || fail "$1 does not tell $2"
}

# history_fill: overwrites keys until the history drops its oldest changes. Returns 1 if that takes more than $seconds.
history_fill() {
    local left
    for ((left = seconds; ; left--)); do
        metric "$tierkv_leader" tierkv_history_oldest_revision
        ((result <= 1)) || return 0
        ((left > 0)) || return 1
        store_write 1
    done
}

# store_prepare NODES: starts the store, and fills its keys and, for tierkvd, its history
store_prepare() {
    local history="is full"
    store_start "$1"
    store_fill
    is_tierkvd || return 0
    history_fill || history="is NOT full"
    metric "$tierkv_leader" tierkv_tiers_hot_keys
    note "$side, $keys keys: the hot tier has $result keys, and the history $history"
}

# ------------------------------------------------------------------------------------- measuring

keep() { steady_figures[$side $1]+=" $result"; }

# kept SIDE FIGURE: prints the median of the recorded results, or nothing if there are none
# shellcheck disable=SC2086 # The list must be split into words
kept() { [[ -z ${steady_figures[$1 $2]:-} ]] || median ${steady_figures[$1 $2]}; }

# device_bytes: sets $result to the bytes written to the block device of the working folder. Returns 1 if there is no
# such device. The per-process counter is several times too high, because it counts a whole folio for each changed
# page.
device_bytes() {
    local counters
    counters=/sys/dev/block/$(stat -c %Hd:%Ld "$work")/stat
    [[ -r $counters ]] || return 1
    sync -f "$work"
    result=$(awk '{ printf "%.0f", $7 * 512 }' "$counters")
}

nodes_processor_us() {
    local i sum=0
    for i in 1 2 3; do processor_us "$side$i" && sum=$((sum + result)); done
    result=$sum
}

closed_loop() {
    local bytes="" us puts figure
    if device_bytes; then bytes=$result; fi
    nodes_processor_us && us=$result
    store_write "$seconds"
    told acknowledged && puts=$result
    nodes_processor_us && result=$(share_of $((result - us)) "$puts") && keep us
    if device_bytes; then result=$(((result - bytes) / puts / 3)) && keep device; fi
    for figure in per_second p99_ms longest_gap_ms repeated; do told "$figure" && keep "$figure"; done
}

# Measures the write latency at a fixed rate. The first seconds do not count, because the store still has a backlog
# from the closed loop.
open_loop() {
    local figure
    store_write $(((seconds + 2) / 3)) --rate "$rate" --warmup $((seconds / 15))
    for figure in p50_ms p99_ms p999_ms; do told "$figure" && keep "open_$figure"; done
}

# Kills a follower under full load, and starts it again while the load goes on.
kill_under_load() {
    local node tierkvd=$tierkvd lasts=$(((seconds + 5) / 6))
    if [[ $side == other ]]; then tierkvd=$other/src/tierkvd; fi
    store_load
    node=$((tierkv_leader_node % 3 + 1))
    memory_mib=0 start load "${writer[@]}" --warmup "$lasts" --seconds 60 --kill "${pids[$side$node]}"
    await_end $((lasts + 60)) "$side$node" || fail "the load has killed no node: $(tail -n 3 "$work/load.log")"
    seconds_to_ready "$side$node" "http://${tierkv_http[node]}/readyz" "" tierkv_run "$node" && keep ready
    stop_hard load
}

# steady_row NAME FIGURE [TARGET [at-most]]: reports a figure of TierKV. Unless $side is tierkv, that store is the
# baseline.
steady_row() {
    local ours theirs
    ours=$(kept tierkv "$2") theirs=$(kept "$side" "$2")
    if [[ -z $theirs ]]; then
        row "$1" "" "" "" "" "left out: TMPDIR is on no block device"
    elif [[ $side != tierkv ]]; then
        beside "$1" "$ours" "$theirs"
    elif (($# > 2)); then
        verdict "$ours" "${@:3}"
        row "$1" "$ours" "" "" "${4:+<= }$3" "$result"
    else
        row "$1" "$ours" "" "" "" ""
    fi
}

closed_loop_rows() {
    steady_row "    p99, ms" p99_ms
    steady_row "    longest pause, ms" longest_gap_ms 250 at-most
    steady_row "    device bytes for a put and node" device 2000 at-most
    steady_row "    processor time of the servers for a put, us" us
    steady_row "    puts that were sent again" repeated
}

# ------------------------------------------------------------------------------------- the parts

steady_rows() {
    local name="(steady) PUT $value_bytes B, $keys keys, /s"
    case $side in
    tierkv) steady_row "$name" per_second ;;
    etcd) compare "$name, beside etcd" "$(kept tierkv per_second)" "$(kept etcd per_second)" 5 ;;
    other) steady_row "$name, other tierkvd" per_second ;;
    esac
    closed_loop_rows
    steady_row "    open loop of $rate/s: p50, ms" open_p50_ms
    steady_row "    open loop of $rate/s: p99, ms" open_p99_ms
    steady_row "    open loop of $rate/s: p99.9, ms" open_p999_ms
    case $side in
    tierkv | other) steady_row "    follower ready after kill -9 under full load, s" ready 5 at-most ;;&
    other) note "the other tierkvd: $("$other/src/tierkvd" --version) of $other" ;;
    esac
}

part_steady() {
    local rounds seconds keys value_bytes values rate memory memory_mib data limited_by side round
    local flags=(--hot-bytes 256MiB --history-bytes 256MiB) sides=(tierkv ${other:+other})
    steady_figures=()
    store_defaults rounds=1 seconds=60 keys=1000000 value_bytes=256 values=random rate=2000 memory=0
    store_limit "$memory"
    if $have_etcd && wanted etcd; then sides+=(etcd); fi
    note "steady: $rounds round(s) of $seconds s, one store at a time; values $values; ${flags[*]}${given_flags[*]:+ ${given_flags[*]}}; $limited_by"
    for ((round = 1; round <= rounds; round++)); do
        for side in "${sides[@]}"; do
            store_prepare 3
            closed_loop
            open_loop
            if is_tierkvd; then kill_under_load; fi
            store_discard
            if ((round == rounds)); then steady_rows; fi
        done
    done
    $have_etcd || note "$no_etcd"
}

part_growth() {
    local rounds seconds keys value_bytes values memory memory_mib data limited_by side=tierkv round most
    # Fill in descending key order: a random order takes twice as long once the data exceeds memory.
    local flags=(--history-bytes 64MiB) fill_order=2
    steady_figures=()
    store_defaults rounds=1 seconds=60 keys=10000000 value_bytes=100 values=random memory=512
    store_limit "$memory"
    most=$keys
    note "growth: $rounds round(s) of $seconds s; values $values; ${flags[*]}${given_flags[*]:+ ${given_flags[*]}}; $limited_by"
    for ((round = 0; round < rounds; round++)); do
        for side in small tierkv; do
            if [[ $side == small ]]; then keys=$(((most + 9) / 10)); else keys=$most; fi
            store_prepare 3
            closed_loop
            store_discard
        done
    done
    side=small
    compare "(growth) PUT $value_bytes B, $most keys, /s, beside a tenth of them" \
        "$(kept tierkv per_second)" "$(kept small per_second)" 0.6
    closed_loop_rows
}

# disk_bytes_of FOLDER: prints the folder's disk usage. Ignores errors, because the node may remove a file meanwhile.
disk_bytes_of() { { du -s -B 1 "$1" 2>/dev/null || true; } | cut -f 1; }

# cost_row NAME BYTES: reports a size in MiB
cost_row() { row "    $1, MiB" $(($2 >> 20)) "" "" "" ""; }

# Measures the memory and disk space of one node, and their price. These are byte counts, so one round is enough.
part_cost() {
    local seconds keys value_bytes values memory memory_mib data limited_by side=tierkv flags=()
    local key_bytes=15 whole process cache=0 ssd hdd history ours name="(cost) dollars a month for a GB on one node, beside Redis"
    store_defaults seconds=5 keys=1000000 value_bytes=1024 values=json memory=256
    store_limit "$memory"
    if [[ $values == json ]]; then key_bytes=$document_key_bytes; fi
    whole=$((keys * (key_bytes + value_bytes)))
    note "cost: $keys keys, values $values of $value_bytes B; ${flags[*]}${given_flags[*]:+ ${given_flags[*]}}; $limited_by"
    store_start 1
    store_fill
    store_write "$seconds" --rate 1000
    process=$(($(resident_kib "${pids[tierkv1]}") << 10))
    if ((memory_mib)); then
        cache=$(awk '$1 == "cache" || $1 == "file" { print $2 }' "${disk_groups[memory-tierkv1]}/memory.stat")
    fi
    metric "$tierkv_leader" tierkv_history_bytes && history=$result
    hdd=$(disk_bytes_of "$work/tierkv1/cold") ssd=$(($(disk_bytes_of "$work/tierkv1") - hdd))
    store_discard
    ours=$(cost_of $((process + cache)) "$ssd" "$hdd" "$whole")
    if [[ $values != json ]] || ! wanted redis; then
        row "$name" "$ours" "" "" "" ""
    elif command -v redis-server >/dev/null; then
        memory_mib=0 redis_memory "$keys" "$value_bytes"
        beside "$name" "$ours" "$(cost_of "$result" 0 0 "$whole")"
    else
        row "$name" "$ours" "" "" "" "$no_redis"
    fi
    cost_row "keys and values" "$whole"
    cost_row "memory of the process" "$process"
    if ((memory_mib)); then
        cost_row "page cache" "$cache"
    else
        row "    page cache, MiB" "" "" "" "" "left out: no control group"
    fi
    cost_row "SSD, with the log" "$ssd"
    cost_row "HDD, with the history" "$hdd"
    cost_row "the history alone" "$history"
}
