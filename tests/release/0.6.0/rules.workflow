# How "Fields" in rules.md tells files from fields. The untidy.workflow of 0.4.0 and of 0.5.0 have further cases.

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
$ printf b > value && for key in fields/db/name files/db/main; do tierkv check $key value > /dev/null; echo "$key $?"; done
exit 0
output fields/db/name 0
output files/db/main 4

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
