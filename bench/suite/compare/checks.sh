# shellcheck shell=bash
# shellcheck disable=SC2154 # The variables are shared with bench/server and lib.sh
# The part checks of bench/server: what HTTP health checks cost the leader of three nodes. A round is one interval.
# Each run of a check opens its own connection. On loopback the leader's time includes the target's side of TCP.

# checks_metric NAME: reads a metric of the leader into $result
checks_metric() {
    curl -sf "http://$tierkv_leader/metrics" >"$work/metrics" || fail "the leader has no metrics"
    told "$1" "$work/metrics" || fail "the leader has no metric $1"
}

# checks_register N INTERVAL URL: registers N services, each with an HTTP health check
checks_register() {
    awk -v n="$1" -v interval="$2" -v target="$3" -v leader="$tierkv_leader" 'BEGIN {
        for (i = 0; i < n; i++) {
            printf "%surl http://%s/v1/agent/service/register\nnoproxy *\nfail\nrequest PUT\n", i ? "next\n" : "", leader
            printf "data {\"Name\":\"s%d\",\"Check\":{\"HTTP\":\"%s\",\"Interval\":\"%ds\"}}\n", i, target, interval
        } }' >"$work/registrations"
    curl --no-progress-meter --fail-early -Z -K "$work/registrations" || fail "a registration failed"
}

part_checks() {
    local n=10000 interval=10 passes='tierkv_check_runs_total{result="passing"}'
    local round shares=() counts=() used runs late began
    free_port
    local target="http://127.0.0.1:$port/health"
    start bare "$bare" --port "$port" --threads 1
    until_ok bare 10 "$target"
    tierkv_start 3
    checks_register "$n" "$interval" "$target"
    sleep "$interval"
    [[ $(curl -sf "http://$tierkv_leader/v1/health/state/critical") == "[]" ]] || fail "not all checks pass"
    checks_metric tierkv_check_late_total && late=$result
    for ((round = 0; round < rounds; round++)); do
        checks_metric "$passes" && runs=$result
        processor_us "tierkv$tierkv_leader_node" && used=$result began=${EPOCHREALTIME/./}
        sleep "$interval"
        processor_us "tierkv$tierkv_leader_node"
        shares+=("$(((result - used) * 1000 / (${EPOCHREALTIME/./} - began)))")
        checks_metric "$passes"
        counts+=("$(((result - runs) * interval * 1000000 / (${EPOCHREALTIME/./} - began)))")
    done
    checks_metric tierkv_check_late_total && late=$((result - late))
    tierkv_stop
    stop bare
    compare "(checks) HTTP checks run in $interval s, of those registered" "$(median "${counts[@]}")" "$n" 0.99
    compare "(checks) leader's processor time, ms a second, of one core" "$(median "${shares[@]}")" 1000 0.2 at-most
    verdict "$late" 0 at-most
    row "(checks) runs that began a second late or more" "$late" "" "" "<= 0" "$result"
}
