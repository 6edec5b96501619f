/* tierkv import, diff and export with ordinary files, and rollback. Each case is a shell script in a common folder. */
#include "lib/cluster.h"
#include "lib/http.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include <stdlib.h>
#include <string.h>

static struct cluster *cluster;
static char folder[TEMP_FOLDER_PATH_BYTES];

/* The script must end with the status, and have the text in its output or its errors. `t` runs tierkv. */
static void expect(const char *script, int status, const char *text)
{
    struct process_result result =
        process_run_list(300000, "/bin/bash", "-ec",
                         "exec 2>&1; t() { \"$0\" -t 60s \"$@\"; }; cd \"$1\"; eval \"$2\"",
                         TIERKV_PATH, folder, script, NULL);
    if (result.status != status || strstr(result.output, text) == NULL) {
        fail_msg("%s: status %d: %s", script, result.status, result.output);
    }
    process_result_free(&result);
}

static int start(void **state)
{
    cluster = cluster_start(
        1, (const char *const[]){"--max-value-bytes=4KiB", "--max-body-bytes=1MiB", NULL});
    temp_folder_make(folder);
    return setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
}

static int stop(void **state)
{
    cluster_stop(cluster);
    temp_folder_remove(folder);
    return 0;
}

TEST_GROUP(start, stop)

TEST(only_what_differs_is_written)
{
    expect(
        "printf 'db:\\n  v: 1.10\\n  tls: no\\n' >a.yml; t put apple 1; t import a.yml --into app",
        0, "2 keys, revision");
    expect("t list app/", 0, "app/db/tls\tno\napp/db/v\t1.10\n");
    expect("t diff a.yml --into app; t import a.yml --into app", 0, "0 keys\n");
    expect("t put app/db/v 2; t put app/x 3; t import a.yml --into app --delete --dry-run", 0,
           "- app/db/v\t2\n+ app/db/v\t1.10\n- app/x\t3\n");
    expect("t diff a.yml --into app", 1, "- app/db/v\t1.10\n+ app/db/v\t2\n+ app/x\t3\n");
    expect("t import a.yml --into app; t get app/x", 0, "1 key, ");
    expect("t import a.yml --into app --delete; t get apple; t diff a.yml --into app", 0,
           "1 key, ");
}

TEST(each_format_and_a_directory_round_trip)
{
    expect("t put r/A 007; t put r/B $' \"a\"\\n#\\\\ é'; t put r/C ''; t put r/D 9007199254740993;"
           "for f in env properties json yaml; do t export r --format $f >r.$f; t diff r.$f --into "
           "r; done",
           0, "");
    expect("printf '\\0\\xff' | t put r/sub/raw -; t export r --format json", 6, "sub/raw");
    expect("t export r --to r; t diff r/ --into r; t import r --into s", 0, "5 keys, ");
    expect("t export r/ >r.dump; t diff r.dump --into s", 0, "");
    expect("t export r --to r", 6, "is not empty");
    expect("echo '{\"error\":{\"code\":\"busy\",\"message\":\"\"}}' >e.json; t import e.json "
           "--into s --delete",
           6, "looks like an error");
    expect("t put s/../x 1; t export s --to s", 6, "\"../x\" cannot be a file");
    expect("t put r/sub 1; t export r --to s", 6, "\"sub/raw\" cannot be a file");
}

TEST(types_and_nesting_come_back)
{
    expect(
        "printf '%s\\n' a: '  b: \"1.10\"' '  d: 1.10' '\"a/c\":' '  k: ~' f: 'g: no' 'h: 0644' "
        ">y.yml;"
        "t import y.yml --into y; t export y --format yaml | diff - y.yml; t import y.yml --into y",
        0, "0 keys\n");
    expect("t render y --to x.yml --cache y.cache; t export y/a --format json", 0,
           "\"b\": \"1.10\"");
    expect("grep -v '^[gh]' y.yml | t import - --format yaml --into yj; t export yj --format json",
           0, "\"k\": null");
    expect("t render y --to z.yml --cache y.cache -e 127.0.0.1:1 -t 100ms; diff y.yml z.yml", 0,
           "from the cache");
    expect("echo '{\"b\":1.10}' | t import - --into y/a; t export y/a --format json", 0,
           "\"b\": 1.10");
    expect("t diff y.yml --into y", 1, "~ y/a/b\t");
    expect("t import y.yml --into y --dry-run", 0, "~ y/a/b\t");
}

