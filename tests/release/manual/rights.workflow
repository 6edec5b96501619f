# The rights that each command needs. app/port has another value before each try.

$ tierkv put app/port 80 | revision > good && tierkv put app/doc {} > /dev/null && tierkv export app/ > app.json && \
    echo 'port: 81' > app.yaml && users_add app/ read write read,write read,write,watch lock && auth_enable && \
    echo 'curl -sf -X PUT $node/key/app/port -d 0 -H "Authorization: Bearer $(<root.token)"' > reset
exit 0
$ allowed get app/port
exit 0
output lock:4 read:0 read,write:0 read,write,watch:0 write:4
$ allowed history app/port
exit 0
output lock:4 read:0 read,write:0 read,write,watch:0 write:4
$ allowed export app/
exit 0
output lock:4 read:0 read,write:0 read,write,watch:0 write:4
$ allowed diff app.json
exit 0
output lock:4 read:1 read,write:1 read,write,watch:1 write:4
$ allowed diff app/ --revision $(<good)
exit 0
output lock:4 read:4 read,write:4 read,write,watch:1 write:4
$ allowed put app/port 1
exit 0
output lock:4 read:4 read,write:0 read,write,watch:0 write:0
$ allowed patch app/doc '{"a":1}'
exit 0
output lock:4 read:4 read,write:0 read,write,watch:0 write:4
$ allowed import app.json
exit 0
output lock:4 read:4 read,write:0 read,write,watch:0 write:0
$ allowed import app.yaml --into app/
exit 0
output lock:4 read:4 read,write:0 read,write,watch:0 write:4
$ allowed import app.yaml --into app/ --dry-run
exit 0
output lock:4 read:0 read,write:0 read,write,watch:0 write:4
$ allowed import app.yaml --into app/ --dry-run --need-write
exit 0
output lock:4 read:4 read,write:0 read,write,watch:0 write:4
$ allowed check app/text app.yaml
exit 0
output lock:4 read:4 read,write:0 read,write,watch:0 write:0
$ allowed rollback app/port $(<good)
exit 0
output lock:4 read:4 read,write:0 read,write,watch:0 write:4
$ allowed rollback --prefix app/ $(<good)
exit 0
output lock:4 read:4 read,write:0 read,write,watch:0 write:4
$ allowed del --prefix app/absent/
exit 0
output lock:4 read:4 read,write:0 read,write,watch:0 write:0
$ allowed render app/ --to app.env
exit 0
output lock:4 read:0 read,write:0 read,write,watch:0 write:4
$ allowed tiers app/
exit 0
output lock:4 read:0 read,write:0 read,write,watch:0 write:4
$ allowed rule list
exit 0
output lock:4 read:0 read,write:0 read,write,watch:0 write:0
$ allowed lock --ttl 1h --wait 0 app/job true
exit 0
output lock:0 read:4 read,write:4 read,write,watch:4 write:4
$ allowed lease grant 1h
exit 0
output lock:0 read:4 read,write:0 read,write,watch:0 write:0
$ allowed erase app/port
exit 0
output lock:4 read:4 read,write:4 read,write,watch:4 write:4
$ allowed backup -
exit 0
output lock:4 read:4 read,write:4 read,write,watch:4 write:4
$ allowed health
exit 0
output lock:4 read:4 read,write:4 read,write,watch:4 write:4

# A rollout needs the same rights on .rollout/PREFIX. The user read,write,watch gets none there.
$ export TIERKV_TOKEN_FILE=root.token; for rights in read read,write; do tierkv role grant ${rights/,/-} $rights --prefix .rollout/app/ || exit; done; \
    rm rights/{lock,write} && host h app/ && echo 'tierkv rollout abort app/; tierkv put app/port 0' > reset && \
    allowed import app.yaml --into app/ --hosts h && echo 'tierkv put app/port 85 --hosts h' >> reset && \
    allowed rollout status app/ && allowed rollout abort app/ && allowed rollout promote app/ --force
exit 0
output read:4 read,write:0 read,write,watch:4
output read:0 read,write:0 read,write,watch:4
output read:4 read,write:0 read,write,watch:4
output read:4 read,write:0 read,write,watch:4
