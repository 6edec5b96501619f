/* tierkv history --prefix, and diff of two prefixes. Each case is a shell script in a common
 * folder. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/test.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* `t` acts as root, and `as` as another user. `no` demands an exit code. `user` adds a user who may
 * read the given prefixes. `fill` imports so many keys with values of 60 bytes. */
static const char prelude[] =
    "exec 2>&1; t() { \"$0\" -t 60s --token-file root.token \"$@\"; };"
    "as() { \"$0\" -t 60s --token-file \"$1.token\" \"${@:2}\"; };"
    "no() { local code=0; \"${@:2}\" || code=$?; test $code = $1 || exit 99; };"
    "user() { t role add $1; for p in \"${@:2}\"; do t role grant $1 read --prefix $p; done;"
    "t user add $1 --no-password --role $1; t user token $1 >$1.token; };"
    "fill() { seq -f K%05g=$(printf %060d 0) $2 | t import - --format env --into $1 --in-steps; };"
    "eval \"$1\"";

static struct cluster *cluster;

/* Runs a script, and checks its exit code. The output must be the text, or else contain it. */
static void check(const char *script, int status, const char *text, bool is_whole)
{
    struct process_result result =
        process_run_list(120000, "/bin/bash", "-ec", prelude, TIERKV_PATH, script, NULL);
    const bool fits =
        is_whole ? strcmp(result.output, text) == 0 : strstr(result.output, text) != NULL;
    if (result.status != status || !fits) {
        fail_msg("%s: status %d: %s", script, result.status, result.output);
    }
    process_result_free(&result);
}

static void expect(const char *script, int status, const char *text)
{
    check(script, status, text, false);
}

static void expect_only(const char *script, int status, const char *text)
{
    check(script, status, text, true);
}

static void run(const char *script)
{
    expect(script, 0, "");
}

/* ---- history --prefix ---- */

static int set_up(void **state)
{
    cluster = cluster_start(1, NULL);
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
    assert_int_equal(chdir(cluster_folder(cluster)), 0);
    expect("t() { \"$0\" -t 60s \"$@\"; }; echo the-password | t user add root --password-stdin;"
           "t user token root >root.token; t user grant root root",
           0, "rights are checked from now on");
    return 0;
}

static int tear_down(void **state)
{
    cluster_stop(cluster);
    return 0;
}

TEST_GROUP(set_up, tear_down)

TEST(a_history_names_author_note_and_keys)
{
    run("t put h/a 1; t put other 1; t put h/$'\\e\\xff' 1 --note $'two\\nlines';"
        "echo '{\"then\":[{\"put\":\"h/b\",\"value\":\"2\"},{\"delete\":\"h/a\"}]}' |"
        "t txn - --by Zoë --note move");
    expect_only("t history --prefix h/ 2>said | sed -E 's/^[0-9]+ +[0-9-]{10}T[^ ]+/WHEN/'", 0,
                "WHEN  root  127.0.0.1  by Zoë: move  2 keys\n"
                "    delete  h/a\n"
                "    put     h/b\n"
                "WHEN  root  127.0.0.1  two\\nlines    1 key\n"
                "    put     h/\\x1b\\xff\n"
                "WHEN  root  127.0.0.1  -             1 key\n"
                "    put     h/a\n");
    expect("cat said", 0, "the history ends here; it is complete since revision ");
    expect("t history h/ --prefix --json --limit 1", 0,
           "\"by\":\"Zoë\",\"note\":\"move\",\"user\":\"root\",");
}

TEST(a_listed_revision_is_one_for_rollback)
{
    run("t put r/a 1; t put r/a 2; t put r/b 3;"
        "t rollback --prefix r/ $(t history --prefix r/ | awk '/^[0-9]/ { r = $1 } END { print r "
        "}')");
    expect_only("t list --keys r/; t get r/a", 0, "r/a\n1");
}

/* The server ends a page after about 2,000 changes. */
TEST(a_long_history_is_read_in_pages)
{
    run("for i in $(seq 25); do seq -f K%g=$i 120 | t import - --format env --into l/; done");
    expect_only("t history --prefix l/ 2>said >all; grep -c '120 keys$' all; grep -c ' put ' all;"
                "grep -c 'and 20 more' all; grep -c 'ends here' said",
                0, "25\n2500\n25\n1\n");
    expect_only("t history --prefix l/ --limit 23 >parts 2>said;"
                "t history --prefix l/ $(grep -o -- '--before .*' said) >>parts 2>said;"
                "cmp all parts; grep -c 'ends here' said",
                0, "1\n");
    expect_only("t history --prefix l/ --limit 23 --json >json; wc -l <json;"
                "grep -o '\"more\":20' json | wc -l; grep -c '\"next\":' json",
                0, "1\n23\n1\n");
    expect("t history --prefix l/ --limit 1001", 2, "from 1 to 1000");
}

