/* Every revision reaches the history and the watchers: across a kill, and if it has changed no key. */
#include "lib/expect.h"
#include "lib/load.h"
#include "lib/process.h"
#include "lib/random.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define VALUE_BYTES 30000

static struct cluster *cluster;

/* The history cannot tell what a transaction has done by its entry alone. */
static long transaction_send(int number)
{
    static char body[VALUE_BYTES + 100];

    snprintf(body, sizeof(body),
             "{\"if\":[{\"key\":\"no\",\"exists\":false}],\"then\":[{\"put\":\"k%d\",\"value\":\"%"
             "0*d\"}]}",
             number, VALUE_BYTES, number);
    return ask(NODE(cluster, 0), "POST /txn\nContent-Type: application/json\n\n%s", body);
}

TEST_WITH(the_history_outlasts_a_kill_while_the_engine_is_full, NULL, cluster_teardown)
{
    static const char *const flags[] = {"--hot-bytes=1MiB", "--dirty-bytes-max=16KiB", NULL};

    cluster = cluster_start(1, flags);
    WAIT_UNTIL(transaction_send(0) == 200);
    for (int round = 0; round < 2; round++) {
        for (int i = 1; i <= 10; i++) {
            assert_int_equal(transaction_send(10 * round + i), 200);
        }
        cluster_kill(cluster);
        cluster_restart(cluster);
        for (int i = 0; i <= 10 * round + 10; i++) {
            expect(NODE(cluster, 0), "GET /history/k%d", 200, "~'oldest':1,", i);
        }
    }
    cluster_stop(cluster);
}

TEST_WITH(a_revision_without_a_key_moves_watches_on, NULL, cluster_teardown)
{
    static const char *const flags[] = {"--http-loops=1", NULL};
    char text[64];

    cluster = cluster_start(1, flags);
    const char *address = cluster_address(cluster, 0);
    WAIT_UNTIL(transaction_send(0) == 200);
    expect(AT(address), "GET /watch?key=k0&wait=100ms", 200, ""); /* The feed runs */
    const uint64_t before = cluster_status_number(cluster, 0, "revision");
    expect(NODE(cluster, 0),
           "PUT /v1/agent/service/register\nContent-Type: application/json\n\n{'Name':'web'}", 200,
           "");
    const uint64_t revision = cluster_status_number(cluster, 0, "revision");
    assert_true(revision > before);

    expect(AT(address), "GET /watch?key=k0&wait=100ms&after=%" PRIu64, 200,
           textf("~{'revision':%" PRIu64 ",'events':[]}", revision), before);
    snprintf(text, sizeof(text), "%" PRIu64, before);
    struct process_result diff =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-e", address, "--timeout=1m", "diff", "k",
                         "--revision", text, NULL);
    assert_int_equal(diff.status, 0);
    process_result_free(&diff);
    cluster_stop(cluster);
}

/* The first watcher of a node may come while an entry is applied. */
TEST_WITH(without_a_history_a_watch_from_now_begins_among_writes, NULL, cluster_teardown)
{
    cluster = cluster_start(1, (const char *const[]){"--history-bytes=0", NULL});
    struct load *load = load_start(&(struct load_options){.endpoints = cluster_endpoints(cluster),
                                                          .n_threads = 8,
                                                          .n_keys = 100,
                                                          .value_bytes = 100,
                                                          .timeout_ms = 60000,
                                                          .seed = random_seed()});
    load_wait(load, 100, 60000);
    const bool was_told = says(NODE(cluster, 0), "GET /watch?prefix=&wait=60s", 200, "~'key'");
    load_free(load);
    assert_true(was_told);
    cluster_stop(cluster);
}

TEST_WITH(without_a_history_a_watch_can_resume_at_its_compact_revision, NULL, cluster_teardown)
{
    cluster = cluster_start(1, (const char *const[]){"--history-bytes=0", NULL});
    expect(NODE(cluster, 0), "PUT /key/a 1", 200, "");
    const uint64_t revision = answered_number("revision");
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    eventually(NODE(cluster, 0), "GET /key/a", 200, "");
    expect(NODE(cluster, 0), "GET /key?prefix=", 200, "");
    const uint64_t next = answered_number("revision") + 1;
    expect(NODE(cluster, 0),
           "POST /v3/watch {'create_request':{'key':'YQ==','start_revision':%" PRIu64 "}}", 200,
           textf("~'compact_revision':'%" PRIu64 "'", next), revision);
    cluster_stop(cluster);
}
