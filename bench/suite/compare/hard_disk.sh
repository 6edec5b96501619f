# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # The variables are shared with bench/server, lib.sh and steady.sh
# The parts hard-disk, past, delete and large of bench/server. Their loads are in bench/suite/disk/.
# There, cold.py, past.py, deletes.py and large.py each begin with their method.

hard_disk_measures=(start overwrites most deletes expiry demotion compaction purge scrubber filling backup export transfer
    folders defragment)
past_measures=(rollback revert catch-up puts)
delete_measures=(prefix ranges lease ttl)
large_measures=(load reads puts history crash backup restore join delete import rocksdb)

# measures_choose NAME…: sets $chosen to the names that --measure selects
measures_choose() {
    local name
    chosen=()
    for name; do
        if measured "$name"; then chosen+=("$name"); fi
    done
}

# rows_read PART JUDGES: makes rows of the lines "NAME|OURS|BASELINE|TARGET", and notes of all others.
# Without JUDGES it drops the targets.
rows_read() {
    local name ours baseline target most
    while IFS='|' read -r name ours baseline target; do
        [[ $name == ' '* ]] || name="($1) $name"
        # JSON comes only at the end, which a long run may never reach.
        if [[ $output == json && $1 == large ]]; then echo "$name $ours $baseline" >&2; fi
        [[ -n $2 ]] || target=""
        most=""
        if [[ $target == '<='* ]]; then most=at-most; fi
        if [[ -z $ours ]]; then
            note "${name#* }"
        elif [[ $target == *x ]]; then
            compare "$name" "$ours" "$baseline" "${target//[<=x]/}" $most
        elif [[ -n $target ]]; then
            verdict "$ours" "${target#<=}" $most
            row "$name" "$ours" "$baseline" "${baseline:+$(ratio_of "$ours" "$baseline")}" "${target/<=/<= }" "$result"
        elif [[ -n $baseline ]]; then
            beside "$name" "$ours" "$baseline"
        else
            row "$name" "$ours" "" "" "" ""
        fi
    done
}

# loads_run PART COMMAND…: runs a program of bench/suite/disk/ for our build and for --beside, and reports its rows
loads_run() {
    local tree judges=yes groups=() name lines
    for name in first second; do
        if ((memory_mib)); then memory_group "$name" && groups+=(--group "$result"); fi
    done
    for tree in "$build" ${other:+"$other"}; do
        [[ -n $judges ]] || note "$1, the other tierkvd: $("$tree/src/tierkvd" --version) of $tree"
        exec {lines}< <(
            PYTHONPATH=tests/lib PYTHONDONTWRITEBYTECODE=1 TMPDIR=$work exec "${@:2}" \
                --programs "$tree/src" --keys "$keys" --value-bytes "$value_bytes" --seconds "$seconds" \
                --flags="${flags[*]} ${given_flags[*]}" "${groups[@]}" "${chosen[@]}"
        )
        pids["loads"]=$!
        rows_read "$1" "$judges" <&"$lines"
        wait "${pids["loads"]}" || fail "$1 failed with the programs of $tree"
        unset 'pids[loads]'
        exec {lines}<&-
        judges=""
    done
}

# hard_disk_probe: checks whether this machine can mount the modelled disk. On failure, $result has the error message.
hard_disk_probe() {
    # shellcheck disable=SC2016 # The inner shell expands the variables
    result=$(unshare -m sh -ec 'mkfs.ext4 -q "$1/probe" 8M >/dev/null; "$0" "$1/probe" "$1"' \
        "$build/bench/hard_disk" "$work" 2>&1)
}

part_hard_disk() {
    local seconds keys value_bytes values=text rate memory memory_mib data limited_by flags=() chosen
    local PATH=$PATH:/usr/sbin:/sbin
    measures_choose "${hard_disk_measures[@]}"
    # Skip `defragment` unless it was requested: it has no work in the default store.
    ((${#measures[@]})) || unset 'chosen[-1]'
    ((${#chosen[@]})) || return 0
    [[ -x $build/bench/hard_disk ]] || fail "there is no program $build/bench/hard_disk; --beside takes an earlier release"
    if ! hard_disk_probe; then
        row "(hard-disk) all figures" "" "" "" "" "left out: it needs root, FUSE and loop devices"
        note "${result%%$'\n'*}"
        return
    fi
    store_defaults seconds=10 keys=1000000 value_bytes=1024 rate=1000 memory=256
    store_limit "$memory"
    note "hard-disk: a MODELLED disk of 150 seeks and 150 MB a second; $keys keys of $value_bytes B; $limited_by"
    loads_run hard-disk unshare -m python3 bench/suite/disk/cold.py --disk "$build/bench/hard_disk" --rate "$rate"
}

# Compares the sustained PUT rate with and without a history, using the closed loop of steady.sh.
past_puts() {
    local rounds keys value_bytes values memory_mib=0 data side round flags
    steady_figures=()
    store_defaults rounds=1 keys=1000000 value_bytes=256 values=random
    for ((round = 0; round < rounds; round++)); do
        side=tierkv flags=(--hot-bytes 256MiB --history-bytes 256MiB)
        store_prepare 3
        closed_loop
        store_discard
        side=forgetful
        past_puts_without_history
    done
    compare "(past) sustained PUT, /s, beside no history" "$(kept tierkv per_second)" "$(kept forgetful per_second)" 0.8
    closed_loop_rows
}

past_puts_without_history() {
    local given_flags=("${given_flags[@]}" --history-bytes 0)
    store_start 3
    store_fill
    closed_loop
    store_discard
}

part_past() {
    local seconds keys value_bytes values=text memory memory_mib data limited_by flags=() chosen
    store_defaults seconds=30 keys=300000 value_bytes=100 memory=256
    store_limit "$memory"
    measures_choose rollback revert catch-up
    if ((${#chosen[@]})); then
        note "past: values of $value_bytes B; $limited_by"
        loads_run past python3 bench/suite/disk/past.py
    fi
    measures_choose puts
    if ((${#chosen[@]})); then past_puts; fi
}

part_delete() {
    local seconds keys value_bytes values=text memory memory_mib data limited_by flags=() chosen
    measures_choose "${delete_measures[@]}"
    ((${#chosen[@]})) || return 0
    store_defaults seconds=5 keys=10000000 value_bytes=130 memory=512
    store_limit "$memory"
    note "delete: values of $value_bytes B; $limited_by"
    loads_run delete python3 bench/suite/disk/deletes.py
}

part_large() {
    local seconds keys value_bytes=130 values=json memory memory_mib data limited_by flags=(--warm-bytes 1GiB) chosen
    measures_choose "${large_measures[@]}"
    ((${#chosen[@]})) || return 0
    [[ -x $programs/large_load ]] || fail "there is no program $programs/large_load; --beside takes an earlier release"
    store_defaults seconds=120 keys=100000000 memory=512
    store_limit "$memory"
    note "large: $keys keys; $limited_by; ${flags[*]} ${given_flags[*]}"
    loads_run large python3 bench/suite/disk/large.py --generator "$programs/large_load" --rocksdb "$programs/rocksdb_alone"
}
