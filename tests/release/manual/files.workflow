# What the import and the export of configuration files keep.

$ mkdir -p config/sub && printf 'one\n' > config/a && printf two > config/sub/b && touch config/.hidden && ln -s a config/link && \
    tierkv import config --into files/ --delete --skip && tierkv export files/ --to copy && show copy
exit 0
output 2 keys, revision N
output copy/a (600):
output   one
output copy/sub/b (600):
output   two
$ tierkv export files/ --to copy
exit 6
$ printf '[db]\nport = 1\n' > app.toml && tierkv import app.toml --into whole/ && tierkv list whole/
exit 0
output 1 key, revision N
output whole/app.toml	[db]\nport = 1\n
$ echo '{"db":{"hosts":["a","b"],"port":5432},"debug":false}' > app.json && tierkv import app.json --into json/ && tierkv list json/ && \
    tierkv export json/ --format json
exit 0
output 3 keys, revision N
output json/db/hosts	["a","b"]
output json/db/port	5432
output json/debug	false
output {
output   "db": {
output     "hosts": ["a","b"],
output     "port": 5432
output   },
output   "debug": false
output }

# Values stay as typed. Nothing is expanded or executed.
$ printf '%s\n' "API_SECRET='x7\$kq9'" 'PRICE="5\$USD"' "RUN='\$(id)'" ZIP=007 > secrets.env && tierkv import secrets.env --into env/ && tierkv list env/
exit 0
output 4 keys, revision N
output env/API_SECRET	x7$kq9
output env/PRICE	5$USD
output env/RUN	$(id)
output env/ZIP	007
$ tierkv render env/ --to out.env && env -i sh -c '. ./out.env; printf "%s\n" "$API_SECRET" "$PRICE" "$RUN" "$ZIP"'
exit 0
output revision N
output x7$kq9
output 5$USD
output $(id)
output 007

# Order, types, nesting and further documents come back.
$ printf 'zone: b\nhttp:\n  port: 80\n  host: h\non: push\nmodes: [no, 0644]\nversion: "1.10"\n' > web.yaml && tierkv import web.yaml --into web/ && \
    tierkv export web/ --format yaml && tierkv diff web.yaml --into web/
exit 0
output 6 keys, revision N
output zone: b
output http:
output   port: 80
output   host: h
output on: push
output modes: [no, 0644]
output version: "1.10"
$ tierkv render web/ --to web.json
exit 1
$ tierkv put web/modes '["no","0644"]' > /dev/null && tierkv put web/version 1.20 && tierkv put web/added 1 && tierkv render web/ --to web.json && show web.json
exit 0
output revision N
output revision N
output revision N
output web.json (600):
output   {
output     "zone": "b",
output     "http": {
output       "port": 80,
output       "host": "h"
output     },
output     "on": "push",
output     "modes": ["no","0644"],
output     "version": "1.20",
output     "added": 1
output   }
$ printf 'a: 1\nb: 2\n' > order.yaml && tierkv import order.yaml --into order/ && printf 'b: 2\na: 1\n' > order.yaml && tierkv diff order.yaml --into order/ | cut -c 1
exit 1
output 2 keys, revision N
output ~
$ tierkv import order.yaml --into order/ && tierkv export order/ --format yaml
exit 0
output 1 key, revision N
output b: 2
output a: 1
$ printf 'port: 1\n---\nport: 2\n' > two.yaml && tierkv import two.yaml --into two/ && tierkv list two/ && tierkv export two/ --format yaml
exit 0
output 2 keys, revision N
output two/---2/port	2
output two/port	1
output port: 1
output ---
output port: 2

# In an env file ${NAME} is a reference, and so is $NAME if the file defines it.
$ printf 'HOST=db\nURL=pg://${HOST}/shop\nALIAS=$HOST\nPORT=${DB_PORT:-5432}\n' > refer.env && tierkv import refer.env --into refer/ && \
    tierkv render refer/ --to refer.out --format env && env -i sh -c '. ./refer.out; echo "$URL $ALIAS $PORT"' && variables refer/
exit 0
output 4 keys, revision N
output revision N
output pg://db/shop db 5432
output ALIAS=db
output HOST=db
output PORT=5432
output URL=pg://db/shop

