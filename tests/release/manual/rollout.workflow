# Staged rollouts. Hosts end with their question, but the node lists them for a while. So each question has its own prefix.

$ echo 'port: 80' > base.yaml && echo 'port: 81' > new.yaml && \
    for prefix in good bad held waited; do tierkv import base.yaml --into $prefix/ > /dev/null || exit; done
exit 0
$ tierkv import new.yaml --into good/ --rollout 1,100%; echo $?; tierkv put good/port 81 --wait; echo $?; tierkv rollout status good/; echo $?; tierkv get good/port
exit 0
output 4
output 4
output 1
output 80
$ host a good/ && host b good/ && tierkv import new.yaml --into good/ --rollout 1,100% --dry-run && \
    tierkv import new.yaml --into good/ --rollout 1,100% --bake 0 --step-timeout 2m --tolerate 0 --gate true && cat a.yaml b.yaml && tierkv list good/
exit 0
output - good/port	80
output + good/port	81
output 2 hosts take part
output 2 hosts take part
output step 1: 1 of 2 hosts healthy for 0s
output step 2: 2 of 2 hosts healthy for 0s
output 1 key, revision N
output port: 81
output port: 81
output good/port	81

# A failed health check takes the change back. With a long bake time, only the failure can end the step.
$ host c bad/ --health 'grep -q 80 c.yaml' --health-interval 100ms --health-start 1ms && tierkv --json import new.yaml --into bad/ --rollout 1 --bake 1h; \
    echo $?; await grep 80 c.yaml && tierkv list bad/
exit 0
output {"aborted":true}
output 1
output bad/port	80

# A manual canary is aborted, promoted, and overtaken by a hotfix.
$ hold() { tierkv put held/port "$@" --hosts e --hold 1h && await grep $1 e.yaml && \
    await reports e .rollout/held/ ".rollout.candidate == $(tierkv get .rollout/held/ | jq .id)"; }; \
    host e held/ && host f held/ && hold 81 --by ann --note why && cat f.yaml && tierkv list .rollout/held/port && \
    tierkv rollout status held/ | sed -E 's/in [0-9]+ s/in N s/' && tierkv --json rollout status held/ > status.json && \
    tierkv rollout abort held/ && await grep 80 e.yaml && await reports e .rollout/held/ '.rollout.candidate | not' && \
    hold 82 --json && tierkv rollout promote held/ && await grep 82 f.yaml && \
    hold 83 > /dev/null && tierkv put held/port 84 && await grep 84 e.yaml && ! tierkv rollout promote held/ --force && tierkv list held/
exit 0
output 2 hosts take part
output held; go on with tierkv rollout status, promote or abort held/
output port: 80
output .rollout/held/port	81
output held/: held, 1 key, by ann, note why; it ends in N s
output e: candidate
output 1 other host has the base
output aborted
output {"held":true}
output 1 key, revision N
output revision N
output held/port	84
$ jq -c '(.plan | {format, id: (.id | type), ttl_ms, hosts, by, note, changes: [.changes[] | {name, base: (.base | type)}]})' status.json && \
    jq -c '{left_s: (.left_s | type), overtaken, hosts: [.hosts[] | {host, state, silent}]}' status.json
exit 0
output {"format":1,"id":"string","ttl_ms":3600000,"hosts":["e"],"by":"ann","note":"why","changes":[{"name":"port","base":"number"}]}
output {"left_s":"number","overtaken":false,"hosts":[{"host":"e","state":"candidate","silent":false},{"host":"f","state":"base","silent":false}]}

# --wait reports a host that refuses the change.
$ host g waited/ --check 'grep -q "8[01]" $TIERKV_CANDIDATE' && tierkv import new.yaml --into waited/ --wait && cat g.yaml && \
    tierkv put waited/port 99 --wait; echo $?; cat g.yaml; tierkv list waited/
exit 0
output 1 key, revision N
output port: 81
output 1
output port: 81
output waited/port	99
