# render, sync and exec.

$ tierkv put app/db/host db1 && tierkv put app/db/password 'top $ecret' && tierkv put prod/db/host db2
exit 0
output revision N
output revision N
output revision N
$ for format in env json properties yaml; do tierkv render app/ --format $format --to app.$format || exit; done; show app.*
exit 0
output revision N
output revision N
output revision N
output revision N
output app.env (600):
output   DB_HOST=db1
output   DB_PASSWORD='top $ecret'
output app.json (600):
output   {
output     "db": {
output       "host": "db1",
output       "password": "top $ecret"
output     }
output   }
output app.properties (600):
output   db.host=db1
output   db.password=top $ecret
output app.yaml (600):
output   db:
output     host: db1
output     password: "top $ecret"
$ tierkv sync app/ live && test -L live && show live/ && stat -Lc %a live live/db
exit 0
output revision N
output live/db/host (600):
output   db1
output live/db/password (600):
output   top $ecret
output 700
output 700
$ tierkv sync app/ followed --follow > /dev/null & await test -e followed/db/password && tierkv del app/db/password && \
    await test ! -e followed/db/password && show followed/ && stop
exit 0
output revision N
output followed/db/host (600):
output   db1
$ tierkv render app/ --to reloaded.env --reload false
exit 6
output revision N
$ variables app/ prod/
exit 0
output DB_HOST=db2
$ tierkv exec app/ --follow -- sh -c 'echo $DB_HOST >> starts; exec sleep 100' > /dev/null & \
    await grep -q db1 starts && tierkv put app/db/host db3 && await grep -q db3 starts && cat starts && stop
exit 143
output revision N
output db1
output db3

# Whoever writes keys cannot make a host run a file of their choice without --allow. Other settings need nothing.
$ for pair in JAVA_OPTS=-Xms64m JAVA_TOOL_OPTIONS=-Xss1m NODE_OPTIONS=--max-old-space-size=256 env=staging editor=markdown; do \
    tierkv put "plain/${pair%%=*}" -- "${pair#*=}" > /dev/null; done; variables plain/
exit 0
output EDITOR=markdown
output ENV=staging
output JAVA_OPTS=-Xms64m
output JAVA_TOOL_OPTIONS=-Xss1m
output NODE_OPTIONS=--max-old-space-size=256
$ tierkv put unsafe/ld_library_path /nowhere && variables unsafe/; echo $?; variables unsafe/ --allow LD_LIBRARY_PATH
exit 0
output revision N
output 1
output LD_LIBRARY_PATH=/nowhere
$ tierkv put code/BASH_ENV /tmp/theirs && variables code/; echo $?; variables code/ --allow BASH_ENV
exit 0
output revision N
output 1
output BASH_ENV=/tmp/theirs
$ tierkv put java/JAVA_OPTS -- -Xmx512m && variables java/ && tierkv put java/JAVA_OPTS -- -javaagent:theirs.jar && variables java/
exit 1
output revision N
output JAVA_OPTS=-Xmx512m
output revision N

# The case of names.
$ printf '%s\n' http_port=80 "SECRET='pa\$word'" > lower.env && tierkv import lower.env --into lower/ && variables lower/ && variables lower/ --keep-case
exit 0
output 2 keys, revision N
output HTTP_PORT=80
output SECRET=pa$word
output http_port=80
output SECRET=pa$word
output http_port=80

# Only the first prefix needs keys.
$ publish base/ '{port: 80, db: {host: a, pool: 5}, zones: [x, z], version: "1.10"}' && tierkv render base/ none/ --optional none/ --to app.yaml && cat app.yaml && variables base/ none/ --optional none/
exit 0
output 5 keys, revision N
output revision N
output port: 80
output db:
output   host: a
output   pool: 5
output zones: ["x","z"]
output version: "1.10"
output DB_HOST=a
output DB_POOL=5
output PORT=80
output VERSION=1.10
output ZONES=["x","z"]
$ tierkv render none/ base/ --to first.yaml; echo $?; tierkv exec none/ base/ -- true; echo $?; tierkv sync none/ tree; echo $?; \
    tierkv render none/ base/ --to first.yaml --optional none/ && cmp app.yaml first.yaml
