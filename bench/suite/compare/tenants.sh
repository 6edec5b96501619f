# shellcheck shell=bash
# The part `tenants` of bench/server: each request reads the prefixes of ten tenants, who have 25 small keys each.
# The client works as in folder.sh, against one node. Both stores read linearizably. The rounds begin when each tenant
# was read ten times on average, so TierKV's cache of lists answers most.
# Source this file after lib.sh.
# shellcheck disable=SC2154 # lib.sh and bench/server set the variables

# tenants_load ENDPOINT OPTION…
tenants_load() {
    timeout $((seconds + 600)) "$build/bench/tenants_load" --seconds "$seconds" --endpoint "$@" \
        >"$work/writes" 2>"$work/load" || fail "tenants_load $*: $(tail -n 3 "$work/load")"
}

# tenants_row TITLE OURS ETCD [TARGET]
tenants_row() {
    local name="(tenants) $1, /s, beside etcd"
    if ! $have_etcd; then
        row "$name" "$2" "" "" "" "$no_etcd"
    elif (($# == 4)); then
        compare "$name" "${@:2}"
    else
        beside "$name" "${@:2}"
    fi
}

part_tenants() {
    local tenants=$((${given[keys]:-1000000} / 25)) grpc round first answered=0 ours=() base=()
    free_port && grpc=127.0.0.1:$port
    tierkv_start 1 --etcd-listen "$grpc" "${given_flags[@]}"
    tenants_load "$grpc" --tenants "$tenants" --api etcd --fill 1
    if $have_etcd; then
        etcd_start 1
        tenants_load "$etcd_leader" --tenants "$tenants" --api etcd --fill 1
    fi

    tenants_load "$tierkv_leader" --tenants "$tenants" --warmup 0 --seconds 1
    told per_second && first=$result
    # Warm up until a tenant was read ten times on average, so that the cache of lists has what it can hold.
    while told answered && (((answered += result) < tenants)); do
        tenants_load "$tierkv_leader" --tenants "$tenants" --warmup 0
    done
    for ((round = 0; round < rounds; round++)); do
        tenants_load "$tierkv_leader" --tenants "$tenants"
        told per_second && ours+=("$result")
        if $have_etcd; then
            tenants_load "$etcd_leader" --tenants "$tenants" --api etcd
            told per_second && base+=("$result")
        fi
    done
    tierkv_stop
    if $have_etcd; then etcd_stop; fi
    tenants_row "10 random prefixes of $tenants" "$(median "${ours[@]}")" "$(median "${base[@]}")" 4
    tenants_row "the first second, with an empty cache" "$first" "$(median "${base[@]}")"
}