TEST(dumps_of_other_stores_are_decoded)
{
    expect("echo '[{\"key\":\"c/a\",\"flags\":7,\"value\":\"ZGIx\"}]' | t import -; t export c/", 0,
           "\"value\":\"db1\"");
    expect("echo a: no | t import - --format yaml --into c; t export c/", 0, "\"flags\":7");
    expect("echo '{\"header\":{\"revision\":2},\"kvs\":[{\"key\":\"ZQ==\",\"value\":\"ZGIx\"}]}' "
           ">etcd; t import etcd; t diff etcd; t get e",
           0, "db1");
    expect("sed s/ZQ==/L2YvYQ==/ etcd >f; t put /f/b 1; t import f --into /f --delete;"
           "test \"$(t list /f --keys)\" = /f/a; t import f --into g; t get g/f/a",
           0, "db1");
    expect("t put g2 1; t export g | t import - --into h", 6, "such as \"g2\"");
    expect("sed s/value/version/ etcd | t import -", 6, "--keys-only");
    expect("printf '%16s\\xed\\xda\\x0c\\xed' '' | t import -", 6, "--from-etcd");
    expect("echo '[a]' >x.toml; t import x.toml --into c; t get c/x.toml", 0, "[a]\n");
}

TEST(a_refused_import_writes_nothing)
{
    expect("t put n/kept 1; printf 'A=1\\nA=2\\n' >n.env; t import n.env --into n", 6,
           "n.env: line 2: ");
    expect("mkdir n; t import n --into n --delete", 6, "--allow-empty");
    expect("touch n/a; t import n --into '' --delete", 2, "--force");
    expect("yes a | tr -d '\\n' | head -c 5000 >n/big; t import n --into n", 4, "n/big");
    expect("truncate -s 2M n/big; t import n --into n --dry-run >/dev/null", 4,
           "n/big has 2097152");
    expect("t import n --into n --in-steps", 4, "n/big");
    expect("mkdir o; truncate -s 4000 o/{1..100}; t import o --into o", 0, "100 keys, ");
    expect("seq -f K%g=1 4097 >n.env; t import n.env --into n", 4, "--in-steps");
    expect("test \"$(t list n/ --keys)\" = n/kept; t import n.env --into n --in-steps", 0,
           "4097 keys, ");
    expect("seq -f %04000g 300 | sed 's/^0*\\(.*\\)/K\\1=&/' >m.env; t import m.env --into m", 4,
           "--in-steps");
    expect("t import m.env --into m --in-steps", 0, "300 keys, ");
}

/* Both may find the key absent. Then one must fail, instead of writing a second version. */
TEST(imports_that_race_write_once)
{
    expect("echo A=1 >q.env; for i in 1 2 3; do for k in 1 2 3 4 5 6; do t import q.env --into "
           "q/$i & done; wait; done;"
           "t export q/ | grep -c '\"version\":1,' | sed s/^/once:/",
           0, "once:3");
}

/* ---- Keys with a lease, a lock or a TTL ---- */

static void post(const char *method, const char *path, const char *body)
{
    assert_int_equal(
        http_status((struct http_request){
            .method = method, .address = cluster_address(cluster, 0), .path = path, .body = body}),
        200);
}

