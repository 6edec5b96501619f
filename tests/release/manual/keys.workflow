# Keys, their history, leases and locks at the command line.

$ tierkv put web/port 80 && tierkv put web/tls/mode on | revision > good && tierkv put other 1
exit 0
output revision N
output revision N
$ tierkv list web/ && tierkv list web/ --keys && tierkv list web/ --keys --delimiter /
exit 0
output web/port	80
output web/tls/mode	on
output web/port
output web/tls/mode
output web/tls/
output web/port
$ tierkv export web/ > web.json && tierkv diff web.json
exit 0
$ tierkv put web/port 8080 && tierkv put web/new 1 && tierkv del web/tls/mode
exit 0
output revision N
output revision N
output revision N
$ tierkv diff web.json
exit 1
output + web/new	1
output - web/port	80
output + web/port	8080
output - web/tls/mode	on
$ tierkv diff web/ --revision $(<good)
exit 1
output + web/new	1
output - web/port	80
output + web/port	8080
output - web/tls/mode	on
$ tierkv import web.json && tierkv list web/
exit 0
output 2 keys, revision N
output web/new	1
output web/port	80
output web/tls/mode	on
$ tierkv history web/port | awk '{ print $NF }'
exit 0
output 80
output 8080
output 80
$ tierkv put web/port 1 && tierkv rollback web/port $(<good) && tierkv get web/port
exit 0
output revision N
output revision N
output 80
$ tierkv put web/port 2 && tierkv put web/new 2 && tierkv del web/tls/mode && tierkv rollback --prefix web/ $(<good) && tierkv list
exit 0
output revision N
output revision N
output revision N
output 3 keys, revision N
output other	1
output web/port	80
output web/tls/mode	on
$ echo '{"if":[{"key":"web/port","value":"80"}],"then":[{"put":"web/port","value":"81"}]}' > change.json; \
    for i in 1 2; do tierkv txn < change.json | jq .succeeded; echo $?; done; tierkv get web/port
exit 0
output true
output 0
output false
output 1
output 81
$ tierkv watch --prefix web/ --initial > seen & await grep -q tls/mode seen && tierkv del web/port && await grep -q del seen && cut -f 2- seen
exit 0
output revision N
output put	web/port	81
output put	web/tls/mode	on
output delete	web/port

# With --force, a prefix is text, and no folder.
$ tierkv put shop/a 1 && tierkv put shopping/a 1 | revision > good && tierkv put shop/a 2 && tierkv put shopping/a 2 && \
    tierkv rollback --force --prefix shop $(<good) && tierkv list shop
exit 0
output revision N
output revision N
output revision N
output 2 keys, revision N
output shop/a	1
output shopping/a	1
$ tierkv del --force --prefix shop && tierkv list shop
exit 0
output revision N

# An empty prefix, as from an unset variable, changes nothing without --force.
$ tierkv put other 2 | revision > good && tierkv put other 3 && tierkv rollback --prefix '' $(<good); echo $?; tierkv get other
exit 0
output revision N
output 2
output 3

# JSON documents.
$ tierkv put app/db '{"port": 5432, "version": 1.10}' && tierkv patch app/db '{"port": 6432}' && tierkv get app/db && echo && tierkv get app/db --pointer /port
exit 0
output revision N
output revision N
output {"port": 6432, "version": 1.10}
output 6432
$ VISUAL='sed -i s/6432/1/' tierkv edit app/db > /dev/null && tierkv get app/db
exit 0
output {"port": 1, "version": 1.10}

# Leases and locks.
$ tierkv lease grant 1h > lease && tierkv put svc/a 1 --lease $(<lease) && tierkv put svc/b 2 --ttl 1h && tierkv put svc/c 3 && lifetimes svc/
exit 0
output revision N
output revision N
output revision N
output svc/a=1 lease
output svc/b=2 ttl
output svc/c=3 permanent
$ tierkv lease renew $(<lease) > /dev/null && tierkv --json lease get $(<lease) | jq -c '[.ttl, .keys[].key]'
exit 0
output [3600,"svc/a"]
$ tierkv lease end $(<lease) > /dev/null && lifetimes svc/
exit 0
output svc/b=2 ttl
output svc/c=3 permanent
$ tierkv lock --ttl 1h jobs/nightly sh -c 'echo ${TIERKV_LOCK_TOKEN:+token}; "$client" -t 60s lock --wait 0 jobs/nightly true; echo $?; exit 7'
exit 7
output token
output 1

# What an export, a rollback and an import do with keys that have a TTL.
$ tierkv put life/a 1 | revision > good && tierkv put life/a 2 --ttl 1h && tierkv put life/b 2 --ttl 1h && tierkv put life/c 2 && \
    tierkv export life/ --format yaml
exit 0
output revision N
output revision N
output revision N
output c: 2
$ for option in '' --include-transient; do tierkv rollback --prefix life/ $(<good) $option > /dev/null && lifetimes life/ | paste -sd , || exit; done
exit 0
output life/a=1 permanent,life/b=2 ttl
output life/a=1 permanent
$ echo 'a: 3' > life.yaml && for option in --keep-ttl --skip --include-transient; do tierkv put life/a 2 --ttl 1h > /dev/null && tierkv put life/b 2 --ttl 1h > /dev/null && \
    tierkv import life.yaml --into life/ --delete $option > /dev/null && lifetimes life/ | paste -sd , || exit; done
exit 0
output life/a=3 ttl,life/b=2 ttl
output life/a=2 ttl,life/b=2 ttl
output life/a=3 permanent
