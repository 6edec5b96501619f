# What the manual allows, but its examples avoid. Each input here meets a feature of a later release.

# Folders that are named like a section of the schema.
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
$ tierkv patch json/tls/app '{"port":null}'; echo $?; mkdir -p broken/tls && echo '{"port":' > broken/tls/new.json && \
    tierkv check json/tls/new.json broken/tls/new.json; echo $?; tierkv import broken --into json/
exit 4
output 4
output 4
$ tierkv put late/tls/app.json '{' | revision > bad && tierkv rule set late/ --format json --schema schema.json > /dev/null; echo $?; \
    tierkv put late/tls/app.json '{"port":1}' && tierkv rule set late/ --format json --schema schema.json > /dev/null && tierkv rollback --prefix late/ $(<bad)
exit 4
output 1
output revision N
broken in 0.5.0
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

# A file from Windows that is older than its rule.
$ mkdir win && printf '\xef\xbb\xbf{"a": 1}\r\n' | tee win/{a,b}.json > /dev/null && tierkv import win --into win/ | revision > good && tierkv export win/ > dump && \
    tierkv rule set win/ --format json --force > /dev/null && tierkv diff win --into win/ && tierkv import win --into win/
exit 0
output 0 keys
broken in 0.5.0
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
broken in 0.4.0
broken in 0.5.0
$ tierkv put win/new.json < win/a.json
exit 0
output revision N
instead 0.5.0 promises that no put stores a byte-order mark under a format. An import drops it.
exit 4

# A script has inherited a terminal.
$ tierkv put pr1/a 1 && tierkv put pr2/a 1 | revision > good && for command in 'del --prefix pr' "rollback --prefix pr $(<good)" 'erase --prefix pr'; do \
    at_terminal "$client" -t 60s $command; done
exit 0
output revision N
output 0
output 0
output 0
broken in 0.5.0
$ tierkv put pr/a 1 && at_terminal timeout 60 "$client" -t 60s del --prefix pr && tierkv list pr
exit 0
output revision N
output 0
broken in 0.5.0
$ tierkv put pr/a 1 && tierkv put pr1/a 1 && at_terminal "$client" -t 60s del --prefix pr && tierkv list pr
exit 0
output revision N
output revision N
output 0
broken in 0.5.0

# Values of several lines.
$ mkdir lines && printf 'a:\t1\nb: 1\n' | tee lines/{changed,gone} > /dev/null && tierkv import lines --into lines/ | revision > good && \
    mv lines/gone lines/new && sed -i s/1/2/ lines/changed && tierkv import lines --into lines/ --delete --dry-run | grep '^[-+]' | cut -f 1,2
exit 0
output - lines/changed	a:\t1\nb: 1\n
output + lines/changed	a:\t2\nb: 2\n
output - lines/gone	a:\t1\nb: 1\n
output + lines/new	a:\t1\nb: 1\n
broken in 0.5.0
$ tierkv import lines --into lines/ && { tierkv diff lines/c --revision $(<good); tierkv rollback lines/changed $(<good) --dry-run; } | grep '^+' | cut -f 2
exit 0
output 2 keys, revision N
output a:\t2\nb: 2\n
output a:\t1\nb: 1\n
broken in 0.5.0

# Names that differ only in case. A variable keeps its value, or a warning names it.
$ echo HOST=web > upper.env && printf 'host=db\nzone=b\n' > lower.env && tierkv import upper.env --into upper/ && tierkv import lower.env --into lower/ && \
    ZONE=a tierkv exec upper/ lower/ -- env 2>&1 | grep -oP '^HOST(?==web)|^ZONE(?==a)|warning: \K(HOST|ZONE)' | sort && \
    { tierkv render lower/ --to lower.out --format env && tierkv exec lower/ upper/ -- printenv HOST; } 2>&1
exit 0
output 1 key, revision N
output 2 keys, revision N
output HOST
output ZONE
output revision N
output web
broken in 0.5.0