TEST(a_rollback_neither_revives_nor_ends_transient_keys)
{
    expect("t lease grant 1h >old; t lease grant 1h >new; t put b/dead 1 --lease $(<old);"
           "t put b/week 1 --ttl 7d; t put b/timed 1 --ttl 7d;"
           "t put b/over 1 --ttl 1h; t put b/limit good | cut -d' ' -f2 >good;"
           "t lease end $(<old); t put b/live 2 --lease $(<new); t del b/week;"
           "t put b/timed 2 --ttl 7d; t put b/over 2 --ttl 1ms | cut -d' ' -f2 >over;"
           "t put b/limit bad; t put b/young 2 --ttl 1h; while t get b/over; do :; done",
           0, "");
    post("POST", "/lock/b/lock", "{\"ttl\":\"1h\"}");
    expect("t rollback --prefix b/ $(<over); t get b/over", 1, "left out: b/over had a TTL");
    expect("t rollback b/over $(<over)", 1, "--force");
    expect("t rollback --prefix b/ $(<good) --json", 0, "\"left_out\":4}");
    expect("t list b/ --keys | xargs; t get b/limit; t get b/timed", 0,
           "b/limit b/live b/lock b/over b/timed b/week b/young\ngood1");
    expect("t export b/ | grep expires_ms | cut -d'\"' -f4 | xargs", 0,
           "b/over b/timed b/week b/young\n");
    expect("t lock --wait 0 b/lock true", 1, "");

    expect("t rollback b/dead $(<good) || t get b/dead", 1, "had a lease");
    expect("t rollback b/dead $(<good) --force; t put b/dead 2 --lease $(<new);"
           "t rollback b/dead $(<good); t export b/dead | grep 'value.:.1.*lease'",
           0, "b/dead");
    expect("t del b/week; t rollback b/week $(<good); t export b/week", 0, "expires_ms");
}

TEST(an_import_neither_revives_nor_ends_transient_keys)
{
    expect("t lease grant 1h >lease; t put i/a 1; t put i/timed 1; t put i/taken 1;"
           "t put i/dead 1 --lease $(<lease); t export i/ >i.dump; t del i/dead;"
           "t put i/taken 2 --lease $(<lease); t put i/live 2 --lease $(<lease);"
           "t put i/young 2 --ttl 1h; t put i/extra 2",
           0, "");
    post("POST", "/lock/i/lock", "{\"ttl\":\"1h\"}");
    expect("t del i/a; t import i.dump || t import i.dump --delete", 4, "i/taken has a lease");
    expect("t get i/a", 1, "");
    expect("for options in '' --delete; do t put i/timed 2 --ttl 1h; t import i.dump $options "
           "--keep-ttl --skip;"
           "t export i/timed | grep 'value.:.1.*expires_ms'; t export i/taken | grep "
           "'value.:.2.*lease'; done",
           0, "left out: i/dead had a lease");
    expect("t list i/ --keys | xargs", 0, "i/a i/live i/lock i/taken i/timed i/young\n");
    expect("echo a=1 | t import - --format env --into i --delete --dry-run", 0, "left out 5 keys");
    expect(
        "echo "
        "'{\"header\":{\"revision\":2},\"kvs\":[{\"key\":\"bA==\",\"value\":\"\",\"lease\":-7}]}'"
        "| t import -; t get l",
        1, "l had a lease");
    expect("echo '[{\"Key\":\"l\",\"Flags\":0,\"Value\":null,\"Session\":\"5f\"}]' | t import -; t "
           "get l",
           1, "l had a lock");
}

TEST(a_permanent_key_gets_no_earlier_ttl)
{
    expect(
        "t put p/k trial --ttl 1h | cut -d' ' -f2 >trial; t export p/ >p.dump;"
        "for line in \"rollback --prefix p/ $(<trial)\" 'import p.dump' 'import p.dump --delete';"
        "do t put p/k forever; t $line; test $(t get p/k) = trial;"
        "t export p/ | grep expires_ms && exit 9; done; t del p/k; t import p.dump --dry-run",
        0, "+ p/k\ttrial\n~ p/k\texpires in ");
    expect("t import p.dump; t export p/", 0, "expires_ms");
}

