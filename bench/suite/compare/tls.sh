# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # The variables are shared with bench/server and lib.sh
# The part tls of bench/server: what TLS and the check of a role cost. The baseline is a cluster of the same
# tierkvd without them, which runs as the side "other".
#
# For new connections, one client makes full handshakes in turn. The report names the key exchange, which decides their
# cost.

tls_certificates() {
    local i make=("$build/src/tierkv" certificates --folder "$work/certificates")
    [[ ! -d $work/certificates ]] || return 0
    "${make[@]}" init >/dev/null || fail "tierkv certificates init failed"
    for i in 1 2 3; do "${make[@]}" node "node$i" 127.0.0.1 >/dev/null || fail "tierkv certificates node failed"; done
    "${make[@]}" client root >/dev/null || fail "tierkv certificates client failed"
}

# as_root METHOD PATH BODY: sends a request with root's client certificate, and sets $result to the response
as_root() {
    result=$(curl -sf --cert "$work/certificates/root.pem" --key "$work/certificates/root.key" -X "$1" -d "$3" \
        "https://$tierkv_leader$2") || fail "$1 $2 failed"
}

# tls_reader: adds a user whose role may read ten prefixes. Sets $reader to the Authorization header with the user's
# token.
tls_reader() {
    local prefix grants=""
    for prefix in a/ b/ c/ d/ hot m/ n/ o/ p/ q/; do grants+="${grants:+,}{\"prefix\":\"$prefix\",\"allow\":[\"read\"]}"; done
    as_root PUT /roles/reader "{\"grants\":[$grants]}"
    as_root PUT /users/reader '{"roles":["reader"]}'
    as_root POST /users/reader/tokens '{}'
    [[ $result =~ \"token\":\ *\"([^\"]+)\" ]] || fail "no token came"
    reader="authorization: Bearer ${BASH_REMATCH[1]}"
    if curl -sf "https://$tierkv_leader/key/hot" >/dev/null; then fail "the rights are not checked"; fi
}

tls_get() { load 512 -H "$reader" "https://$tierkv_leader/key/hot?raw"; }
tls_put() { load_distinct 512 "$tierkv_leader" "$1"; }
plain_put() { scheme=http load_distinct 512 "$other_leader" "$1"; }

# connections_to ADDRESS: sets $result to the sequential full TLS handshakes per second. It takes the time itself,
# because s_time reports only whole seconds.
connections_to() {
    local began=$EPOCHREALTIME
    timeout $((seconds + 30)) openssl s_time -new -time "$seconds" -connect "$1" >"$work/load" 2>&1 ||
        fail "openssl s_time failed: $(tail -n 3 "$work/load")"
    result=$(awk -v began="$began" -v ended="$EPOCHREALTIME" \
        '/connections in .* real seconds/ { printf "%.0f", $1 / (ended - began) }' "$work/load")
    [[ -n $result ]] || fail "openssl s_time made no connections to $1"
}
tls_connect() { connections_to "$tierkv_leader"; }
openssl_connect() { connections_to "$openssl_address"; }

tls_connections() {
    local name="(tls) new connections, /s, beside openssl s_server"
    if ! command -v openssl >/dev/null; then
        row "$name" "" "" "" "" "no openssl (package openssl)"
        return
    fi
    free_port && openssl_address=127.0.0.1:$port
    start s_server openssl s_server -accept "$openssl_address" -www -quiet \
        -cert "$work/certificates/node1.pem" -key "$work/certificates/node1.key"
    until_ok s_server 10 "https://$openssl_address/"
    in_turns "$name" 0.7 tls_connect openssl_connect
    # Report the key exchange. The machine's OpenSSL configuration chooses it, and a slow one dominates the result.
    result=$(timeout 30 openssl s_client -connect "$tierkv_leader" </dev/null 2>/dev/null | sed -n 's/^.* Temp Key: //p') || true
    note "key exchange: ${result:-unknown}"
    stop s_server
}

part_tls() {
    local scheme=https other=$build reader
    tls_certificates
    # All connections come from one address. Its handshakes are counted, but not slowed.
    tierkv_start 1 --handshakes-per-second-max 1000000
    other_start 1
    hot_put "https://$tierkv_leader"
    hot_put "http://$other_leader"
    tls_reader
    in_turns "(tls) hot GET raw, HTTP/2, TLS and a role, /s, beside neither" 0.7 tls_get hot_get_other
    other_stop
    tls_connections
    tierkv_stop

    tierkv_start 3
    other_start 3
    in_turns "(tls) PUT 256 B, nodes 3, in flight 512, /s, beside plain" 0.8 tls_put plain_put
    other_stop
    tierkv_stop
}
