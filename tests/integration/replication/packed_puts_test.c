/* Real processes: the leader packs puts with a dictionary that it has trained, and all members give the plain values. */
#include "lib/damage.h"
#include "lib/expect.h"
#include "lib/random.h"
#include "lib/watch_stream.h"
#include "lib/websocket.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NODES          3
#define DOCUMENT_BYTES 1000
#define COMMON_BYTES   800
#define SAMPLES        1200
#define BULK_KEYS      100
#define VERSIONS_MAX   8

static const char *const flags[] = {"--flush-interval=100ms", "--scrub-interval=1s", NULL};

static struct cluster *cluster;
/* The versions of app/db. Each has the document of its position. */
static uint64_t revisions[VERSIONS_MAX];
static size_t n_versions;

/* All documents have the same end, which only a dictionary can shorten. Valid for one more call. */
static const char *document_of(size_t number)
{
    static char documents[2][DOCUMENT_BYTES + 1];
    static size_t turn;
    char *document = documents[turn++ % 2];
    random_text(2 + number, document, DOCUMENT_BYTES - COMMON_BYTES + 1);
    random_text(1, document + DOCUMENT_BYTES - COMMON_BYTES, COMMON_BYTES + 1);
    return document;
}

/* Writes once, even if the leader changes. Returns the revision. */
static uint64_t write_text(size_t node, const char *request, const char *body)
{
    static unsigned n_writes;
    char id[64];
    snprintf(id, sizeof(id), "Idempotency-Key: %u", n_writes++);
    const struct http_request to =
        NODE(cluster, node, .body = body, .headers = {"tierkv-forward: true", id});
    WAIT_UNTIL(ask(to, "%s", request) / 100 == 2);
    return answered_number("revision");
}

/* Whether the leader's log takes less than half of a put that enters through this node. */
static bool put_is_packed(size_t node)
{
    static const char metric[] = "tierkv_raft_proposed_log_bytes_total";
    const char *leader = cluster_address(cluster, cluster_wait_leader(cluster));
    enum { PUTS = 4 };
    const uint64_t before = http_metric(leader, metric);
    for (size_t i = 0; i < PUTS; i++) {
        write_text(node, "PUT /key/probe", document_of(i));
    }
    uint64_t bytes;
    WAIT_UNTIL((bytes = http_metric(leader, metric) - before) >=
               PUTS * (DOCUMENT_BYTES - COMMON_BYTES));
    return bytes < PUTS * DOCUMENT_BYTES / 2;
}

static void begin(void)
{
    static char body[BULK_KEYS * (DOCUMENT_BYTES + 64)];
    cluster = cluster_start(NODES, flags);
    n_versions = 0;
    for (size_t first = 0; first < SAMPLES; first += BULK_KEYS) {
        char *end = body;
        for (size_t i = first; i < first + BULK_KEYS; i++) {
            end += sprintf(end, "%c\"sample/%04zu\":\"%s\"", i == first ? '{' : ',', i,
                           document_of(100 + i));
        }
        strcpy(end, "}");
        write_text(0, "POST /key", body);
    }
    cluster_wait_logged(cluster, cluster_wait_leader(cluster), "dictionary shared", 1);
}

static void version_put(size_t node)
{
    WAIT_UNTIL(put_is_packed(node));
    assert_true(n_versions < VERSIONS_MAX);
    revisions[n_versions] = write_text(node, "PUT /key/app/db", document_of(n_versions));
    n_versions++;
}

static void watch_open(struct watch_stream *stream, size_t node, uint64_t start)
{
    *stream = (struct watch_stream){
        .fd = websocket_client_open(cluster_address(cluster, node), "/v3/watch", "")};
    assert_true(stream->fd >= 0);
    watch_stream_create(stream,
                        (struct watch_wish){.key = "app/db", .start = start, .prev_kv = true});
    assert_non_null(strstr(watch_stream_next(stream), "created"));
}

static void last_event_expect(struct watch_stream *stream)
{
    const char *event =
        textf("app/db=%.8s<%.8s", document_of(n_versions - 1), document_of(n_versions - 2));
    const char *events = watch_stream_next(stream);
    if (strstr(events, event) == NULL) {
        fail_msg("%s instead of %s", events, event);
    }
    close(stream->fd);
}

