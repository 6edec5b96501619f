# config-files.md.

# "Environments" and "Dotted properties".
$ printf 'server:\n  port: 80\n  name: "1.10"\nhosts: [a, {name: b}]\nlabels:\n  kubernetes.io/name: web\n' > defaults.yaml && \
    printf 'zone: b\nserver:\n  port: 443\n' > prod.yaml && tierkv import defaults.yaml --into defaults/ && tierkv import prod.yaml --into prod/ && \
    tierkv render defaults/ prod/ --to app.yaml && tierkv render defaults/ prod/ --to app.properties --dotted && show app.*
exit 0
output 4 keys, revision N
output 2 keys, revision N
output revision N
output revision N
output app.properties (600):
output   server.port=443
output   server.name=1.10
output   hosts[0]=a
output   hosts[1].name=b
output   labels.kubernetes.io/name=web
output   zone=b
output app.yaml (600):
output   server:
output     port: 443
output     name: "1.10"
output   hosts: ["a",{"name":"b"}]
output   labels:
output     "kubernetes.io/name": web
output   zone: b
$ tierkv export prod/ --format properties --dotted && tierkv export prod/ --format properties
exit 0
output zone=b
output server.port=443
output zone=b
output server/port=443

# "Review a change". untidy.workflow has the lines of the keys.
$ mkdir config && printf 'host: db\nport: 5432\ntls: true\n' > config/app.yaml && tierkv import config --into shop/ && \
    sed -i s/5432/6432/ config/app.yaml && tierkv import config --into shop/ --dry-run | grep '^ '
exit 0
output 1 key, revision N
output     @@ -1 +1 @@
output       host: db
output     - port: 5432
output     + port: 6432
output       tls: true
$ tierkv --json diff config --into shop/
exit 1
output - shop/app.yaml	host: db\nport: 6432\ntls: true\n
output + shop/app.yaml	host: db\nport: 5432\ntls: true\n

# "Author and note".
$ tierkv import config --into shop/ --by ann --note 'a1b2c3 Use the pool' && tierkv del shop/app.yaml --by bob --note unused && \
    tierkv --json history shop/app.yaml | jq -c '.versions[] | [.by, .note]' && tierkv history shop/app.yaml | grep -o 'by bob: unused'
exit 0
output 1 key, revision N
output revision N
output ["bob","unused"]
output ["ann","a1b2c3 Use the pool"]
output [null,null]
output by bob: unused

# "Round trips". Hosts of this release read the format hints, so the flags must stay.
$ for release in '' 0.3 0.4; do tierkv import defaults.yaml --into hints$release/ ${release:+--for-release $release} > /dev/null && \
    curl -sf "$node/key?prefix=hints$release/" | jq -c '[.keys[].flags]' && newest_tierkv import defaults.yaml --into hints$release/ || exit; done
exit 0
output [7538286079770624,92683314266116,92683314003969,7538251720032256]
output 0 keys
output [null,92681099280388,92681099280385,null]
output 0 keys
output [7538286079770624,7538303259639824,7538268899901441,7538251720032256]
output 0 keys
$ printf 'http_port=80\nSECRET=pa$word\n' > lower.env && tierkv import lower.env --into lower/ && variables lower/ && variables lower/ --keep-case
exit 0
output 2 keys, revision N
output HTTP_PORT=80
output SECRET=pa$word
output http_port=80
output SECRET=pa$word
output http_port=80
$ echo '<!DOCTYPE html><html>Bad gateway</html>' > page.properties && tierkv import page.properties --into page/
exit 6

# "Keys with a lease, lock or TTL".
$ tierkv put life/a 1 | revision > good && tierkv put life/a 2 --ttl 1h && tierkv put life/b 2 --ttl 1h && tierkv put life/c 2 && \
    tierkv export life/ --format yaml && tierkv export life/ --format yaml --only-permanent
exit 0
output revision N
output revision N
output revision N
output a: 2
output b: 2
output c: 2
output c: 2
$ for option in --keep-ttl '' --include-transient; do tierkv rollback --prefix life/ $(<good) $option > /dev/null && lifetimes life/ | paste -sd , || exit; done
exit 0
output life/a=1 ttl,life/b=2 ttl
output life/a=1 permanent,life/b=2 ttl
output life/a=1 permanent
$ echo 'a: 3' > life.yaml && for option in --keep-ttl '' --include-transient; do tierkv put life/a 2 --ttl 1h > /dev/null && tierkv put life/b 2 --ttl 1h > /dev/null && \
    tierkv import life.yaml --into life/ --delete $option > /dev/null && lifetimes life/ | paste -sd , || exit; done
exit 0
output life/a=3 ttl,life/b=2 ttl
output life/a=3 permanent,life/b=2 ttl
output life/a=3 permanent

# "Delivery".
$ tierkv put java/JAVA_OPTS -- -Xmx512m && variables java/ && tierkv put java/JAVA_OPTS -- -javaagent:theirs.jar && variables java/
exit 1
output revision N
output JAVA_OPTS=-Xmx512m
output revision N
$ tierkv render prod/ --to hup.yaml --follow --end-on-hup --instance web1 > /dev/null & await reports web1 prod/ '.applied > 0' && kill -HUP $! && wait $!
exit 0

# A script deletes neighbouring folders without a question.
$ for option in '' --force; do tierkv put cart/a 1 > /dev/null && tierkv put carts/a 1 > /dev/null && tierkv del --prefix cart $option && tierkv list cart || exit; done
exit 0
output revision N
output revision N

# The rights of a dry run.
$ users_add shop/ read write read,write && tierkv user add root --role root --password-stdin <<< 'correct horse battery' && \
    TIERKV_PASSWORD='correct horse battery' tierkv -u root auth enable && touch reset
exit 0
$ allowed import config --into shop/ --dry-run && allowed import config --into shop/ --dry-run --need-write
exit 0
output read:0 read,write:0 write:4
output read:4 read,write:0 write:4
