/* The limits of input files, folders and pipes, and how much an import reads. Each case is a shell
 * script in a common folder. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/test.h"

#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#ifdef TESTS_SANITIZED
#define PEAK_KIB_MAX (4 << 20)
#else
#define PEAK_KIB_MAX (100 << 10)
#endif

/* `bytes_read` prints how many bytes a command has read from files. */
static const char prelude[] =
    "exec 2>&1; t() { \"$0\" -t 60s \"$@\"; };"
    "bytes_read() ( \"$@\" >/dev/null; sed -n 's/^rchar: //p' /proc/$BASHPID/io ); eval \"$1\"";

static struct cluster *cluster;

/* The script must end with the status, and have the text in its output. No program that has ended
 * so far may have taken much memory. */
static void expect(const char *script, int status, const char *text)
{
    struct process_result result =
        process_run_list(300000, "/bin/bash", "-ec", prelude, TIERKV_PATH, script, NULL);
    struct rusage usage;
    assert_int_equal(getrusage(RUSAGE_CHILDREN, &usage), 0);
    if (result.status != status || strstr(result.output, text) == NULL ||
        usage.ru_maxrss > PEAK_KIB_MAX) {
        fail_msg("%s: status %d, %ld KiB: %s", script, result.status, usage.ru_maxrss,
                 result.output);
    }
    process_result_free(&result);
}

static int set_up(void **state)
{
    cluster = cluster_start(1, NULL);
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
    setenv("TMPDIR", cluster_folder(cluster), 1);
    assert_int_equal(chdir(cluster_folder(cluster)), 0);
    return 0;
}

static int tear_down(void **state)
{
    cluster_stop(cluster);
    return 0;
}

TEST_GROUP(set_up, tear_down)

TEST(each_endless_input_is_refused_with_its_limit)
{
    expect("t put a </dev/zero", 4, "16 MiB, the limit for a value. Split");
    expect("t txn /dev/zero", 4, "64 MiB, the limit for a transaction");
    expect("t import /dev/zero", 4, "64 MiB, the limit for a file of settings");
    expect("t rule set a/ --format json --schema /dev/zero", 6, "16 MiB, the limit for a schema");
    expect("t --authority /dev/zero get a", 6, "16 MiB, the limit for certificates");
    expect("t --token-file /dev/zero get a", 6, "at most 4 KiB");
    expect("ETCDCTL_CACERT=/dev/zero t import --from-etcd $TIERKV_ENDPOINTS", 6, "16 MiB");
}

TEST(an_endless_pipe_is_read_only_while_it_may_be_a_dump)
{
    expect("(echo {; yes '\"a\":1,') | t import -", 4, "the limit for a file of settings");
    expect("(echo [; yes 1,) | t import -", 4, "the limit for a file of settings");
    expect("(printf '[{\"key\":\"a\",\"flags\":0,\"value\":\"\"},\"'; tr '\\0' x </dev/zero) |"
           "t import -",
           4, "16 MiB, the limit for a value");
}

TEST(a_huge_file_is_refused_by_its_size)
{
    expect("truncate -s 3G huge.json; t import huge.json", 4, "64 MiB");
    expect("truncate -s 3G huge.properties; t diff huge.properties", 4, "64 MiB");
    expect("printf '\\x1f\\x8b\\x08' >huge.gz; truncate -s 3G huge.gz; t import huge.gz", 6,
           "is compressed");
}

TEST(too_many_names_are_refused_before_they_take_memory)
{
    const char *refusal = "more than 1000000 names";
    expect("seq -f 'a%.0f=1' 1000001 >many.env; t import many.env", 6, refusal);
    expect("t import many.env --format properties", 6, refusal);
    expect("seq -f 'a%.0f: 1' 1000001 >many.yaml; t import many.yaml", 6, refusal);
    expect("(echo {; seq -f '\"a%.0f\":{\"b\":1},' 1000001; echo }) | t import -", 6, refusal);
}

