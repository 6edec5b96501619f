# shellcheck shell=bash
# The part of deploy/up that makes a demo: small tiers, sample configuration, hosts that follow it, and a load.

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

# The user's own variables, such as a token for another cluster, have no part in the demo.
demo_tierkv=(env -i "PATH=$PATH" "$PWD/build/release/src/tierkv")
demo_hosts=(web1 web2 web3 web4 web5)

# demo_run URLS WORD…
demo_run() {
    local output
    output=$("${demo_tierkv[@]}" --endpoints "$1" --timeout 60s "${@:2}" 2>&1) ||
        fail "the demo's tierkv $2 failed: $output"
}

# demo_web DATABASE WORKERS
demo_web() { printf 'database: %s\nworkers: %s\ntimeout: 30s\ngreeting: Welcome to the shop\n' "$@"; }

# The typo of the bad change fits it: only a host can find that out.
demo_schema() {
    echo '{"type": "object", "required": ["database", "workers"], "properties": {
  "database": {"type": "string"}, "password": {"type": "string"},
  "workers": {"type": "integer", "minimum": 1, "maximum": 64}}}'
}

# demo_register URL JSON
demo_register() {
    curl -q --noproxy '*' -sSf -m 60 --retry 5 -o /dev/null -X PUT -d "$2" "$1/v1/agent/service/register" ||
        fail "a service of the demo was not registered"
}

# demo_fleet_write DIR URLS: the rules, the settings of the hosts, and the services
demo_fleet_write() {
    local url=${2%%,*} host node i=0
    demo_run "$2" rule set shop/ --suffix .json --format json --force
    demo_run "$2" rule set shop/ --suffix password --secret
    printf 'only-a-demo' | demo_put "$url" shop/web/password "Set up the web servers"
    demo_web db.prod.example 8 >"$1/web.yaml"
    demo_run "$2" import "$1/web.yaml" --into shop/web/ --by demo --note "Set up the web servers"
    demo_schema >"$1/web.schema.json"
    demo_run "$2" rule set shop/web/ --format yaml --schema "$1/web.schema.json" --force
    for host in "${demo_hosts[@]}"; do
        demo_register "$url" '{"Name":"web","ID":"'"$host"'","Address":"'"$host"'.example","Port":80,"Tags":["prod"],
            "Check":{"Name":"database","TTL":"30s","Status":"passing"}}'
    done
    for node in ${2//,/ }; do
        demo_register "$url" '{"Name":"config","ID":"config'$((++i))'","Port":'"${node##*:}"',
            "Check":{"Name":"ready","HTTP":"'"$node"'/readyz","Interval":"5s"}}'
    done
}

# The process in folder $1, if it really writes this folder's log: ids are used again.
demo_pid() {
    local pid
    [[ -r $1/pid ]] && read -r pid <"$1/pid" && [[ $pid =~ ^[0-9]+$ && /proc/$pid/fd/1 -ef $1/log ]] && echo "$pid"
}

# demo_spawn FOLDER COMMAND…: starts it in the background, unless it runs
demo_spawn() {
    if demo_pid "$1" >/dev/null; then return 0; fi
    mkdir -p "$1"
    setsid "${@:2}" >"$1/log" 2>&1 </dev/null &
    echo $! >"$1/pid"
}

# demo_load DIR URLS PREFIX RATE OPTION…
demo_load() {
    demo_spawn "$1/load-${3%%/*}" build/release/bench/tierbench replay --http "$2" --prefix "$3" --rate "$4" \
        --seconds 86400 --interval 3600 "${@:5}"
}

# demo_host DIR URLS NAME
demo_host() {
    local file=$1/host-$3/web.properties
    demo_spawn "$1/host-$3" env -i "PATH=$PATH" "DEMO_FILE=$file" "DEMO_HOST=$3" "DEMO_URL=${2%%,*}" \
        build/release/src/tierkv --endpoints "$2" render shop/web/ --to "$file" --follow --instance "$3" \
        --rollout --health deploy/demo_health --health-start 1s
}

# demo_changes_print DIR URLS
demo_changes_print() {
    local line='  %q -e %s import %q --into shop/web/ --rollout 1,50%%,100%% --bake %s\n'
    demo_web db.prod.exmaple 8 >"$1/bad.yaml"
    demo_web db.prod.example 16 >"$1/good.yaml"
    # shellcheck disable=SC2059 # The format is the one above
    {
        echo "deploy/up: ${#demo_hosts[@]} hosts follow shop/web/: watch them at ${2%%,*}/ui/#/rollouts/shop/web/"
        echo "deploy/up: a typo in the database's name makes one host fail, and is taken back:"
        printf "$line" "${demo_tierkv[-1]}" "${2%%,*}" "$1/bad.yaml" 30s
        echo "deploy/up: a good change reaches all hosts, unless you abort it:"
        printf "$line" "${demo_tierkv[-1]}" "${2%%,*}" "$1/good.yaml" 20s
    } >&2
}

# demo_start DIR URLS
demo_start() {
    local host
    [[ -e $1/configured ]] || demo_configuration_write "${2%%,*}"
    touch "$1/configured"
    [[ -e $1/fleet ]] || demo_fleet_write "$@"
    touch "$1/fleet"
    for host in "${demo_hosts[@]}"; do demo_host "$@" "$host"; done
    demo_load "$@" routes/ 150 --keys 100 --value-bytes 200 --read-share 1
    demo_load "$@" sessions/ 100 --keys 2000 --value-bytes 500-1500 --read-share 0.98
    # Half of the popular products change every 20 s.
    demo_load "$@" catalog/products/ 300 --value-bytes 2000-6000 \
        --generate shift:requests=240000,keys=8000,hot_keys=500,hot_share=0.95,period=6000,read_share=1
    demo_load "$@" orders/archive/ 5 --keys 2000 --value-bytes 8000-24000 --zipf 0 --read-share 1
    demo_changes_print "$@"
}

# demo_stop WHAT FOLDER…
demo_stop() {
    local folder pid any=false
    for folder in "${@:2}"; do
        if pid=$(demo_pid "$folder") && kill -KILL "$pid"; then any=true; fi
    done
    if $any; then echo "stopped the $1"; fi
}
