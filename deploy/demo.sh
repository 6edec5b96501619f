# shellcheck shell=bash
# The part of deploy/up that makes a demo: small tiers, sample configuration, and a load.

# The data is several times as large as the tiers. The user's own settings hold.
demo_settings_export() {
    export TIERKV_HOT_BYTES=${TIERKV_HOT_BYTES:-4MiB} TIERKV_WARM_BYTES=${TIERKV_WARM_BYTES:-12MiB}
    export TIERKV_COLD_SEGMENT_BYTES=${TIERKV_COLD_SEGMENT_BYTES:-8MiB} TIERKV_KEEP_WARM=${TIERKV_KEEP_WARM:-shop/}
    export TIERKV_HISTORY_BYTES=${TIERKV_HISTORY_BYTES:-256MiB}
}

# demo_put URL KEY NOTE: the value is on standard input
demo_put() {
    curl -q --noproxy '*' -sSf -m 60 --retry 5 -o /dev/null -X PUT --data-binary @- -H 'tierkv-forward: true' \
        -H 'tierkv-by: demo' -H "tierkv-note: $3" "$1/key/$2" || fail "the demo's key $2 was not written"
}

# demo_features NEW_CHECKOUT PERCENT
demo_features() {
    printf '{\n  "new_checkout": %s,\n  "rollout_percent": %s,\n  "currencies": ["EUR", "USD"]\n}\n' "$@"
}

# demo_database STAGE POOL_SIZE
demo_database() {
    printf 'host: db.%s.example\nport: 5432\npool:\n  size: %s\n  idle_timeout: 30s\n' "$@"
}

# demo_configuration_write URL: some keys twice, so that they have a history
demo_configuration_write() {
    local stage
    for stage in staging prod; do
        demo_features false 0 | demo_put "$1" "shop/$stage/features.json" "Set up $stage"
        demo_database "$stage" 20 | demo_put "$1" "shop/$stage/database.yaml" "Set up $stage"
        printf 'level=info\nformat=json\n' | demo_put "$1" "shop/$stage/logging.properties" "Set up $stage"
    done
    demo_features true 100 | demo_put "$1" shop/staging/features.json "Try the new checkout"
    demo_database prod 50 | demo_put "$1" shop/prod/database.yaml "More connections for the sale"
    demo_features true 10 | demo_put "$1" shop/prod/features.json "New checkout for one customer in ten"
}

# The process of the load in folder $1, if it really writes this folder's log: ids are used again.
demo_load_pid() {
    local pid
    [[ -r $1/pid ]] && read -r pid <"$1/pid" && [[ /proc/$pid/fd/1 -ef $1/log ]] && echo "$pid"
}

# demo_load DIR URLS PREFIX RATE OPTION…: starts it in the background, unless it runs
demo_load() {
    local folder=$1/load-${3%%/*}
    if demo_load_pid "$folder" >/dev/null; then return 0; fi
    mkdir -p "$folder"
    setsid build/release/bench/tierbench replay --http "$2" --prefix "$3" --rate "$4" --seconds 86400 \
        --interval 3600 "${@:5}" >"$folder/log" 2>&1 </dev/null &
    echo $! >"$folder/pid"
}

# demo_start DIR URLS
demo_start() {
    [[ -e $1/configured ]] || demo_configuration_write "${2%%,*}"
    touch "$1/configured"
    demo_load "$@" routes/ 150 --keys 100 --value-bytes 200 --read-share 1
    demo_load "$@" sessions/ 100 --keys 2000 --value-bytes 500-1500 --read-share 0.98
    # Half of the popular products change every 20 s.
    demo_load "$@" catalog/products/ 300 --value-bytes 2000-6000 \
        --generate shift:requests=240000,keys=8000,hot_keys=500,hot_share=0.95,period=6000,read_share=1
    demo_load "$@" orders/archive/ 5 --keys 2000 --value-bytes 8000-24000 --zipf 0 --read-share 1
}

# demo_loads_stop FOLDER…
demo_loads_stop() {
    local folder pid any=false
    for folder; do
        if pid=$(demo_load_pid "$folder") && kill -KILL "$pid"; then any=true; fi
    done
    if $any; then echo "stopped the load"; fi
}
