# What "Staged rollouts" in config-files.md has gained. As in 0.5.0/rollout.workflow, each question has its own prefix.

$ for prefix in reverted rolled baking beside untried overridden twice whole failing rights; do publish $prefix/ '{port: 80, pool: 5}' > /dev/null || exit; done
exit 0

# The last import wins, even if it changes no key. A dry run and diff only name the rollout.
$ host a reverted/ && publish reverted/ '{port: 81, pool: 5}' --hosts a > /dev/null && await has_candidate a reverted/ && echo '{port: 80, pool: 5}' > base.yaml && \
    for command in 'import --dry-run' diff; do tierkv $command base.yaml --into reverted/ 2>&1 | grep -o 'rollout of reverted/'; echo $?; done; \
    has_candidate a reverted/ && tierkv import base.yaml --into reverted/ && await grep 80 a.yaml && tierkv list .rollout/reverted/
exit 0
output rollout of reverted/
output 0
output rollout of reverted/
output 0
output true
output 0 keys
$ tierkv rollout status reverted/ 2>&1 | grep -oE 'aborted|a later import'
exit 1
output aborted
output a later import
$ host b rolled/ && tierkv put rolled/pool 6 | revision > good && tierkv put rolled/port 81 --hosts b > /dev/null && await grep 81 b.yaml && \
    tierkv rollback --prefix rolled/ $(<good) && await grep 80 b.yaml && tierkv list .rollout/rolled/
exit 0
output 0 keys
$ host c baking/ || exit; tierkv --json put baking/added 1 --rollout 1 --bake 1h > driver & await has_candidate c baking/ && \
    tierkv import base.yaml --into baking/ --delete; wait $!; echo $?; cat driver; tierkv list baking/
exit 0
output 0 keys
output 1
output {"aborted":true}
output baking/pool	5
output baking/port	80

# A put of another key, and an import into another prefix, leave the rollout alone.
$ host d beside/ && tierkv put beside/port 81 --hosts d > /dev/null && tierkv put beside/pool 6 && publish besides/ 'port: 1' --delete && \
    await grep 'pool: 6' d.yaml && await has_candidate d beside/ && tierkv rollout promote beside/ && tierkv list beside/
exit 0
output revision N
output 1 key, revision N
output 1 key, revision N
output beside/pool	6
output beside/port	81

# A host that overrides the changed key has not tried it.
$ tierkv put own/port 1 && host e untried/ own/ && host f untried/ && tierkv put untried/port 81 --rollout 1,100% --bake 0 --gate 'grep -h port f.yaml >> seen' | tail -n 1 && \
    tail -n 1 seen && grep port e.yaml f.yaml
exit 0
output revision N
output revision N
output port: 81
output e.yaml:port: 1
output f.yaml:port: 81
$ host g overridden/ own/ && tierkv put overridden/port 81 --rollout 1 --bake 0 2>&1 | grep -o 'not tested' | uniq && tierkv list overridden/port
exit 0
output not tested
output overridden/port	81
$ host h failing/ own/ && host i failing/ --check '! grep -q 81 $TIERKV_CANDIDATE' && publish failing/ '{port: 81, pool: 6}' --rollout 1 --bake 0 > /dev/null; \
    echo $?; tierkv list failing/; tierkv rollout status failing/ 2>&1 | grep -oE 'aborted|--check failed' | sort -u
exit 1
output 1
output failing/pool	5
output failing/port	80
output --check failed
output aborted

# A put starts no second rollout of a prefix. A restore revives no rollout.
$ host j twice/ && tierkv put twice/port 81 --hosts j > /dev/null && tierkv put twice/pool 6 --rollout 1 > /dev/null; echo $?; \
    tierkv list .rollout/twice/p && tierkv backup held.tierkv && serve restored --restore held.tierkv && tierkv -e $other list twice/ && \
    await sh -c "curl -s $other/key/.rollout/twice/ | grep not_found"
exit 0
output 4
output .rollout/twice/port	81
output revision N
output twice/pool	5
output twice/port	80

# An import aborts a rollout with which it would break the schema.
$ echo '{"properties":{"port":{},"pool":{},"tls":{},"plain":{}},"not":{"required":["tls","plain"]}}' > schema.json && \
    tierkv rule set whole/ --format yaml --schema schema.json > /dev/null && host k whole/ && publish whole/ 'tls: 1' --hosts k > /dev/null && \
    publish whole/ 'plain: 1' && tierkv list .rollout/whole/ && tierkv list whole/
exit 0
output 1 key, revision N
output whole/plain	1
output whole/pool	5
output whole/port	80

# A rollout that the release has stored goes on.
$ unpack 0.6.0/stopped && serve stopped --node-id n0 && node=$other && export TIERKV_ENDPOINTS=$other && \
    TIERKV_PASSWORD=secret tierkv -u root user token root > stored.token && export TIERKV_TOKEN_FILE=stored.token && \
    host web1 other/staged-first/ && await has_candidate web1 other/staged-first/ && cat web1.yaml && \
    tierkv rollout promote other/staged-first/ && tierkv diff web1.yaml --into other/staged-first/
exit 0
output zone: b
output version: "1.20"
output added: 2
output 3 keys, revision N

# The status needs only `read`. "unstaged" has no right on the rollout, so its import works but aborts nothing.
$ users_add rights/ read read,write read,write,watch && mv rights/read,write,watch rights/unstaged && \
    for rights in read read,write; do tierkv role grant ${rights/,/-} $rights --prefix .rollout/rights/ || exit; done && \
    tierkv user add root --role root --password-stdin <<< 'correct horse battery' && \
    export TIERKV_PASSWORD='correct horse battery' && tierkv -u root user token root > root.token && tierkv -u root auth enable && touch reset
exit 0
$ export TIERKV_TOKEN_FILE=root.token; host l rights/ && tierkv put rights/port 81 --hosts l > /dev/null && allowed rollout status rights/ && \
    for user in unstaged read,write; do tierkv --token-file rights/$user import base.yaml --into rights/ || exit; tierkv rollout status rights/ > /dev/null; echo "$user $?"; done
exit 0
output read:0 read,write:0 unstaged:4
output 0 keys
output unstaged 0
output 0 keys
output read,write 1
