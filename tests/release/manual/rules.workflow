# Formats, quotas and secrets, and the erasure of a secret.

$ (tierkv rule set shop/ --suffix .json --format json && tierkv rule set shop/ --bytes 1GiB --keys 3 && \
    tierkv rule set shop/secrets/ --secret) > /dev/null && tierkv --json rule list | jq -c '[.. | .name? // empty]'
exit 0
output ["shop/","shop/*.json","shop/secrets/"]
$ mkdir config && echo '{"port": 1,}' > config/app.json && tierkv check shop/app.json config/app.json
exit 4
$ tierkv import config --into shop/; echo $?; tierkv list shop/
exit 0
output 4
$ echo '{"port": 1}' > config/app.json && tierkv check shop/app.json config/app.json && tierkv import config --into shop/
exit 0
output ok
output 1 key, revision N
$ echo '{"required":["host"]}' > schema.json && tierkv rule set shop/ --suffix .json --schema schema.json > /dev/null
exit 1
$ tierkv rule set shop/ --suffix .json --schema schema.json --force > /dev/null && tierkv put shop/app.json {}
exit 4
$ tierkv put shop/secrets/db old | revision > good && tierkv put shop/secrets/db new && tierkv put shop/third 3 && tierkv put shop/fourth 4
exit 4
output revision N
output revision N
$ tierkv history shop/secrets/db | awk '{ print $NF }' && tierkv history shop/secrets/db --show-secrets | awk '{ print $NF }'
exit 0
output (secret)
output (secret)
output new
output old
$ tierkv erase shop/secrets/db --wait > /dev/null && tierkv rule remove shop/secrets/ && \
    tierkv history shop/secrets/db | awk '{ print $NF }' && tierkv rollback shop/secrets/db $(<good)
exit 4
output new

# A schema guards the settings of a split file. A placeholder is judged by its default.
$ echo '{"type":"integer","maximum":65535}' > port.json && \
    echo '{"required":["http"],"properties":{"http":{"required":["port"],"properties":{"port":{"$ref":"port.json"}}},"password":{"type":"string"}}}' > schema.json && \
    tierkv rule set web/ --suffix .yaml --format yaml --schema schema.json > /dev/null && \
    printf 'http:\n  port: 80\n' > web.yaml && tierkv import web.yaml --into web/
exit 0
output 1 key, revision N
$ for value in 70000 eighty '${PORT:eighty}' '${PORT:8080}' 8080; do tierkv put web/http/port "$value" > /dev/null; echo "$value $?"; done
exit 0
output 70000 4
output eighty 4
output ${PORT:eighty} 4
output ${PORT:8080} 0
output 8080 0
$ curl -s -X PUT $node/key/web/http/port -d 70000 | jq -c '.error | {code, key, rule, pointer}'
exit 0
output {"code":"rule_violated","key":"web/http/port","rule":"web/*.yaml","pointer":"/http/port"}
$ tierkv put web/password 123456 && tierkv export web/ --format yaml
exit 0
output revision N
output http:
output   port: 8080
output password: "123456"

# A secret rule covers the candidates of rollouts.
$ tierkv rule set vault/ --secret > /dev/null && tierkv put .rollout/vault/db new && tierkv history .rollout/vault/db | awk '{ print $NF }'
exit 0
output revision N
output (secret)

# A file with a byte-order mark that is older than its rule can be patched and rolled back. A new one is refused.
$ mkdir win && printf '\xef\xbb\xbf{"a": 1}\r\n' | tee win/{a,b}.json > /dev/null && tierkv import win --into win/ | revision > good && tierkv export win/ > dump && \
    tierkv rule set win/ --format json --force > /dev/null && tierkv diff win --into win/ && tierkv import win --into win/
exit 0
output 0 keys
$ tierkv patch win/a.json '{"a": 2}' && curl -sfo /dev/null -X PUT "$node/key/win/a.json?from=$(<good)" && tierkv get win/a.json | jq .a
exit 0
output revision N
output 1
$ VISUAL='sed -i s/1/2/' tierkv edit win/b.json > /dev/null && for command in "rollback --prefix win/ $(<good)" "rollback win/a.json $(<good)" 'import dump'; do \
    tierkv put win/a.json {} > /dev/null && tierkv $command && tierkv diff win --into win/ || exit; done; tierkv rollback --prefix win/ $(<good)
exit 0
output 2 keys, revision N
output revision N
output 2 keys, revision N
output 0 keys
$ tierkv put win/new.json < win/a.json
exit 4
