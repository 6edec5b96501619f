# shellcheck shell=bash
# shellcheck disable=SC2154 # The variables are shared with bench/tiers and lib.sh
# The part `simulate` of bench/tiers: tierbench beside libCacheSim's cachesim, on the same files.
# Times are those of the whole process. Capacities count objects.
#
# By default both read 10 million requests by Zipf's law, and must find the same miss ratio. Memory is the growth from 2
# to 4 million cached objects.

# to_oracle CSV: converts the trace to a .bin file in oracleGeneral, the format that cachesim reads fastest. cachesim
# ignores the first second, so only the first request gets that timestamp.
to_oracle() {
    perl -F, -ane 'print pack("L< Q< L< q<", $. > 1 ? 2 : 1, $number{$F[0]} //= ++$n, $F[1] + 0 || 1, -1)' "$1" >"${1%.csv}.bin"
}

# simulate_traces: writes each trace into $work/traces as KEY,SIZE lines, which both programs read alike. Without
# --traces, it generates one trace with a Zipf distribution.
simulate_traces() {
    local file name reader
    mkdir "$work/traces"
    if [[ -z $traces ]]; then
        awk -v requests=$((keys * 10)) -v keys="$keys" 'BEGIN {
            srand(1)
            for (i = 0; i < requests; i++) printf "%d,64\n", int(exp(rand() * log(keys)))
        }' >"$work/traces/generated.csv"
        return
    fi
    for file in "$traces"/*.csv "$traces"/*.txt "$traces"/*.csv.zst "$traces"/*.txt.zst; do
        [[ -f $file ]] || continue
        reader="cat"
        if [[ $file == *.zst ]]; then reader="zstdcat"; fi
        command -v $reader >/dev/null || fail "compressed traces need $reader (package zstd)"
        name=${file##*/}
        # Drop the deletions: only one of the two simulators would count them as accesses.
        $reader "$file" | awk -F'[ ,\t]+' '
            NR == 1 && /key/ { for (i = 1; i <= NF; i++) place[$i] = i; next }
            NR <= 2 && !key { key = place["key"] ? place["key"] : 1; size = place["size"] ? place["size"] : 2; op = place["op"] ? place["op"] : 3 }
            $op != "d" { print $key "," ($size ? $size : 1) }' >"$work/traces/${name%%.*}.csv"
    done
    [[ -n $(ls "$work/traces") ]] || fail "--traces: no traces in $traces"
}

# took COMMAND...: runs the command. Sets $seconds_taken, and $bytes_taken to its peak memory.
took() {
    local began=$EPOCHREALTIME
    run env -C "$work" time -f %M -o "$work/peak" "$@"
    seconds_taken=$(awk -v a="${began/,/.}" -v b="${EPOCHREALTIME/,/.}" 'BEGIN { print b - a }')
    bytes_taken=$(($(<"$work/peak") * 1024))
}

# ours FILE POLICIES CAPACITIES THREADS: times a simulation by tierbench. `theirs` does the same for cachesim.
ours() { took "$(realpath "$programs/tierbench")" simulate "$1" --policies "$2" --capacities "$3" --threads "$4" --format csv; }
theirs() {
    local format=(oracleGeneral) numeric=1
    if [[ $1 == *.csv ]]; then
        if grep -m 1 -qvE '^[0-9]+,' "$1"; then numeric=0; fi
        format=(csv -t "obj-id-col=1,obj-size-col=2,has-header=false,obj-id-is-num=$numeric")
    fi
    took "$cachesim" "$1" "${format[0]}" "$2" "$3" --num-thread="$4" --ignore-obj-size=1 -o "$work/cachesim" "${format[@]:1}"
}

