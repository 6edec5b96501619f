/* tierkv import, diff and export with ordinary files. Each case is a shell script in a common folder. */
#include "lib/cluster.h"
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

static void only_what_differs_is_written(void **state)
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

static void each_format_and_a_directory_round_trip(void **state)
{
    expect("t put r/A 007; t put r/B $' \"a\"\\n#\\\\ é'; t put r/C ''; t put r/D 9007199254740993;"
           "for f in env properties json yaml; do t export r --format $f >r.$f; t diff r.$f --into "
           "r; done",
           0, "");
    expect("printf '\\0\\xff' | t put r/sub/raw -; t export r --format json", 6, "sub/raw");
    expect("t export r --to r; touch r/.hidden; ln -s A r/link; t diff r/ --into r; t import r "
           "--into s",
           0, "5 keys, ");
    expect("t export r/ >r.dump; t diff r.dump --into s", 0, "");
    expect("t export r --to r", 6, "is not empty");
    expect("t put s/../x 1; t export s --to s", 6, "\"../x\" cannot be a file");
    expect("t put r/sub 1; t export r --to s", 6, "\"sub/raw\" cannot be a file");
}

static void types_and_nesting_come_back(void **state)
{
    expect(
        "printf '%s\\n' a: '  b: \"1.10\"' '  d: 1.10' '\"a/c\":' '  k: ~' f: 'g: no' 'h: 0644' "
        ">y.yml;"
        "t import y.yml --into y; t export y --format yaml | diff - y.yml; t import y.yml --into y",
        0, "0 keys\n");
    expect("t render y --to y.json --cache y.cache; grep k.:.null y.json; cat y.json", 0,
           "\"b\": \"1.10\"");
    expect("t render y --to z.yml --cache y.cache -e 127.0.0.1:1 -t 100ms; diff y.yml z.yml", 0,
           "from the cache");
    expect("echo '{\"b\":1.10}' | t import - --into y/a; t export y/a --format json", 0,
           "\"b\": 1.10");
    expect("t diff y.yml --into y", 1, "~ y/a/b\t");
    expect("t import y.yml --into y --dry-run", 0, "~ y/a/b\t");
}

static void dumps_of_other_stores_are_decoded(void **state)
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

static void a_refused_import_writes_nothing(void **state)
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
static void imports_that_race_write_once(void **state)
{
    expect("echo A=1 >q.env; for i in 1 2 3; do for k in 1 2 3 4 5 6; do t import q.env --into "
           "q/$i & done; wait; done;"
           "t export q/ | grep -c '\"version\":1}' | sed s/^/once:/",
           0, "once:3");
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

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_differs_is_written),
        cmocka_unit_test(each_format_and_a_directory_round_trip),
        cmocka_unit_test(types_and_nesting_come_back),
        cmocka_unit_test(dumps_of_other_stores_are_decoded),
        cmocka_unit_test(a_refused_import_writes_nothing),
        cmocka_unit_test(imports_that_race_write_once),
    };
    return cmocka_run_group_tests(tests, start, stop);
}
