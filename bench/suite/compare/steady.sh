# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # The variables are shared with bench/server and lib.sh
# The parts of bench/server that fill a store first: steady, growth and cost. Only one store runs at a time, because
# each keeps working after its load, and the disk's counter covers all processes.
#
# steady measures two loads, each on new clusters. The report's rows for the first load contain "JSON".
#
# 1. Filling. The default data exceeds hot-bytes and history-bytes. If the history has dropped nothing yet, overwrites
#    follow, for --seconds at most.
# 2. Closed loop (closed). The puts share 8 connections to the leader. Each has a random key and a new value.
# 3. Open loop (open), 20 s after 4 s of warm-up. Puts begin at a fixed --rate. Latency counts from the planned time, so
#    a pause counts for every put that it delays.
# 4. Restart (restart). After 10 s of full load a follower gets kill -9, and starts again while the load goes on. The
#    time ends when it answers /readyz.
# 5. Rest (space). The nodes idle until their disk usage has stayed within 1 MiB for 15 s. After 120 s the wait ends,
#    and the report says so.
#
# --measure chooses among steps 2 to 5, by the names in parentheses. --seconds scales the times of steps 1 to 4. etcd
# takes no part in steps 4 and 5. It compacts its history each minute, and has a quota of 8 GiB. growth runs only steps
# 1 and 2.
#
# - The longest pause is the longest time between two acknowledgements in the closed loop.
# - Device bytes are all bytes written to the device of TMPDIR in the closed loop, for each put and node. The file
#   system's journal counts, and so do other programs.
# - A put is sent again after a refusal or a broken connection. Its latency counts from the first attempt.
# - The history's reach is the leader's revision minus tierkv_history_oldest_revision: the mean of a sample every 2 s of
#   the closed loop. It shows the history's capacity only if the report calls the history full.
# - The space of a node at rest is the blocks of data-dir and cold-dir, with the Raft log and the history: the mean of
#   the three nodes.
#
# cost fills one node, which then gets 1,000 overwrites a second for --seconds. The report counts:
#
# - the resident memory of the process, with its libraries, but without the pages of the warm tier's file;
# - the page cache of its control group;
# - the blocks of data-dir as SSD, with the Raft log, and those of cold-dir as HDD, with the history.
#
# cost.sh has the prices. Redis gets the same keys and kind of values.

steady_measures=(closed open restart space)
# The results of all rounds, indexed by "SIDE FIGURE".
declare -A steady_figures=()
steady_seed=0

# ------------------------------------------------------------------------------------ the stores