# same_misses RATIO FILE: fails unless cachesim's last miss ratio is within 0.001 of RATIO. The tolerance is needed
# because cachesim prints four digits, and its S3-FIFO differs a little.
same_misses() {
    local told
    told=$(sed -n 's/.*miss ratio \([0-9.]*\),.*/\1/p' "$work/told" | tail -n 1)
    awk -v a="$1" -v b="${told:--1}" 'BEGIN { exit !(a - b < 0.001 && b - a < 0.001) }' ||
        fail "cachesim misses ${told:-no share} of $2, tierbench $1: not the same trace"
}

# simulate_row NAME OURS BASELINE TARGET [at-most]: reports a row, with a baseline only if cachesim is installed
simulate_row() {
    if [[ -n $cachesim ]]; then compare "$@"; else row "$1" "$2" "" "" "" "no baseline: no cachesim (--cachesim)"; fi
}

# simulate_race NAME FILE POLICIES CAPACITIES THREADS: times both simulators, and reports their requests per second,
# summed over all simulated caches
simulate_race() {
    local name=$1 round own=() base=() requests ratio
    shift
    for ((round = 0; round < rounds; round++)); do
        ours "$@"
        read -r requests ratio < <(awk -F, 'NR > 1 { n += $5; ratio = $7 } END { print n, ratio }' "$work/told")
        own+=("$(awk "BEGIN { print $requests / $seconds_taken / 1e6 }")")
        [[ -n $cachesim ]] || continue
        theirs "$@"
        base+=("$(awk "BEGIN { print $requests / $seconds_taken / 1e6 }")")
        if [[ $2 != *,* ]]; then same_misses "$ratio" "$1"; fi
    done
    simulate_row "$name, million requests/s" "$(printf '%.2f' "$(median "${own[@]}")")" "$(printf '%.2f' "$(median "${base[@]:-0}")")" 2
}

# simulate_growth PROGRAM POLICY: sets $result to the memory per cached object. It compares the peaks for capacities of
# 2 and 4 times $keys, so that fixed-size tables and the trace file cancel out.
simulate_growth() {
    local smaller
    "$1" "$work/distinct.bin" "$2" $((2 * keys)) 1
    smaller=$bytes_taken
    "$1" "$work/distinct.bin" "$2" $((4 * keys)) 1
    result=$(((bytes_taken - smaller) / (2 * keys)))
}

part_simulate() {
    local file name distinct capacities policy own
    type -P time >/dev/null || fail "simulate needs the program time (package time)"
    work=$(realpath "$work")
    simulate_traces
    for file in "$work"/traces/*.csv; do
        name=$(basename "$file" .csv | tr -cd '[:alnum:]_.-')
        to_oracle "$file"
        ours "$file" lru 100% 1
        distinct=$(awk -F, 'END { print $3 }' "$work/told")
        # From 0.1 % to 40 % of the keys; cachesim's W-TinyLFU caches nothing below 100 objects.
        capacities=$(awk -v n="$distinct" 'BEGIN { split("1 3 10 30 50 100 200 400", each); for (i = 1; i <= 8; i++) printf "%s%d", (i > 1 ? "," : ""), 100 + i + n * each[i] / 1000 }')
        for policy in lru sieve s3fifo; do
            simulate_race "simulate $name, $policy" "${file%.csv}.bin" $policy $((20 + distinct / 10)) 1
        done
        simulate_race "simulate $name, lru, from CSV" "$file" lru $((20 + distinct / 10)) 1
        simulate_race "simulate $name, 8 policies, 8 capacities, 2 threads" "${file%.csv}.bin" \
            lru,clock,slru,twoq,arc,s3fifo,sieve,wtinylfu "$capacities" 2
    done
    rm -r "$work/traces"
    perl -e 'print pack("L< Q< L< q<", $_ > 1 ? 2 : 1, $_, 64, -1) for 1 .. shift' $((8 * keys)) >"$work/distinct.bin"
    for policy in lru sieve s3fifo; do
        simulate_growth ours $policy
        own=$result
        if [[ -n $cachesim ]]; then simulate_growth theirs $policy; fi
        simulate_row "simulate, $policy, bytes for each further object" "$own" "$result" 1 at-most
    done
    rm "$work/distinct.bin"
}