TEST(many_tag_directives_are_refused)
{
    expect("(seq -f '%%TAG !a%g! b' 60000; echo '--- {a: 1}') >tags.yaml; t import tags.yaml", 6,
           "more than 1024 bytes");
}

TEST(a_node_refuses_a_configuration_file_beyond_its_limits)
{
    setenv("NODE", TIERKVD_PATH, 1);
    expect("\"$NODE\" --print-config --config /dev/zero", 2, "more than 1 MiB");
    expect("seq -f '%%TAG !a%g! b' 40000 >node.yaml; \"$NODE\" --print-config --config node.yaml",
           2, "more than 1024 bytes");
    expect("head -c 1000000 /dev/zero | tr '\\0' [ >node.yaml;"
           "\"$NODE\" --print-config --config node.yaml",
           2, "more than 32 levels");
    expect("seq -f '- &a%g b' 1001 >node.yaml; \"$NODE\" --print-config --config node.yaml", 2,
           "1000 anchors");
}

TEST(a_folder_is_read_one_file_at_a_time)
{
    expect("mkdir site; truncate -s 1M site/{1..400}; t import site --into site/", 4, "--in-steps");
    expect("t diff site --into site/ | wc -l", 0, "400");
    expect("mkdir part; for i in {1..7}; do yes $i | head -c 1M >part/$i; done;"
           "t import part --into part/ --in-steps; t get part/7 | cmp - part/7;"
           "t diff part --into part/",
           0, "");
}

TEST(rules_do_not_multiply_the_passes_over_a_dump)
{
    expect("dump() { printf '{\"revision\":1,\"prefix\":{\"key\":\"apps/\"},\"keys\":[';"
           "  seq -s, -f '{\"key\":\"apps/%g/a.json\",\"value\":\"{}\"}' 10000 49999; echo ']}'; };"
           "dump >dump.json; echo '{}' >schema; try() { t import dump.json --dry-run; };"
           "set_rule() { t rule set apps/$1/ --format json --schema schema --keys 5; };"
           "set_rule 10000; few=$(bytes_read try);"
           "for i in {20001..20020}; do set_rule $i; done; many=$(bytes_read try);"
           "echo $few $many; test $many -lt $((few * 11 / 10))",
           0, "");
}

/* Other keys lie between those of the file: single ones, and a folder of several pages. */
TEST(top_level_keys_share_their_requests)
{
    expect("requests() { curl -s $TIERKV_ENDPOINTS/metrics |"
           "  awk '/^tierkv_http_requests_total/ {n += $2} END {print n}'; };"
           "seq -f 'top%g=1' 2000 >top.env; seq -f 'top%gx=1' 1 7 2000 >between.env;"
           "t import top.env --into top5/; t import between.env; before=$(requests);"
           "t import top.env; t diff top.env; n=$(($(requests) - before)); echo $n requests;"
           "test $n -gt 0; test $n -lt 200;"
           "t put top999 2; t del top1000; t diff top.env | grep -c '^[-+]' | sed 's/$/ lines/'",
           0, "\n3 lines");
}

/* Without a history, a page cannot be read at the revision of the one before. */
TEST(top_level_keys_need_no_history_beside_a_writer)
{
    const char *flags[] = {"--history-bytes=0", NULL};
    struct cluster *forgetful = cluster_start(1, flags);

    setenv("TIERKV_ENDPOINTS", cluster_endpoints(forgetful), 1);
    expect("for i in $(seq 40); do seq -f \"{\\\"f$i\\\": {\\\"k%g\\\": 1}}\" 20; done |"
           "  jq -s 'reduce .[] as $one ({}; . * $one)' >folders.json; t import folders.json;"
           "curl -s -X PUT -d 1 \"$TIERKV_ENDPOINTS/key/other?ttl=[1000-99999]s\" >/dev/null &"
           "trap 'kill $!' EXIT; until t get other >/dev/null; do kill -0 $!; done;"
           "for i in 1 2 3 4 5; do t diff folders.json; done; echo the same",
           0, "the same");
    cluster_stop(forgetful);
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
}