# store_defaults NAME=VALUE…: sets each variable NAME from its command line option, or else to VALUE
store_defaults() {
    local pair
    for pair; do printf -v "${pair%%=*}" %s "${given[${pair%%=*}]:-${pair#*=}}"; done
    data=(--value-bytes "$value_bytes" --values "$values")
    if [[ -n ${given[documents]:-} ]]; then data+=(--documents "${given[documents]}"); fi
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

# history_sample SECONDS: prints every 2 s how many revisions the leader's history reaches back. One curl fetches both
# numbers, because the samples take processor time from the servers. Without a history, the oldest revision is 0.
history_sample() {
    local left
    for ((left = $1; left > 0; left -= 2)); do
        curl -sf -m 10 "http://$tierkv_leader/metrics" "http://$tierkv_leader/status" | awk '
            $1 == "tierkv_history_oldest_revision" { oldest = $2 }
            match($0, /"revision": *[0-9]+/) { revision = substr($0, RSTART + 11, RLENGTH - 11) }
            END { if (oldest != "" && revision != "") printf "%.0f\n", (oldest > 0 ? revision - oldest : 0) }' || true
        sleep 2
    done
}

# store_write_sampled SECONDS: runs store_write, and records the mean reach of the history meanwhile
store_write_sampled() {
    history_sample "$1" >"$work/reach" 2>/dev/null &
    pids["sampler"]=$!
    disown
    store_write "$1"
    stop_hard sampler
    [[ -s $work/reach ]] || fail "$side has not told how far its history reaches"
    result=$(awk '{ sum += $1 } END { printf "%.0f", sum / NR }' "$work/reach")
    keep reach
}

# closed_loop [FUNCTION]: measures writes at the highest rate. FUNCTION writes in place of store_write.
closed_loop() {
    local bytes="" us puts figure
    if device_bytes; then bytes=$result; fi
    nodes_processor_us && us=$result
    "${1:-store_write}" "$seconds"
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

# disk_bytes_of FOLDER: prints the folder's disk usage. Ignores errors, because the node may remove a file meanwhile.
disk_bytes_of() { { du -s -B 1 "$1" 2>/dev/null || true; } | cut -f 1; }

# Sets $result to the mean disk usage of the three nodes, in MiB.
node_space_mib() {
    local i sum=0
    for i in 1 2 3; do sum=$((sum + $(disk_bytes_of "$work/$side$i"))); done
    result=$((sum / 3 >> 20))
}

# Records the space of an idle node, once it has stayed within 1 MiB for 15 s. A shorter time would not do: tierkvd
# tolerates more garbage until 10 s after a flood of writes.
space_at_rest() {
    local calm_s=15 wait_s=120 began=$SECONDS changed=$SECONDS settled_mib
    node_space_mib && settled_mib=$result
    while ((SECONDS - changed < calm_s)); do
        if ((SECONDS - began >= wait_s)); then
            note "$side, $keys keys: the nodes are NOT at rest after $wait_s s"
            break
        fi
        sleep 1
        node_space_mib
        if ((result < settled_mib - 1 || result > settled_mib + 1)); then settled_mib=$result changed=$SECONDS; fi
    done
    keep space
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

# closed_loop_rows [LABEL]: LABEL begins the name of each row. Such a load has no target for its device bytes, because
# that target is for small values.
closed_loop_rows() {
    local label=${1:-} device_target=(2000 at-most)
    if [[ -n $label ]]; then device_target=(); fi
    steady_row "    ${label}p99, ms" p99_ms
    steady_row "    ${label}longest pause, ms" longest_gap_ms 250 at-most
    steady_row "    ${label}device bytes for a put and node" device "${device_target[@]}"
    steady_row "    ${label}processor time of the servers for a put, us" us
    steady_row "    ${label}puts that were sent again" repeated
}

# ------------------------------------------------------------------------------------- the parts

# steady_rows TARGET [KIND]: reports a load, with the store $side as the baseline. TARGET is the ratio to etcd's rate.
# KIND becomes part of each row's name.
steady_rows() {
    local name="(steady) PUT $value_bytes B${2:+ of $2}, $keys keys, /s" label=${2:+$2: }
    case $side in
    etcd) name+=", beside etcd" ;;
    other) name+=", other tierkvd" ;;
    esac
    if ! measured closed; then
        row "$name" "" "" "" "" "left out by --measure"
    elif is_tierkvd; then
        steady_row "$name" per_second
    else
        compare "$name" "$(kept tierkv per_second)" "$(kept etcd per_second)" "$1"
    fi
    if measured closed; then closed_loop_rows "$label"; fi
    if measured open; then
        steady_row "    ${label}open loop of $rate/s: p50, ms" open_p50_ms
        steady_row "    ${label}open loop of $rate/s: p99, ms" open_p99_ms
        steady_row "    ${label}open loop of $rate/s: p99.9, ms" open_p999_ms
    fi
    is_tierkvd || return 0
    if measured restart; then steady_row "    ${label}follower ready after kill -9 under full load, s" ready 5 at-most; fi
    if measured closed; then steady_row "    ${label}revisions that the history reaches back" reach; fi
    if measured space; then steady_row "    ${label}space of a node at rest, MiB" space; fi
    if [[ $side == other ]]; then note "the other tierkvd: $("$other/src/tierkvd" --version) of $other"; fi
}

# Fills the store $side, and measures it once.
steady_turn() {
    local write=store_write
    if is_tierkvd; then write=store_write_sampled; fi
    store_prepare 3
    if measured closed; then closed_loop "$write"; fi
    if measured open; then open_loop; fi
    if is_tierkvd && measured restart; then kill_under_load; fi
    if is_tierkvd && measured space; then space_at_rest; fi
    store_discard
}

# steady_load TARGET [KIND]: measures one load on all $sides, in turns. The arguments are those of steady_rows.
steady_load() {
    local round side
    steady_figures=()
    note "steady: $rounds round(s) of $seconds s, one store at a time; values $values; ${flags[*]}${given_flags[*]:+ ${given_flags[*]}}; $limited_by"
    for ((round = 1; round <= rounds; round++)); do
        for side in "${sides[@]}"; do
            steady_turn
            if ((round == rounds)); then steady_rows "$@"; fi
        done
    done
}

part_steady() {
    local rounds seconds keys value_bytes values rate memory memory_mib data limited_by chosen
    local flags=(--hot-bytes 256MiB --history-bytes 256MiB) sides=(tierkv ${other:+other})
    # If --measure names only measures of other parts, this part runs in full.
    measures_choose "${steady_measures[@]}"
    local measures=("${chosen[@]}")
    store_defaults rounds=1 seconds=60 keys=300000 value_bytes=1024 values=json rate=2000 memory=0
    store_limit "$memory"
    if $have_etcd && wanted etcd && { measured closed || measured open; }; then sides+=(etcd); fi
    local -A times_etcd=([json]=4.2 [random]=5)
    if [[ -n ${given[documents]:-} ]]; then
        store_defaults value_bytes=16384
        steady_load 2 "documents at most"
        return
    fi
    if [[ -z ${given[keys]:-}${given[value_bytes]:-}${given[values]:-} ]]; then steady_load "${times_etcd[json]}" JSON; fi
    store_defaults keys=1000000 value_bytes=256 values=random
    steady_load "${times_etcd[$values]}"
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
        "$(kept tierkv per_second)" "$(kept small per_second)" 0.5
    closed_loop_rows
}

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
