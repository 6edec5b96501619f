# shellcheck shell=bash
# shellcheck disable=SC2154 # The variables are those of bench/tiers
# The part `space` of bench/tiers: space and written bytes beside RocksDB, and cost beside Redis.
# These are counts of bytes, so that one round is enough.

no_rocksdb="no RocksDB (package librocksdb-dev)"

# space_row NAME OURS THEIRS WHOLE: reports both byte counts divided by WHOLE, the size of all keys and values
space_row() {
    if [[ -n $3 ]]; then
        beside "$1" "$(share_of "$2" "$4")" "$(share_of "$3" "$4")"
    else
        row "$1" "$(share_of "$2" "$4")" "" "" "" "$no_rocksdb"
    fi
}

# space_of VALUE_BYTES SCATTERED: writes an eighth of --size, and reports the space used and the bytes written. The hot
# tier is as large as RocksDB's memtable.
space_of() {
    local n=$((size * mib / 8 / ($1 + document_key_bytes))) orders=(ascending random)
    local whole=$((n * ($1 + document_key_bytes))) used file written base_file="" base_written=""
    local name="JSON of $1 B, ${orders[$2]} keys: SSD bytes in use per byte"
    empty
    load documents seconds="$seconds" keys=$n value_bytes="$1" scattered="$2" hot_bytes=$((64 * mib)) warm_bytes=$((size * 8 * mib))
    told used_bytes && used=$result
    told file_bytes && file=$result
    told written_bytes && written=$result
    if [[ -x $programs/rocksdb_alone ]]; then
        run "$programs/rocksdb_alone" "$work/rocksdb" $n "$1" "$2"
        told file_bytes && base_file=$result
        told written_bytes && base_written=$result
    fi
    empty
    if (($1 >= 1024)); then
        at_least "$name" "$(share_of "$used" $whole)" 0.8 at-most
    else
        row "$name" "$(share_of "$used" $whole)" "" "" "" ""
    fi
    space_row "    files, with free pages, beside RocksDB" "$file" "$base_file" $whole
    space_row "    written, without a log, beside RocksDB" "$written" "$base_written" $whole
}

# Compares the cost of a GB with Redis. Memory holds a 30th of the data. Nearly all values must be on the SSD, so that
# 99 % of the reads avoid the hard disk.
space_cost() {
    local n=$((size * mib / (1024 + document_key_bytes))) name="cost of a GB of 1 KiB JSON, beside Redis, dollars a month"
    local whole=$((n * (1024 + document_key_bytes))) ssd hdd memory hot_share cold_share ours theirs
    local hot=$((whole / 30 > mib ? whole / 30 : mib))
    local tiers=(keys="$n" value_bytes=1024 hot_bytes="$hot" warm_bytes="$whole")
    if ! command -v redis-server >/dev/null; then
        without "$name" "$no_redis"
        return
    fi
    load documents seconds="$seconds" scattered=1 "${tiers[@]}"
    told file_bytes && ssd=$result
    told cold_bytes && hdd=$result
    load shares zipf_percent=99 "${tiers[@]}"
    told hot_share && hot_share=$result
    told cold_share && cold_share=$result
    told anonymous_bytes && memory=$result
    empty
    redis_memory $n 1024
    ours=$(cost_of "$hot" "$ssd" "$hdd" $whole) theirs=$(cost_of "$result" 0 0 $whole)
    note "$(mib_of $whole) MiB of data take $(mib_of "$result") MiB in Redis; here a hot tier of $(mib_of "$hot") MiB, $(mib_of "$ssd") MiB of SSD, $(mib_of "$hdd") MiB of HDD"
    beside "$name" "$ours" "$theirs"
    at_least "    in percent of Redis" "$(share_of "${ours}e2" "$theirs")" 4 at-most
    beside "    with all memory of the process, $(mib_of "$memory") MiB" "$(cost_of "$memory" "$ssd" "$hdd" $whole)" "$theirs"
    row "    share of reads from memory, Zipf 0.99" "$hot_share" "" "" "" ""
    at_least "    share of reads from the hard disk" "$cold_share" 0.01 at-most
}

part_space() {
    local bytes
    for bytes in 100 1024 2150 4096 20480; do
        space_of $bytes 0
        space_of $bytes 1
    done
    space_cost
}
