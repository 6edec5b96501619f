# How a schema tells whole files from single fields, in all three APIs.

$ echo '{"type":"object","required":["port"],"properties":{"port":{"type":"integer"},"motd":{"type":"string"},"db":{"properties":{"pool":{"type":"integer"}}}}}' > schema.json && \
    for rule in fields/ files/ single/ fresh/ 'ends/*.yaml'; do tierkv rule set "$rule" --format yaml --schema schema.json > /dev/null || exit; done
exit 0

# The import of a file writes fields. That of a folder writes files, unless each file holds one field.
$ publish fields/ '{port: 80, db: {pool: 5, name: a}}' && mkdir -p files/db && echo 'port: 80' | tee files/{web,db/main} > /dev/null && tierkv import files --into files/
exit 0
output 3 keys, revision N
output 2 keys, revision N
$ echo 'Not Found' > files/db/new && tierkv import files --into files/
exit 4
$ mkdir -p single/db && printf 80 > single/port && printf 5 > single/db/pool && tierkv import single --into single/ && tierkv export single/ --format yaml && \
    printf many > single/db/pool && tierkv import single --into single/
exit 4
output 2 keys, revision N
output db:
output   pool: 5
output port: 80

# The schema decides for a new key whose path it declares, or does not know at all.
$ puts fresh/motd $'two: [\nlines' '' && puts fresh/port eighty 80 && puts fresh/web hello 'port: 80'
exit 0
output 200,200,200 200,200,200
output 422,400,400 200,200,200
output 422,400,400 200,200,200

# A key keeps its kind, and a new one takes that of its neighbours.
$ puts fields/db/name 'a: [' b && puts files/db/main b 'port: 81' && puts fields/db/user b && puts files/db/replica b 'port: 81'
exit 0
output 200,200,200 200,200,200
output 422,400,400 200,200,200
output 200,200,200
output 422,400,400 200,200,200

# A suffix or a header leaves no doubt.
$ puts ends/db/a.yaml b 'port: 80' && puts ends/db/pool many 5 && puts ends/README 'a: ['
exit 0
output 422,400,400 200,200,200
output 422,400,400 200,200,200
output 200,200,200
$ for value in b 'port: 80'; do curl -so /dev/null -w '%{http_code}\n' -X PUT $node/key/fields/db/whole -H 'tierkv-values: files' -d "$value"; done
exit 0
output 422
output 200

# A file in a folder that the schema does not know must fit as if it lay in the prefix.
$ for port in eighty 80; do publish fresh/test/ "port: $port"; echo $?; done
exit 0
output 4
output 1 key, revision N
output 0

# Files in folders that are named like a section of the schema.
$ echo '{"type":"object","required":["port"],"properties":{"port":{"type":"integer"},"tls":{"properties":{"on":{}}},"db":{"additionalProperties":false}}}' > schema.json && \
    for format in json yaml properties env; do tierkv rule set $format/ --format $format --schema schema.json > /dev/null || exit; done
exit 0
$ puts json/tls/app.json '{"port":1}' '{"port":1' 'Bad Gateway' '' && puts json/tls/app '{"port":1}' '{"port":"a"}' '<html>502</html>'
exit 0
output 200,200,200 422,400,400 422,400,400 422,400,400
output 200,200,200 422,400,400 422,400,400
$ puts yaml/tls/app 'port: 1' 'port: [' && puts properties/tls.properties port=1 host=a && puts env/tls/app port=1 port=a
exit 0
output 200,200,200 422,400,400
output 200,200,200 422,400,400
output 200,200,200 422,400,400
$ tierkv rule set mixed/ --suffix .json --format json --schema schema.json > /dev/null && mkdir -p mixed/{db,port} && echo '{"port":1}' > mixed/app.json && \
    printf 'select 1;' > mixed/db/up.sql && echo 3 > mixed/db/VERSION && touch mixed/db/__init__.py && printf '\x89PNG' > mixed/port/logo && tierkv import mixed --into mixed/
exit 0
output 5 keys, revision N
$ puts yaml/tls/app por '' $'Not Found\n' && puts yaml/tls/new por && puts yaml/tls/deep/new por && puts yaml/port 'port: 1' && \
    puts mixed/db/VERSION 4 && puts mixed/db/NEW 4 && VISUAL='truncate -s3' TMPDIR=. tierkv edit yaml/tls/app > /dev/null
exit 4
output 422,400,400 422,400,400 422,400,400
output 422,400,400
output 422,400,400
output 200,200,200
output 200,200,200
output 200,200,200
$ puts yaml/tls/on 'port: 1' 'port: [' 'Not Found' && puts yaml/port 80
exit 0
output 200,200,200 422,400,400 422,400,400
output 422,400,400

# Fields that resemble files.
$ echo '{"required":["web"],"properties":{"web":{"properties":{"page":{"type":"string"},"port":{"type":"integer"}}}}}' > web.json && \
    tierkv rule set site/ --format yaml --schema web.json > /dev/null && \
    puts site/web/page '<html>hello</html>' $'a: 1\nb: 2\n' && puts site/web/port $'80\n' '{"a":' && \
    puts site/web/com.example '{time} {text}' $'[\n{"a": 1}\n]' $'-----BEGIN X-----\nYQ==\n'
exit 0
output 200,200,200 200,200,200
output 422,400,400 422,400,400
output 200,200,200 200,200,200 200,200,200

# Fields beside imported ones, and from APIs that drop the hint.
$ echo '{"type":"object","required":["n"],"properties":{"n":{"type":"integer"},"db":{"type":"object","additionalProperties":false},"env":{"additionalProperties":{"type":"string"}}}}' > map.json && \
    echo '{n: 1, env: {OLD: a}}' > map.yaml && for rule in map/ 'end/*.yaml'; do \
    tierkv rule set "$rule" --format yaml --schema map.json && tierkv import map.yaml --into ${rule%/*}/ || exit; done > /dev/null
exit 0
$ puts map/env/OLD 'Note: hi' '' && puts map/env/NEW 'Note: hi' $'a\nb\n' && puts end/db $'a\n' && puts end/db/prot $'1\n' $'a\nb' && \
    tierkv rule remove map/ > /dev/null && tierkv rule set map/ --format yaml --schema map.json > /dev/null
exit 0
output 200,200,200 200,200,200
output 200,200,200 200,200,200
output 422,400,400
output 422,400,400 422,400,400
$ tierkv rule set first/ --format yaml --schema map.json > /dev/null && puts first/env/A $'a\nb\n' && puts first/env/B '' && \
    mkdir entries && printf 'c\nd\n' | tee entries/{OLD,MORE} > /dev/null && tierkv import entries --into map/env/
exit 0
output 200,200,200
output 200,200,200
output 2 keys, revision N
