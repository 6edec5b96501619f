# "History of a prefix", "Compare two environments" and --context in config-files.md.

$ publish web/ '{banner: sale, greeting: hello}' --by bob | revision > first && publish web/ '{greeting: hi}' --delete --by ann --note 'Drop the banner' | revision > second && \
    tierkv put webshop/a 1 > /dev/null && tierkv history --prefix web/ | sed -E 's/^[0-9]+ +[0-9-]+ [0-9:]+/REVISION TIME/'
exit 0
output REVISION TIME  by ann: Drop the banner  2 keys
output     delete  web/banner
output     put     web/greeting
output REVISION TIME  by bob                   2 keys
output     put     web/banner
output     put     web/greeting
$ for options in '--prefix web' '--prefix web/ --limit 1' "--prefix web/ --before $(<second)"; do tierkv history $options | grep '^ ' | paste -sd ,; done; tierkv history --prefix none/
exit 1
output     put     webshop/a,    delete  web/banner,    put     web/greeting,    put     web/banner,    put     web/greeting
output     delete  web/banner,    put     web/greeting
output     put     web/banner,    put     web/greeting
$ tierkv rollback --prefix web/ $(<first) && tierkv list web/
exit 0
output 2 keys, revision N
output web/banner	sale
output web/greeting	hello

$ publish staging/ '{port: 80, pool: 5, debug: true, version: "1"}' > /dev/null && publish prod/ '{pool: 50, port: 80, zone: b, version: 1}' | revision > both && \
    tierkv put production/a 1 > /dev/null && tierkv diff staging prod
exit 1
output - staging/debug	true
output - staging/pool	5
output + prod/pool	50
output ~ prod/version	only its type or nesting
output + prod/zone	b
$ publish copy/ '{version: 1, zone: b, port: 80, pool: 50}' > /dev/null && tierkv diff prod/ copy/; echo $?; tierkv diff prod/ none/; echo $?
exit 0
output 0
output 2
$ tierkv put prod/port 81 > /dev/null && for revision in '' "--revision $(<both)"; do tierkv diff staging/ prod/ $revision | grep -c port; done
exit 1
output 2
output 0
$ tierkv rule set staging/pool --secret > /dev/null && for option in '' --show-secrets; do tierkv diff staging/ prod/ $option | grep pool; done
exit 1
output - staging/pool	(secret)
output + prod/pool	(secret)
output - staging/pool	5
output + prod/pool	50

$ mkdir texts && seq 20 > texts/long && tierkv import texts --into texts/ > /dev/null && sed -i s/^10$/ten/ texts/long && \
    tierkv diff texts --into texts/ --context 1; tierkv import texts --into texts/ --dry-run --context 0
exit 0
output - texts/long	(20 lines)
output + texts/long	(20 lines)
output     @@ -9 +9 @@
output       9
output     - ten
output     + 10
output       11
output - texts/long	(20 lines)
output + texts/long	(20 lines)
output     @@ -10 +10 @@
output     - 10
output     + ten