static void all_nodes_expect(void)
{
    cluster_expect_agreement(cluster);
    for (size_t node = 0; node < NODES; node++) {
        const size_t last = n_versions - 1;
        struct watch_stream stream;
        eventually(NODE(cluster, node), "GET /key?prefix=app/&level=stale", 200,
                   textf("~%s", document_of(last)));
        eventually(NODE(cluster, node), "GET /key/app/db?raw&level=stale", 200,
                   textf("=%s", document_of(last)));
        for (size_t i = 0; i < n_versions; i++) {
            eventually(NODE(cluster, node), "GET /history/app/db?level=stale", 200,
                       textf("~%s", document_of(i)));
            eventually(NODE(cluster, node), "GET /key/app/db?raw&level=stale&revision=%" PRIu64,
                       200, textf("=%s", document_of(i)), revisions[i]);
        }
        watch_open(&stream, node, revisions[last]);
        last_event_expect(&stream);
    }
}

TEST_WITH(packed_puts_outlast_a_failover_a_transfer_and_a_crash_of_all, NULL, cluster_teardown)
{
    struct watch_stream live[NODES];
    begin();
    version_put(0);
    for (size_t node = 0; node < NODES; node++) {
        watch_open(&live[node], node, revisions[0] + 1);
    }
    version_put(1);
    for (size_t node = 0; node < NODES; node++) {
        last_event_expect(&live[node]);
    }
    all_nodes_expect();

    const size_t fallen = cluster_wait_leader(cluster), other = (fallen + 1) % NODES;
    cluster_node_kill(cluster, fallen);
    version_put(other);
    /* This erasure empties the logs, and spares the dictionary. */
    write_text(other, "DELETE /history/probe", NULL);
    for (size_t i = 1; i < NODES; i++) {
        eventually(NODE(cluster, (fallen + i) % NODES), "GET /status", 200,
                   "{'erasures':1,'erasures_pending':0}");
    }
    version_put(other);
    cluster_node_run(cluster, fallen);
    cluster_wait_logged(cluster, fallen, "state received", 1);
    version_put(fallen);
    all_nodes_expect();

    version_put(other);
    cluster_kill(cluster);
    cluster_restart(cluster);
    all_nodes_expect();
    version_put(other);
    all_nodes_expect();
    size_t n_trained = 0;
    for (size_t node = 0; node < NODES; node++) {
        n_trained += cluster_logged(cluster, node, "dictionary shared");
        assert_int_equal(cluster_logged(cluster, node, "dictionary_trained"), 0);
    }
    assert_int_equal(n_trained, 1);
    cluster_stop(cluster);
}

/* Finds the row by its first sample keys, which follow the dictionary. The engine's own list of them is hit too, but that
 * only costs an erasure more work. */
static void row_damage(size_t node)
{
    static const char keys[] = "\013sample/0000\013sample/0001\013sample/0002";
    WAIT_UNTIL(damage_value_count(damage_node_of(cluster, node), DAMAGE_WARM, keys,
                                  sizeof(keys) - 1) >= 2);
    assert_true(damage_value(damage_node_of(cluster, node), DAMAGE_WARM, DAMAGE_FLIP, keys,
                             sizeof(keys) - 1) >= 2);
}

TEST_WITH(a_damaged_dictionary_is_repaired_from_a_member, NULL, cluster_teardown)
{
    begin();
    version_put(0);
    const size_t victim = (cluster_wait_leader(cluster) + 1) % NODES;
    row_damage(victim);
    WAIT_UNTIL(cluster_status_number(cluster, victim, "damage.repaired_values") > 0);
    cluster_node_stop(cluster, victim);
    cluster_node_run(cluster, victim);
    version_put(victim);
    all_nodes_expect();
    assert_int_equal(cluster_logged(cluster, victim, "state received"), 0);

    /* This damage is first met at a start. */
    const size_t sleeper = (victim + 1) % NODES;
    cluster_node_stop(cluster, sleeper);
    row_damage(sleeper);
    version_put(victim);
    cluster_node_run(cluster, sleeper);
    version_put(sleeper);
    all_nodes_expect();
    cluster_stop(cluster);
}
