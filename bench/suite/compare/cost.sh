# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # The variables are shared with lib.sh and the scripts
# What data costs: the prices, and the memory that Redis needs for the documents of documents.c.

document_key_bytes=36
no_redis="no Redis (package redis-server)"

redis() { redis-cli -s "$work/redis.socket" "$@"; }

# redis_memory KEYS VALUE_BYTES: loads the documents into a new Redis, and sets $result to the growth of its memory in
# bytes
redis_memory() {
    local before deadline=$((SECONDS + 60))
    start redis redis-server --port 0 --unixsocket "$work/redis.socket" --dir "$work" --save ''
    until redis ping >/dev/null 2>&1; do
        ((SECONDS < deadline)) || fail "Redis does not start: $(tail -n 3 "$work/redis.log")"
        sleep 0.02
    done
    before=$(redis info memory | awk -F : '$1 == "used_memory" { printf "%.0f", $2 }')
    "$programs/redis_commands" "$1" "$2" | redis --pipe --pipe-timeout 0 >/dev/null || fail "Redis refused a value"
    [[ $(redis dbsize) == "$1" ]] || fail "Redis lacks keys"
    result=$(redis info memory | awk -F : -v before="$before" '$1 == "used_memory" { printf "%.0f", $2 - before }')
    stop_hard redis
}

# cost_of MEMORY SSD HDD WHOLE: prints the monthly cost in dollars per GB of data. The arguments are the bytes used on
# each medium, and the size of the data.
cost_of() { awk -v m="$1" -v s="$2" -v h="$3" -v all="$4" 'BEGIN { printf "%.3f", (4 * m + 0.1 * s + 0.02 * h) / all }'; }
