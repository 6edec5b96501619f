# shellcheck shell=bash
# The part `rules` of bench/server: puts of 1 KiB of JSON under rules, against puts to the same cluster that no rule
# checks. To be sourced after lib.sh.
# shellcheck disable=SC2034,SC2154 # The variables are shared with lib.sh and bench/server

rule_set() {
    curl -sf -X PUT -d "$2" "http://$tierkv_leader/rules/$1" >/dev/null || fail "the rule $1 was refused"
}

# rules_put PREFIX: 512 puts in flight, to 10,000 keys
rules_put() {
    seq -f "http://$tierkv_leader/key/$1/%05.0f" 10000 >"$work/keys"
    timeout $((2 * seconds + 60)) h2load -t 1 -c 8 -m 64 -D "$seconds" --warm-up-time 1 -d "$work/document" \
        -H ':method: PUT' -i "$work/keys" >"$work/load" 2>&1 || fail "h2load failed: $(tail -n 3 "$work/load")"
    result=$(rate "$work/load") || fail "PUT below $1/ failed"
}
rules_put_free() { rules_put free; }
rules_put_json() { rules_put json; }
rules_put_schema() { rules_put schema; }
rules_put_quota() { rules_put quota; }

part_rules() {
    local name="(rules) PUT 1 KiB, nodes 3, /s, beside unchecked:"
    local service='{"required":["name","port"],"properties":{"name":{"type":"string"},"port":{"maximum":65535}}}'
    awk 'BEGIN { printf "{\"services\":["
        for (i = 0; i < 12; i++)
            printf "%s{\"name\":\"service-%02d\",\"port\":%d,\"tags\":[\"a\",\"prod\"],\"weight\":12.5,\"enabled\":true}", i ? "," : "", i, 8000 + i
        printf "]}" }' >"$work/document"
    tierkv_start 3
    rule_set json '{"prefix":"json/","format":"json"}'
    rule_set schema '{"prefix":"schema/","format":"json","schema":{"properties":{"services":{"items":'"$service"'}}}}'
    rule_set quota '{"prefix":"quota/","bytes":1000000000,"keys":1000000,"write_bytes_per_second":1000000000}'
    in_turns "$name JSON" 0.5 rules_put_json rules_put_free
    in_turns "$name a schema" 0.5 rules_put_schema rules_put_free
    in_turns "$name a quota" 0.5 rules_put_quota rules_put_free
    tierkv_stop
}