exit 0
output 1
output 1
output 1
output revision N

# How an overlay meets maps, lists, types and further documents.
$ n=0; for overlay in '{db: {}}' '{db: none}' '{db: {user: u, host: b}, zones: [w]}' '{port: {http: 1}, extra: {}}'; do \
    publish over$((++n))/ "$overlay" > /dev/null && tierkv render base/ over$n/ --to over.json > /dev/null && jq -c . over.json || exit; done
exit 0
output {"port":80,"db":{"host":"a","pool":5},"zones":["x","z"],"version":"1.10"}
output {"port":80,"db":"none","zones":["x","z"],"version":"1.10"}
output {"port":80,"db":{"host":"b","pool":5,"user":"u"},"zones":["w"],"version":"1.10"}
output {"port":{"http":1},"db":{"host":"a","pool":5},"zones":["x","z"],"version":"1.10","extra":{}}
$ tierkv put typed/version 2 && tierkv put typed/db.host c && tierkv render base/ typed/ --to typed.json && jq .version typed.json && \
    tierkv render base/ typed/ --to typed.properties && cat typed.properties
exit 0
output revision N
output revision N
output revision N
output "2"
output revision N
output port=80
output db.host=c
output db.pool=5
output zones[0]=x
output zones[1]=z
output version=2
$ publish parts/ $'a: 1\n---\nb: 1\nc: 1' && publish parted/ $'a: 2\n---\nb: 2' && tierkv render parts/ parted/ --to parts.yaml && cat parts.yaml
exit 0
output 3 keys, revision N
output 2 keys, revision N
output revision N
output a: 2
output ---
output b: 2
output c: 1
$ publish spring/ $'port: 80\n---\nspring: {config: {activate: {on-profile: test}}}\nport: 81\n---\nspring: {config: {activate: {on-profile: live}}}\nport: 82' > /dev/null && \
    publish live/ $'spring: {config: {activate: {on-profile: live}}}\nport: 83' > /dev/null && tierkv render spring/ live/ --to spring.yaml > /dev/null && cat spring.yaml && \
    tierkv render spring/ live/ --to spring.properties > /dev/null && cat spring.properties
exit 0
output port: 80
output ---
output spring:
output   config:
output     activate:
output       on-profile: test
output port: 81
output ---
output spring:
output   config:
output     activate:
output       on-profile: live
output port: 83
output port=80
output #---
output spring.config.activate.on-profile=test
output port=81
output #---
output spring.config.activate.on-profile=live
output port=83
$ publish objects/ $'{apiVersion: v1, kind: Service, metadata: {name: web}, port: 80}\n---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: web}, pool: 5}' > /dev/null && \
    publish patch/ '{apiVersion: v1, kind: ConfigMap, metadata: {name: web}, pool: 6}' > /dev/null && tierkv render objects/ patch/ --to objects.yaml > /dev/null && cat objects.yaml
exit 0
output apiVersion: v1
output kind: Service
output metadata:
output   name: web
output port: 80
output ---
output apiVersion: v1
output kind: ConfigMap
output metadata:
output   name: web
output pool: 6
$ publish importless/ '{port: 80}' > /dev/null && publish importing/ '{port: 81, spring.config.import: x}' > /dev/null && \
    tierkv render importless/ importing/ --to importing.yaml > /dev/null && cat importing.yaml
exit 0
output port: 81
output spring.config.import: x
$ publish chart/ '{spring: {a: 1}, replicas: 1, labels: null}' > /dev/null && publish values/ '{replicas: 5, labels: {team: shop}}' > /dev/null && \
    tierkv render chart/ values/ --to values.yaml > /dev/null && cat values.yaml
exit 0
output spring:
output   a: 1
output replicas: 5
output labels:
output   team: shop