TEST(a_prefix_without_history_is_a_no)
{
    expect("t history --prefix typo/", 1, "no change of a key that begins with \"typo/\"");
    expect("t history --prefix typo/ --json", 1, "{\"revisions\":[],\"oldest\":");
    expect("t history --prefix typo/ --before 2", 0, "the history ends here");
}

TEST(a_history_of_a_key_stays_one)
{
    run("t put k/ marker; t put k/a 1; t put m/a 1");
    expect("t history k/", 0, "  marker\n");
    expect("t history m/", 1, "use history --prefix");
}

TEST(a_history_has_only_readable_keys_and_no_values)
{
    run("t put v/open/a hunter2; t put v/closed/a 1; user viewer v/open/");
    expect_only("as viewer history --prefix v/ 2>said | grep '^ '", 0, "    put     v/open/a\n");
    expect_only("t history --prefix v/ --json | grep -c hunter2", 1, "0\n");
    expect("as viewer history --prefix v/closed/", 4, "read");
}

/* ---- diff of two prefixes ---- */

TEST(keys_are_compared_by_their_names)
{
    run("t put stage/gone 1; t put stage/host a; t put stage/same 1; t put stage/z 1;"
        "t put prod/host b; t put prod/new 2; t put prod/same 1; t put production/x 1");
    static const char differences[] =
        "- stage/gone\t1\n- stage/host\ta\n+ prod/host\tb\n+ prod/new\t2\n- stage/z\t1\n";
    expect_only("t diff stage/ prod/", 1, differences);
    expect_only("t diff stage prod", 1, differences);
    expect("t diff prod stage", 1, "- prod/new\t2\n+ stage/z\t1\n");
    expect_only("t diff prod prod/", 0, "");
}

TEST(lines_and_bytes_are_shown_as_in_other_diffs)
{
    run("seq 9 | t put t1/f; seq 9 | sed s/5/x/ | t put t2/f;"
        "printf 'a\\0\\377' | t put b1/$'\\e'; printf 'a\\0\\376' | t put b2/$'\\e'");
    expect_only("t diff t1 t2 --context 1", 1,
                "- t1/f\t(9 lines)\n+ t2/f\t(9 lines)\n    @@ -4 +4 @@\n"
                "      4\n    - 5\n    + x\n      6\n");
    expect("t diff t1 t2 --json", 1, "+ t2/f\t1\\n2\\n3\\n4\\nx\\n6\\n7\\n8\\n9\\n\n");
    expect_only("t diff b1 b2", 1, "- b1/\\x1b\ta\\x00\\xff\n+ b2/\\x1b\ta\\x00\\xfe\n");
}

TEST(types_and_flags_count_but_the_order_does_not)
{
    run("echo '{z: 1, 8: {k/n: 1}, a: \"1\"}' | t import - --format yaml --into y1;"
        "echo '{a: 1, 8: {k/n: 1}, z: 1}' | t import - --format yaml --into deep/2/y2;"
        "echo '{\"then\":[{\"put\":\"f1/a\",\"value\":\"\",\"flags\":7},"
        "{\"put\":\"f2/a\",\"value\":\"\"}]}' | t txn");
    expect_only("t diff y1 deep/2/y2", 1, "~ deep/2/y2/a\tonly its type or nesting\n");
    expect_only("t diff f1 f2", 1, "~ f2/a\tonly its flags\n");
}

TEST(both_prefixes_are_read_at_one_revision)
{
    run("t put p1/a 1; t put p2/a 1 | tr -dc 0-9 >equal; t put p1/a 2; t put p2/b 3");
    expect_only("t diff p1 p2 --revision $(<equal)", 0, "");
    expect("t diff p1 p2 --revision $(($(<equal) - 1))", 2, "no key below \"p2/\" at revision ");
    expect("t diff p1 p2 --revision 999999", 4, "revision");
}

