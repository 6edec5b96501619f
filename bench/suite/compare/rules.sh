# shellcheck shell=bash
# The part `rules` of bench/server: puts of 1 KiB of JSON under rules, against puts to the same cluster that no rule
# checks. Then a cluster with 2,000 rules against one with none. 512 puts are in flight, to 10,000 keys.
# To be sourced after lib.sh.
# shellcheck disable=SC2034,SC2154 # The variables are shared with lib.sh and bench/server

rule_set() {
    curl -sf -X PUT -d "$2" "http://$tierkv_leader/rules/$1" >/dev/null || fail "the rule $1 was refused"
}

# rules_put PREFIX [NODE]: 512 puts in flight, to 10,000 keys
rules_put() {
    seq -f "http://${2:-$tierkv_leader}/key/$1/%05.0f" 10000 >"$work/keys"
    timeout $((2 * seconds + 60)) h2load -t 1 -c 8 -m 64 -D "$seconds" --warm-up-time 1 -d "$work/document" \
        -H ':method: PUT' -i "$work/keys" >"$work/load" 2>&1 || fail "h2load failed: $(tail -n 3 "$work/load")"
    result=$(rate "$work/load") || fail "PUT below $1/ failed"
}
rules_put_free() { rules_put free; }
rules_put_json() { rules_put json; }
rules_put_schema() { rules_put schema; }
rules_put_quota() { rules_put quota; }
rules_put_bare() { rules_put free "$other_leader"; }

# rules_requests NODE FIRST LAST: prints a configuration of curl that sets these rules, each with a schema and a quota
rules_requests() {
    awk -v node="$1" -v first="$2" -v last="$3" 'BEGIN { for (i = first; i <= last; i++) {
        if (i > first) print "next"
        printf "url = http://%s/rules/%d\nrequest = PUT\nfail\noutput = /dev/null\n", node, i
        printf "data = {\"prefix\":\"f%d/\",\"format\":\"json\",\"schema\":{\"required\":[\"a\"]},\"keys\":1000}\n", i
    } }'
}

# rules_add NODE: sets one more rule and removes it, 50 times. The result is the median time of setting it, in us
rules_add() {
    local i times=()
    rules_requests "$1" 2000 2000 >"$work/rule"
    for ((i = 0; i < 50; i++)); do
        times+=("$(curl -s -K "$work/rule" -w '%{time_total}')") || fail "a rule was refused"
        curl -sf -X DELETE "http://$1/rules/2000" >/dev/null || fail "a rule was not removed"
    done
    result=$(awk -v seconds="$(median "${times[@]}")" 'BEGIN { printf "%.0f", seconds * 1e6 }')
}

# The prefixes of the rules begin like that of the puts, so that a look-up does not end at the first byte.
part_rules_many() {
    local round first=() last=()
    tierkv_start 3
    other=$build other_start 3
    rules_requests "$tierkv_leader" 1 1999 | curl -s --no-progress-meter --parallel --parallel-max 16 --fail-early -K - ||
        fail "a rule was refused"
    for ((round = 0; round < rounds; round++)); do
        rules_add "$tierkv_leader"
        last+=("$result")
        rules_add "$other_leader"
        first+=("$result")
    done
    compare "(rules) setting the 2,000th rule, nodes 3, us, the first" "$(median "${last[@]}")" "$(median "${first[@]}")" 2 at-most
    rules_requests "$tierkv_leader" 2000 2000 | curl -s -K - || fail "a rule was refused"
    in_turns "(rules) PUT 1 KiB beside 2,000 rules, nodes 3, /s, no rules" 0.9 rules_put_free rules_put_bare
    other_stop
    tierkv_stop
}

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
    part_rules_many
}
