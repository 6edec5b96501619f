# "Settings" and "Schemas" in rules.md.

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

# An import checks the whole prefix.
$ printf 'http:\n  host: h\n' > part.yaml && for options in '--delete --dry-run' --delete ''; do tierkv import part.yaml --into web/ $options > /dev/null; echo $?; done; \
    tierkv list web/
exit 0
output 4
output 4
output 0
output web/http/host	h
output web/http/port	8080
output web/password	123456

# Dotted names, and pages in place of a file.
$ tierkv rule set spring/ --suffix .properties --format properties --schema schema.json > /dev/null && \
    for value in http.port=80 http.port=70000 'http.port=${PORT:8080}'; do tierkv put spring/app.properties "$value" > /dev/null; echo "$value $?"; done
exit 0
output http.port=80 0
output http.port=70000 4
output http.port=${PORT:8080} 0
$ tierkv rule set plain/ --format yaml > /dev/null && tierkv put plain/app.yaml '<!DOCTYPE html><html>Bad gateway</html>'
exit 4

# A secret rule covers the candidates of rollouts.
$ tierkv rule set vault/ --secret > /dev/null && tierkv put .rollout/vault/db new && tierkv history .rollout/vault/db | awk '{ print $NF }'
exit 0
output revision N
output (secret)

# A writer of one setting needs no right on the others.
$ users_add web/http/ read write read,write && tierkv user add root --role root --password-stdin <<< 'correct horse battery' && \
    TIERKV_PASSWORD='correct horse battery' tierkv -u root auth enable && touch reset
exit 0
$ allowed put web/http/port 81 && allowed export web/http/ --format yaml
exit 0
output read:4 read,write:0 write:0
output read:0 read,write:0 write:4