# An import keeps the flags of an application.
$ curl -sf -o /dev/null -X PUT "$node/key/flagged/a?flags=42" -d 1 && echo 'a: 2' > a.yaml && tierkv import a.yaml --into flagged/ && \
    curl -sf "$node/key?prefix=flagged/" | jq -c '.keys[] | [.value, .flags]'
exit 0
output 1 key, revision N
output ["2",42]

# Names with slashes, empty containers that get keys, quotes, comments that look like a separator, and hidden files.
$ printf '%s\n' 'app.url[/a/b]=x' 'app/path=y' | tierkv import - --format properties --into slashes/ > /dev/null && \
    tierkv export slashes/ --format properties && tierkv export slashes/ --format json | jq -c .
exit 0
output app.url[/a/b]=x
output app/path=y
output {"app.url[/a/b]":"x","app/path":"y"}
$ publish holes/ '{a: {}, b: [], c: null}' > /dev/null && for name in a b c; do tierkv put holes/$name/below 1 > /dev/null; done && tierkv export holes/ --format json | jq -c .
exit 0
output {"a":{"below":1},"b":{"below":1},"c":{"below":1}}
$ printf '%s\n' 'URL=https://a.example/b?c=d' 'WORDS="two words"' 'BOTH="a&b"' 'HASH="a#b"' 'LIST=a,b:c' | tierkv import - --format env --into quoted/ > /dev/null && \
    tierkv export quoted/ --format env
exit 0
output URL=https://a.example/b?c=d
output WORDS='two words'
output BOTH='a&b'
output HASH='a#b'
output LIST=a,b:c
$ printf '%s\n' a=1 '#---' b=2 | tierkv import - --format properties --into comment/ > /dev/null && tierkv list comment/ && \
    printf '%s\n' a=1 '#---' spring.config.activate.on-profile=live a=2 | tierkv import - --format properties --into documents/ > /dev/null && tierkv list documents/
exit 0
output comment/a	1
output comment/b	2
output documents/---2/a	2
output documents/---2/spring.config.activate.on-profile	live
output documents/a	1
$ mkdir tree && echo 1 | tee tree/{seen,.hidden} > /dev/null && tierkv put tree/.hidden 0 > /dev/null && tierkv put tree/old 0 > /dev/null && \
    tierkv import tree --into tree/ --delete --skip > /dev/null && tierkv diff tree --into tree/ --skip && tierkv list tree/
exit 0
output tree/.hidden	0
output tree/seen	1\n

# Of a value with several lines, only the changed ones are printed, with three around them.
$ mkdir lines && seq 9 > lines/short && seq 101 > lines/long && tierkv import lines --into lines/ > /dev/null && \
    sed -i 's/^5$/five/' lines/* && tierkv diff lines --into lines/
exit 1
output - lines/long	(101 lines)
output + lines/long	(101 lines)
output     @@ -2 +2 @@
output       2
output       3
output       4
output     - five
output     + 5
output       6
output       7
output       8
output - lines/short	(9 lines)
output + lines/short	(9 lines)
output     @@ -2 +2 @@
output       2
output       3
output       4
output     - five
output     + 5
output       6
output       7
output       8

# The history of a prefix, and the differences between two.
$ todays_tierkv && publish site/ '{banner: sale, greeting: hello}' --by bob > /dev/null && publish site/ '{greeting: hi}' --delete --by ann --note 'Drop the banner' > /dev/null && \
    tierkv history --prefix site/ | sed -E 's/^[0-9]+ +[0-9-]+T[^ ]+/REVISION TIME/'
exit 0
output REVISION TIME  by ann: Drop the banner  2 keys
output     delete  site/banner
output     put     site/greeting
output REVISION TIME  by bob                   2 keys
output     put     site/banner
output     put     site/greeting
$ publish staging/ '{port: 80, pool: 5, debug: true, version: "1"}' > /dev/null && publish prod/ '{pool: 50, port: 80, zone: b, version: 1}' > /dev/null && \
    tierkv put production/a 1 > /dev/null && tierkv diff staging prod
exit 1
output - staging/debug	true
output - staging/pool	5
output + prod/pool	50
output ~ prod/version	only its type or nesting
output + prod/zone	b
