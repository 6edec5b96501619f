# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # The variables are shared with bench/server, lib.sh, steady.sh and tls.sh
# The part `fleet` of bench/server: many clients load and watch many folders, with TLS and tokens.
#
# Three nodes of each store run with TLS on all ports. Each request carries the token of a user who may use only the
# folders. Each client has its own connection to the leader. One writer makes all changes, with at most 50 writes in
# flight. --measure chooses among these loads:
#
#   rush       Each client loads its next folder as soon as it has the last one. TierKV serves its native API.
#   grpc       The same, but TierKV gets exactly the gRPC requests that etcd gets.
#   paced      Like rush, but loads begin at a fixed --rate. This compares latencies under equal load.
#   reconnect  All clients connect at once, set up their watches and load their folders.
#   gets       h2load alone reads TierKV's folders at the default read level, with and without gzip. Nothing changes,
#              and bodies are not verified.
#
# - The client verifies the responses, as folder_load.c describes.
# - The delay of a change counts from the start of its write. An event is missed if it has not arrived 30 s after the
#   load.
# - Processor time and memory include the changes and watches. Only reconnect measures handshakes.
# - etcd gets a separate port for gRPC if its version allows, since a shared TLS port is slower.
#
# reconnect is the moment after a restart of the whole fleet, or of its load balancer. The servers keep running.
#
# 1. The writer changes one value in every folder, so that no cached response is valid. A pause of 2 s follows.
# 2. All clients connect to the leader at once. Each makes a full TLS handshake, and resumes no session.
# 3. Each client sets up its four watches. When the server has confirmed them, the client loads these four folders. It
#    repeats a refused load.
# 4. After the measurement, the writer changes every folder again. Each watch must deliver its event.
#
# - All times count from the start of step 2. A client is ready when it has its fourth folder. Processor time covers
#   steps 2 and 3, and memory is read at their end.
# - Memory includes what earlier measures have left. Use `--measure reconnect` alone to exclude that.
# - Both stores have the same certificates, and are offered the same key exchange, X25519. The clients already have
#   their token, so etcd checks no password.
# - All connections come from one address. So handshakes-per-second-max, TierKV's limit for one address, is raised from
#   1,000 to a million. etcd has no such limit.
# - Two clients load each folder, so TierKV may answer the second from its cache.
# - One thread does the work of all clients, with their side of each handshake. Its processor time, which the report
#   shows, is a lower bound for the time of the last client.

fleet_measures=(rush grpc paced reconnect gets)
# The number of watches of each client.
fleet_watches=4
# The leader's address, indexed by "SIDE API". A side is a store under test: tierkv, etcd or other.
declare -A fleet_endpoints=()
# The user's token, indexed by side.
declare -A fleet_tokens=()

# fleet_run API OPTION…: runs folder_load against the store $side. The function `told` reads its results.
fleet_run() {
    timeout $((seconds + 600)) "$build/bench/folder_load" --endpoint "${fleet_endpoints[$side $1]}" --tls 1 \
        --token "${fleet_tokens[$side]}" --folders "$folders" --json-bytes "$value_bytes" --api "$@" \
        >"$work/writes" 2>"$work/load" || fail "the fleet of $side: $(tail -n 3 "$work/load")"
}

# Both functions start three nodes, and add a user who may use only the folders. The answer with the user's token
# is in $result.
fleet_start_tierkvd() {
    local i tierkv_nodes=() tierkv_http=() tierkv_raft=() tierkv_grpc=() tierkvd=$tierkvd
    if [[ $side == other ]]; then tierkvd=$other/src/tierkvd; fi
    for i in 1 2 3; do free_port && tierkv_grpc[i]=127.0.0.1:$port; done
    # Raise the rate limit for TLS handshakes, because all connections come from one address.
    tierkv_start 3 --handshakes-per-second-max 1000000 "${flags[@]}" "${given_flags[@]}"
    fleet_endpoints[$side native]=$tierkv_leader fleet_endpoints[$side etcd]=${tierkv_grpc[tierkv_leader_node]}
    as_root PUT /roles/fleet '{"grants":[{"prefix":"folder/","allow":["read","watch","write"]}]}'
    as_root PUT /users/fleet '{"roles":["fleet"]}'
    as_root POST /users/fleet/tokens '{}'
}