/* `end` prints when the key ends, or nothing. */
#define END "end() { t export $1 | grep -o 'expires_ms.:[0-9]*' | cut -d: -f2; };"

TEST(a_restored_key_ends_no_earlier_than_its_source)
{
    expect(
        END
        "t put u/week 1 --ttl 7d; t put u/short 1 --ttl 1h; t put u/k 1 | cut -d' ' -f2 >good;"
        "t export u/ >u.dump; long=$(( ($(date +%s) + 86400) * 1000 ));"
        "for line in \"rollback --prefix u/ $(<good)\" 'import u.dump' 'import u.dump --delete'"
        " \"rollback u/k $(<good); t rollback u/week $(<good); t rollback u/short $(<good)\"; do "
        "t put u/k 2 --ttl 2h; t put u/week 2 --ttl 2h; t put u/short 2 --ttl 2d; eval t $line;"
        "test \"$(t get u/k)$(t get u/week)$(t get u/short)$(end u/k)\" = 111;"
        "test $(end u/week) -gt $long; test $(end u/short) -gt $long; done",
        0, "u/k becomes permanent");
    expect("echo k: 1 >u.yml; t put u/k 1 --ttl 2h; t import u.yml --into u", 4, "u/k has a TTL");
    expect(END "t put u/k 2 --ttl 2h; t import u.yml --into u --skip; test $(t get u/k) = 2;"
               "t import u.yml --into u --keep-ttl; test $(t get u/k) = 1; test -n \"$(end u/k)\";"
               "t import u.yml --into u --include-transient; test -z \"$(end u/k)\"",
           0, "u/k keeps a TTL");
    expect(END "t put u/k 1 --ttl 2h; t rollback -f --prefix u/k $(<good) --dry-run; test -n "
               "\"$(end u/k)\";"
               "t rollback -f --prefix u/k $(<good); test -z \"$(end u/k)\"",
           0, "~ u/k\tloses its TTL\n");
    expect(END
           "t put same/k 1; t export same/ >same.dump; t put same/k 1 --ttl 2h; t diff same.dump;"
           "t import same.dump --delete; test -z \"$(end same/k)\"",
           0, "same/k becomes permanent");
}

TEST(transient_keys_are_included_on_demand)
{
    expect(
        "t lease grant 1h >lease; t put v/taken 1; t put v/dead 1 --lease $(<lease) | cut -d' ' "
        "-f2 >good;"
        "t export v/ >v.dump; for line in \"rollback --prefix v/ $(<good)\" 'import v.dump "
        "--delete';"
        "do t del v/dead; t put v/taken 2 --lease $(<lease); t put v/young 2 --ttl 1h;"
        "t $line --include-transient; test \"$(t list v/ | xargs)\" = 'v/dead 1 v/taken 1';"
        "t export v/ | grep lease && exit 9; done; t import v.dump --include-transient --keep-ttl",
        2, "contradict");
}

/* ---- Mistakes ---- */

TEST(dumps_and_settings_are_told_apart)
{
    expect("t put d/a 1; t export d/ >d.dump; for format in json yaml properties; do "
           "t import d.dump --format $format --into d --delete; done; t list d/ | xargs",
           0, "\nd/a 1\n");
    expect("echo '{\"keys\":[{\"key\":\"k\",\"value\":\"v\"}]}' >bare.json;"
           "t import bare.json --into d --delete",
           6, "may be settings");
    expect("t import bare.json --into d; t import bare.json --into d --format json; t list d/ "
           "--keys | xargs",
           0, "d/a d/k d/keys\n");
    expect("sed 's/^{/{\"d-port\":80,/' bare.json | t import -; t get d-port", 0, "\n80");
    expect("echo '{\"header\":{\"revision\":3}}' | t import - --into d; t get d/header/revision", 0,
           "\n3");
    expect("t list d/ --delimiter / --json | t import - --delete", 6, "only a part");
}