TEST(a_mistake_is_neither_equal_nor_different)
{
    run("t put e/a 1; touch e.yaml");
    expect_only("t diff e typo", 2, "tierkv: there is no key below \"typo/\"\n");
    expect_only("t diff typo e", 2, "tierkv: there is no key below \"typo/\"\n");
    expect("t diff typo typo", 2, "no key below");
    expect("t diff e.yaml e/", 2, "diff FILE --into PREFIX");
    expect("t diff e e --into e", 2, "not with two prefixes");
    expect("t diff e/", 2, "or a second prefix");
}

TEST(an_inner_prefix_is_no_part_of_the_outer_one)
{
    run("t put n/a 1; t put n/z 1; t put n/eu/a 1; t put n/eu/z 2");
    expect_only("t diff n n/eu 2>said", 1, "- n/z\t1\n+ n/eu/z\t2\n");
    expect_only("t diff n/eu n 2>said", 1, "- n/eu/z\t2\n+ n/z\t1\n");
    expect("cat said", 0, "the keys below \"n/eu/\" do not count as keys of \"n/\"");
}

TEST(a_secret_on_one_side_masks_both)
{
    run("t rule set s2/ --secret; t put s1/pw $'a\\nb'; t put s2/pw $'a\\nhunter2'");
    expect_only("t diff s1 s2", 1, "- s1/pw\t(secret)\n+ s2/pw\t(secret)\n");
    expect_only("t diff s2 s1 --json", 1, "- s2/pw\t(secret)\n+ s1/pw\t(secret)\n");
    expect("t diff s1 s2 --show-secrets", 1, "    + hunter2\n");
}

TEST(a_key_is_masked_if_it_would_be_secret_on_the_other_side)
{
    run("t put m1/open 1; t put m1/new.pw $'a\\nhunter2'; t put prod/m2/other 2;"
        "t rule set 'prod/m2/*.pw' --secret");
    expect_only("t diff m1 prod/m2", 1,
                "- m1/new.pw\t(secret)\n- m1/open\t1\n+ prod/m2/other\t2\n");
    expect_only("t diff prod/m2 m1", 1,
                "+ m1/new.pw\t(secret)\n+ m1/open\t1\n- prod/m2/other\t2\n");
    expect("t diff m1 prod/m2 --show-secrets", 1, "hunter2");
}

/* The secret key is on the second page of its folder. */
TEST(a_changed_secret_is_named_to_who_may_not_read_its_past)
{
    run("fill was1 1100; fill was2 1100; t rule set was2/pw --secret; user past was1/ was2/;"
        "t put was2/pw old | cut -d' ' -f2 >then; t put was2/pw new");
    const char *advice = "the secret key was2/pw has changed since then. Ask an administrator";
    expect("as past diff was1 was2 --revision $(<then)", 4, advice);
    expect("as past diff was2 was1 --revision $(<then)", 4, advice);
    expect_only("t diff was1 was2 --revision $(<then)", 1, "+ was2/pw\t(secret)\n");
}

TEST(unreadable_keys_never_count_as_equal)
{
    run("for e in u1 u2; do t put $e/open/a 1; t put $e/closed/a $e; done; user part u1/ u2/open/;"
        "user half u1/open/ u2/open/");
    expect("as half diff u1 u2", 4, "needs the right read on all keys below \"u1/\"");
    expect("as part diff u1 u2", 4, "needs the right read on all keys below \"u2/\"");
    expect_only("as part diff u1 u2 2>said", 4, "");
    expect_only("as half diff u1/open u2/open", 0, "");
}

/* A page has 1,000 keys. A full pipe stops the diff before its last page, until `cat` reads on. */
TEST(large_prefixes_are_compared_page_by_page)
{
    run("fill g1 2500; fill g2 2501; t put g1/K01500 x; t put g3/a 1; user reader g1/ g3/");
    expect_only("t diff g1 g2 | cut -f1", 0, "- g1/K01500\n+ g2/K01500\n+ g2/K02501\n");
    expect_only("t diff g1 g3 | { read -r; t del g1/K02500 >said; cat; } | grep -c K02500", 0,
                "1\n");
    expect("as reader diff g1 g3 | { read -r; t role grant reader read --prefix g1/K00 --force;"
           "t role revoke reader --prefix g1/; cat >said; }; exit ${PIPESTATUS[0]}",
           4, "needs the right read on all keys below \"g1/\"");
}