fleet_start_etcd() {
    local i path body etcd_grpc=()
    if [[ $(etcd --help 2>&1) == *--listen-client-http-urls* ]]; then
        for i in 1 2 3; do free_port && etcd_grpc[i]=127.0.0.1:$port; done
    else
        note "this etcd cannot give gRPC a port of its own, which slows it with TLS"
    fi
    ETCD_AUTH_TOKEN_TTL=86400 etcd_start 3
    fleet_endpoints[etcd etcd]=${etcd_grpc[etcd_leader_node]:-$etcd_leader}
    while read -r path body; do
        result=$(curl -sf -m 60 -d "$body" "https://$etcd_leader/v3/auth/$path") || fail "etcd refused $path"
    done <<CALLS
user/add {"name":"root","password":"root"}
user/grant {"user":"root","role":"root"}
role/add {"name":"fleet"}
role/grant {"name":"fleet","perm":{"permType":"READWRITE","key":"$(printf folder/ | base64)","range_end":"$(printf folder0 | base64)"}}
user/add {"name":"fleet","password":"fleet"}
user/grant {"user":"fleet","role":"fleet"}
enable {}
authenticate {"name":"fleet","password":"fleet"}
CALLS
}

fleet_start() {
    if is_tierkvd; then fleet_start_tierkvd; else fleet_start_etcd; fi
    [[ $result =~ \"token\":\ *\"([^\"]+)\" ]] || fail "no token came from $side"
    fleet_tokens[$side]=${BASH_REMATCH[1]}
    if (fleet_run etcd --measure fill --token '') 2>/dev/null; then fail "$side does not check rights"; fi
    fleet_run etcd --measure fill
}

# fleet_measure KIND OPTION…: runs the clients against the store $side once, and records the figures
fleet_measure() {
    local api=native figure
    if [[ $1 == grpc || $side == etcd ]]; then api=etcd; fi
    fleet_run "$api" --connections "$clients" --watches "$fleet_watches" --consistent 1 --warmup $((seconds * 400))e-3 \
        --processes "${pids[${side}1]} ${pids[${side}2]} ${pids[${side}3]}" "${@:2}"
    while read -r figure result; do
        keep "$1 $figure"
        if [[ $figure == missed || $figure == refused ]]; then
            failures[$side $1 $figure]=$((${failures[$side $1 $figure]:-0} + result))
        fi
    done <"$work/writes"
}

# fleet_loads rush|grpc|paced: measures folder reads while values change
fleet_loads() {
    local pace=0
    if [[ $1 == paced ]]; then pace=$rate; fi
    fleet_measure "$1" --in-flight "$clients" --rate "$pace" --writes-per-second 100 --seconds "$seconds"
}

# Measures clients that all connect at once.
fleet_reconnect() { fleet_measure reconnect --measure reconnect --in-flight $((clients * fleet_watches)); }

# fleet_gets identity|gzip: warms the cache of the store $side, then measures GETs with this encoding
fleet_gets() {
    local us url=https://${fleet_endpoints[$side native]}
    local headers=(-H "authorization: Bearer ${fleet_tokens[$side]}" -H "accept-encoding: $1")
    [[ $1 != gzip || $(curl -sf "${headers[@]}" -o /dev/null -D - "$url$(head -n 1 "$work/gets")") == *'content-encoding: gzip'* ]] ||
        fail "$side does not compress a folder"
    reads_run gets "$url" "${headers[@]}" -n $((3 * folders))
    nodes_processor_us && us=$result
    reads_run gets "$url" "${headers[@]}" -D "$seconds" && keep "$1 per_second"
    nodes_processor_us && result=$(share_of $((result - us)) "$answers") && keep "$1 servers_us"
}

# fleet_figures KIND: prints a line "FIGURE TITLE" for each row below the first
fleet_figures() {
    if [[ $1 == reconnect ]]; then
        cat <<'ROWS'
p50_ms until a client is ready: p50, ms
p99_ms until a client is ready: p99, ms
servers_us processor time of the servers for a client, us
client_us processor time of the load generator for a client, us
ROWS
    else
        cat <<'ROWS'
p50_ms p50, ms
p99_ms p99, ms
servers_us processor time of the servers for each, us
client_us processor time of the client for each, us
writes_per_second changes, /s
delay_p50_ms change to watcher: p50, ms
delay_p99_ms change to watcher: p99, ms
ROWS
    fi
    cat <<'ROWS'
missed events missed
refused loads refused
resident_mib resident memory of the servers, MiB
anonymous_mib the same without mapped files, MiB
ROWS
}

# fleet_rows KIND TITLE: reports TierKV's figures, with the store $side as the baseline
fleet_rows() {
    local figure title baseline
    declare -A names=([tierkv]="" [etcd]=", beside etcd" [other]=", other tierkvd")
    if [[ $1 == reconnect ]]; then
        steady_row "(fleet) $2, ms${names[$side]}" "$1 last_ms"
    else
        steady_row "(fleet) $2, /s${names[$side]}" "$1 per_second"
    fi
    while read -r figure title; do
        # Report failures as sums, because a median would hide a bad round.
        if [[ -n ${failures[tierkv $1 $figure]:-} ]]; then
            baseline=${names[$side]:+${failures[$side $1 $figure]}}
            verdict "${failures[tierkv $1 $figure]}" 0 at-most
            row "    $title" "${failures[tierkv $1 $figure]}" "$baseline" "" "<= 0" "$result"
        elif [[ -n $(kept tierkv "$1 $figure") ]]; then
            steady_row "    $title" "$1 $figure"
        fi
    done < <(fleet_figures "$1")
}

# fleet_compare LOAD KIND TITLE BASELINE…: runs the function LOAD on TierKV and each baseline, and reports the results.
# The order of the stores rotates with each round.
fleet_compare() {
    local round side turns=(tierkv "${@:4}") baselines=("${@:4}")
    for ((round = 0; round < rounds; round++)); do
        for side in "${turns[@]}"; do "$1" "$2"; done
        turns=("${turns[@]:1}" "${turns[0]}")
    done
    for side in "${baselines[@]:-tierkv}"; do fleet_rows "$2" "$3"; done
}

part_fleet() {
    local keys value_bytes values=json rate memory memory_mib data limited_by side folders clients answers chosen
    local scheme=https flags=() peers=(${other:+other})
    declare -A failures=()
    measures_choose "${fleet_measures[@]}"
    ((${#chosen[@]})) || return 0
    steady_figures=()
    store_defaults keys=100000 value_bytes=256 rate=500 memory=0
    ((keys >= 200)) || fail "fleet needs at least 200 keys"
    store_limit "$memory"
    folders=$((keys / 50)) clients=$((keys / 100))
    note "fleet: 3 nodes, TLS and tokens, $folders folders of 50 JSON values of $value_bytes B;" \
        "$clients connections with $fleet_watches watches each; linearizable loads; $limited_by"
    $have_etcd || note "$no_etcd"
    if $have_etcd && wanted etcd && [[ ${chosen[*]} != gets ]]; then peers+=(etcd); fi
    ulimit -n hard
    tls_certificates
    for side in tierkv "${peers[@]}"; do fleet_start; done
    if measured rush; then fleet_compare fleet_loads rush "folder loads, all at once" "${peers[@]}"; fi
    if measured grpc; then fleet_compare fleet_loads grpc "folder loads, all at once, gRPC" "${peers[@]}"; fi
    if measured paced; then fleet_compare fleet_loads paced "folder loads, open loop of $rate" "${peers[@]}"; fi
    if measured reconnect; then fleet_compare fleet_reconnect reconnect "$clients clients reconnect, the last" "${peers[@]}"; fi
    if measured gets; then
        shuf -r -n $((50 * folders)) <(seq -f '/key?prefix=folder/%05.0f/' 0 $((folders - 1))) >"$work/gets"
        fleet_compare fleet_gets identity "GET among $folders folders" ${other:+other}
        fleet_compare fleet_gets gzip "GET among $folders folders, gzip" ${other:+other}
    fi
    if [[ -n $other ]]; then note "the other tierkvd: $("$other/src/tierkvd" --version) of $other"; fi
    for side in tierkv "${peers[@]}"; do store_discard; done
}