TEST(a_dry_run_changes_nothing_or_is_refused)
{
    expect("t put dry/a 1 | cut -d' ' -f2 >first; t put dry/a 2; t export >before;"
           "printf 'A=%02000d' 0 >dry.env; t --dry-run import dry.env --into dry --delete;"
           "t --dry-run rollback dry/a $(<first); t rollback --prefix dry/ $(<first) --dry-run;"
           "for line in 'del dry/a' 'put dry/a 3' 'rule remove dry/' 'lease end 1'; do "
           "for all in \"--dry-run $line\" \"$line --dry-run\" \"--dry-run -- $line\"; do "
           "t $all && exit 9 || test $? = 2; done; done; t export | diff - before",
           0, "del takes no --dry-run");
    expect("t --if-revision 1 del dry/a", 2, "del takes no --if-revision");
}

TEST(a_list_of_the_api_deletes_no_key_that_it_may_have)
{
    expect("t put nl/a 1; t put nl/b 1; t export nl/ | sed 's/\"prefix\":{[^}]*},//' >list.json;"
           "t import list.json --into nl/ --delete; t list nl/ --keys | xargs",
           0, "0 keys\nnl/a nl/b\n");
    expect("t export nl/a | t import - --into nl/ --dry-run | wc -l", 0, "0\n");
    expect("grep -v nl/a list.json >page.json; t import page.json --into nl/ --delete", 6,
           "lacks the earlier key nl/a");
    expect("t put nl/c 1; t import list.json --into nl/ --delete; t import page.json --into nl/ "
           "--delete --force; t list nl/ --keys | xargs",
           0, "\nnl/b\n");
}

TEST(no_write_ignores_an_option)
{
    expect("t put o/a 1 | cut -d' ' -f2 >first; t put o/a 2; t export >before; echo A=1 >o.env;"
           "for line in '--delimiter / del --prefix o/' '--limit 1 del --prefix o/' "
           "'del --prefix o/ --limit 1' '--revision 3 del o/a' '--ttl 5s import o.env' "
           "'--prefix import o.env' \"--ttl 5s rollback o/a $(<first)\" "
           "'--revision 3 render o/ --to o.json' \"rollback --prefix '' $(<first)\"; do "
           "eval t $line && exit 9 || test $? = 2; done; t export | diff - before",
           0, "del takes no --revision");
    expect("t --ttl 1h put o/b 1; t --into o/ import o.env; t --stale get o/A;"
           "t --prefix history o/; t -f --prefix del o/",
           0, "");
}

TEST(settings_are_exported_without_transient_keys)
{
    post("POST", "/lock/x/held", "{\"ttl\":\"1h\"}");
    expect(
        "t put x/port 80; t put x/timed 1 --ttl 1h; t put x/leased 1 --lease $(t lease grant 1h);"
        "t export x --to x; t export x --format properties >x.out; t sync x x.all;"
        "test \"$(ls x) $(<x.out) $(ls x.all/ | wc -l)\" = 'port port=80 4'",
        0, "left out: x/held has a lock");
}

TEST(an_export_of_no_settings_is_refused)
{
    expect("t export typo --to typo || test ! -e typo; t export typo --format json", 1,
           "--allow-empty");
    expect("t export typo --format json --allow-empty", 0, "{}");
}

TEST(a_folder_is_imported_whole_or_not_at_all)
{
    expect("mkdir -p site/.git; touch site/{index,.gitignore,.git/HEAD}; t import site --into site",
           0, "1 key, ");
    expect("echo deny >site/.htaccess; echo 1 >tls; ln -s ../tls site/tls; touch site/new;"
           "t import site --into site || t get site/new",
           1, "site/.htaccess is a dot file");
    expect("t diff site --into site", 6, "site/tls is a link");
    expect("t import site --into site --include-hidden", 6, "only --include-links follows");
    expect("t import site --into linked --include-links --skip; t list linked/ --keys | xargs", 0,
           "\nlinked/index linked/new linked/tls\n");
    expect(
        "t import site --into site --include-hidden --include-links; t list site/ --keys | xargs",
        0, "\nsite/.htaccess site/index site/new site/tls\n");
    expect("t import site --into site --skip --delete; t export site --to site.out;"
           "diff -r -x '.git*' site site.out",
           0, "left out: site/tls is a link");
    expect("ln -s nothing site/broken; t import site --into site --include-links", 6,
           "site/broken is a link to nothing");
    expect("t put site/.git/config 1; t export site --to site.git", 6, "git's own files");
}

