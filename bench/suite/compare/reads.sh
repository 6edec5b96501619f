# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # The variables are shared with bench/server, lib.sh and steady.sh
# The part `reads` of bench/server: GET of hot keys, GET of warm keys, and lists that no cache answers.
#
# The filled node is defragmented: a list seeks in each sorted run of the index, and a fill leaves 2 to 5 of them by chance.
# The node restarts with a hot tier of 4 MiB. h2load then keeps 100 requests in flight on one connection. The
# warm tier's file is in the page cache. The node's metrics give the share of the requests that were served as intended.
# --measure chooses among these loads:
#
#   hot        100 keys
#   warm       all keys in a random order, a million at most
#   list       the first 40 to 60 keys of a prefix, with values. The varying limit defeats the cache
#   busy-list  the same, while random keys are overwritten at --rate

reads_measures=(hot warm list busy-list)
# The node's address, indexed by side: tierkv, or other for the build of --beside.
declare -A reads_endpoints=()

# reads_start: starts and fills one node of $side, then restarts it with a small, empty hot tier
reads_start() {
    local tierkv_nodes=() tierkv_http=() tierkv_raft=() tierkv_flags=() tierkvd=$tierkvd
    if [[ $side == other ]]; then tierkvd=$other/src/tierkvd; fi
    store_start 1
    store_fill
    "$build/src/tierkv" -e "$tierkv_leader" defragment >/dev/null || fail "$side could not be defragmented"
    stop "${side}1"
    tierkv_flags+=(--hot-bytes 4MiB "${given_flags[@]}")
    tierkv_run 1
    until_ok "${side}1" 600 "http://$tierkv_leader/readyz"
    reads_endpoints[$side]=$tierkv_leader
}

# reads_paths KIND: the requests of a load, in a random order, into a file of that name. h2load repeats them, so a
# key or list returns only after all others. The keys are those of write_load. Lists have 40 to 60 keys, so that
# there are far more different ones than a cache holds.
reads_paths() {
    awk -v kind="$1" -v keys="$keys" -v values="$values" '
        function key(k) {
            return values == "json" ? sprintf("config/services/zone-%06d/app-%04d", k / 1000, k % 1000) : sprintf("fill-%010d", k)
        }
        BEGIN {
            if (kind ~ /list/) {
                for (k = 0; k + 60 <= keys; k += 100)
                    for (n = 40; n <= 60; n++) print "/key?limit=" n "&prefix=" substr(key(k), 1, length(key(k)) - 2)
            } else {
                for (k = 0; k < keys && (kind == "warm" || k < 100); k++) print "/key/" key(k) "?raw"
            }
        }' | shuf -n 1000000 >"$work/$1"
}

# reads_run FILE URL OPTION…: h2load sends the requests of that file; their rate in $result, their number in $answers
reads_run() {
    # Use one connection, because h2load starts every connection with the same requests.
    timeout $((seconds + 120)) h2load -t 1 -c 1 -m 100 -i "$work/$1" -B "${@:2}" >"$work/load" 2>&1 ||
        fail "h2load failed: $(tail -n 3 "$work/load")"
    result=$(rate "$work/load") || fail "$1 reads of $side failed"
    answers=$(awk '/^status codes:/ { print $3 }' "$work/load")
}

# reads_load KIND METRIC: one measurement at $side. METRIC counts the requests that were served as KIND says.
reads_load() {
    local address=${reads_endpoints[$side]} us counted answers
    metric "$address" "$2" && counted=$result
    processor_us "${side}1" && us=$result
    reads_run "$1" "http://$address" -D "$seconds" && keep "$1"
    processor_us "${side}1" && result=$(share_of $((result - us)) "$answers") && keep "$1_us"
    metric "$address" "$2" && result=$(share_of $((result - counted)) "$answers") && keep "$1_share"
}

# reads_load_busy KIND METRIC: runs reads_load during $rate puts a second. The puts begin $seconds earlier, so that the
# warm index has new sorted runs.
reads_load_busy() {
    local writer tierkv_http=([1]="${reads_endpoints[$side]}")
    store_write "$seconds" --rate "$rate"
    store_load
    rm -f "$work/puts.log"
    start puts "${writer[@]}" --rate "$rate" --warmup 0 --seconds $((seconds + 120))
    reads_load "$@"
    stop puts
    told per_second "$work/puts.log" || fail "writes to $side failed: $(tail -n 3 "$work/puts.log")"
    keep puts
}

# reads_kind KIND TITLE TARGET METRIC MEANING [LOAD]: measures one kind of read on each build, and reports it. The
# order of the builds changes with each round.
reads_kind() {
    local round side turns=(tierkv ${other:+other})
    measured "$1" || return 0
    for ((round = 0; round < rounds; round++)); do
        reads_paths "$1"
        for side in "${turns[@]}"; do "${6:-reads_load}" "$1" "$4"; done
        turns=("${turns[@]:1}" "${turns[0]}")
    done
    if [[ -n $other ]]; then
        side=other
        compare "(reads) $2, /s, other tierkvd" "$(kept tierkv "$1")" "$(kept other "$1")" "$3"
    else
        side=tierkv
        steady_row "(reads) $2, /s" "$1"
    fi
    steady_row "    processor time of the server for each, us" "$1_us"
    steady_row "    share $5" "$1_share"
    [[ $1 == busy-list ]] || return 0
    steady_row "    puts, /s" puts
    compare "    the same against the offered rate" "$(kept tierkv puts)" "$rate" 0.95
}

part_reads() {
    local keys value_bytes values rate data side chosen flags=() measures=("${measures[@]}")
    measures_choose "${reads_measures[@]}"
    # An empty list selects all measurements.
    measures=("${chosen[@]}")
    steady_figures=()
    store_defaults keys=300000 value_bytes=256 values=random rate=10000
    ((keys >= 100)) || fail "reads needs at least 100 keys"
    note "reads: one node, $keys keys, values $values of $value_bytes B, a hot tier of 4 MiB, 100 in flight"
    for side in tierkv ${other:+other}; do reads_start; done
    reads_kind hot "hot GET" 0.95 tierkv_tiers_hits_hot_total "from the hot tier"
    reads_kind warm "warm GET" 0.8 tierkv_tiers_hits_warm_total "from the warm tier"
    reads_kind list "uncached list of 50 keys" 0.5 tierkv_range_readings_total "that no cache answered"
    reads_kind busy-list "uncached list under puts" 0.5 tierkv_range_readings_total "that no cache answered" reads_load_busy
    if [[ -n $other ]]; then note "the other tierkvd: $("$other/src/tierkvd" --version) of $other"; fi
    for side in tierkv ${other:+other}; do store_discard; done
}
