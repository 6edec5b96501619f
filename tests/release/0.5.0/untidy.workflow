# The other side of 0.4.0/untidy.workflow: what this release does with similar inputs.

# Settings that resemble files.
$ echo '{"required":["web"],"properties":{"web":{"properties":{"page":{"type":"string"},"port":{"type":"integer"}}}}}' > schema.json && \
    for format in yaml properties; do tierkv rule set $format/ --format $format --schema schema.json > /dev/null || exit; done
exit 0
$ puts yaml/web/page '<html>hello</html>' $'a: 1\nb: 2\n' && puts yaml/web/port $'80\n' '{"a":'
exit 0
output 200,200,200 200,200,200
output 422,400,400 422,400,400
$ puts yaml/web/com.example '{time} {text}' $'[\n{"a": 1}\n]' $'-----BEGIN X-----\nYQ==\n' && puts properties/web.other 'pg://db?tls=1' YQ== -Da=1
exit 0
output 200,200,200 200,200,200 200,200,200
output 200,200,200 200,200,200 200,200,200
$ printf 'web:\n  extra.json: |\n    {"a": 1}\n' > web.yaml && tierkv import web.yaml --into yaml/ --delete > /dev/null && \
    tierkv put yaml/web/extra.json '{"a": 2}' && tierkv patch yaml/web/extra.json '{"a": 3}'
exit 0
output revision N
output revision N
$ VISUAL='sed -i s/3/4/' tierkv edit yaml/web/extra.json > /dev/null && tierkv export yaml/ --format json | jq -c .
exit 0
output {"web":{"extra.json":"{\"a\": 4}"}}
broken in 0.5.0

# Settings beside imported ones, and from APIs that drop the hint.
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
broken in 0.6.0

# A forgotten slash in a command that leads its process group, as a typed one does.
$ tierkv put cart/a 1 && tierkv put carts/a 1 && at_terminal exec "$client" -t 60s del --prefix cart && tierkv list cart
exit 0
output revision N
output revision N
output 1
output cart/a	1
output carts/a	1

# The line of a key ends with the description of its value.
$ mkdir lines && printf 'a\r\nb\r\n' > lines/short && seq 200 > lines/long && tierkv import lines --into lines/ --dry-run | awk -F '\t' '/^\+/ { print $1, $NF }'
exit 0
output + lines/long (200 lines)
output + lines/short (2 lines, CRLF)