TEST(a_mounted_volume_gives_a_key_for_each_file)
{
    expect("mkdir -p pod/app/..2027_01_09_10_00_00.123/deep/er; cd pod/app; ln -s ..2027* ..data;"
           "echo 1 >..data/deep/er/file; echo hunter2 >..data/password; ln -s ..data/* .; cd ../..;"
           "t put pod/app/..data/password copy; t import pod --into pod --delete;"
           "t diff pod/app --into pod/app --include-hidden --include-links;"
           "t list pod/ --keys | xargs",
           0, "\npod/app/deep/er/file pod/app/password\n");
    expect("t rule set new/password --secret; t import pod/app --into new --dry-run >printed;"
           "grep new/password printed; ! grep hunter2 printed",
           0, "new/password");
    expect("mkdir lookalike; ln -s ../pod/app/..data lookalike; ln -s ..data/password lookalike;"
           "t import lookalike --into pod",
           6, "lookalike/password is a link");
}

TEST(files_of_operating_systems_are_left_out)
{
    expect("mkdir -p desk/__MACOSX; touch desk/{a,.DS_Store,._a,Thumbs.db,__MACOSX/b};"
           "t import desk --into desk; t import desk --into desk --include-hidden;"
           "test $(t list desk/ --keys) = desk/a",
           0, "left out: desk/Thumbs.db");
}

TEST(utf_16_is_named_and_its_advice_works)
{
    expect("printf 'A=1\\r\\n' | iconv -t UTF-16 >wide.env; t import wide.env --into wide", 6,
           "iconv -f UTF-16 -t UTF-8");
    expect("iconv -f UTF-16 -t UTF-8 wide.env >narrow.env; t import narrow.env --into wide", 0,
           "1 key, ");
}

TEST(fields_that_stay_move_into_no_other_document)
{
    expect("profile() { printf -- '---\\nspring.config.activate.on-profile: %s\\n%s\\n' \"$@\"; };"
           "{ echo 'a: 1'; profile dev 'debug: true'; profile prod 'pool: 5'; } >both.yml;"
           "{ echo 'a: 1'; profile dev 'debug: false'; } >dev.yml;"
           "{ echo 'a: 1'; profile prod 'pool: 6'; } >prod.yml;"
           "t import both.yml --into sp; t import dev.yml --into sp; t import prod.yml --into sp",
           4, "document 2 is another profile");
    expect("t import prod.yml --into sp --delete; t diff prod.yml --into sp;"
           "t import both.yml --into sp",
           4, "--delete");
    expect(
        "printf 'kind: %s\\n%s: 1\\n---\\n' Service port Job image >k.yml; t import k.yml --into k;"
        "echo 'port: 2' | t import - --format yaml --into k; sed 1,3d k.yml >job.yml;"
        "t import job.yml --into k",
        4, "document 1 is another");
    expect("printf '%s: 1\\n---\\n' a b c >abc.yml; t import abc.yml --into abc;"
           "sed 3,4d abc.yml | t import - --format yaml --into abc",
           4, "it has 2 documents, and 3 are stored");
}

TEST(a_file_takes_no_option_of_a_move)
{
    expect("echo A=1 >move.env; for o in source-gone no-raise allow-open keys-only "
           "replace-transient; do "
           "t import move.env --into move --$o && exit 9; test $? = 2; done; test -z \"$(t list "
           "move/)\"",
           0, "import takes --replace-transient only with --from-etcd or --from-consul");
    expect("t export --source-gone", 2, "--to-etcd");
}
