/* A refused rollback with an Idempotency-Key keeps its answer, whether or not the retry finds the
 * version. */
#include "lib/expect.h"

#include <inttypes.h>

/* One id serves all requests, because another path or condition makes a new request. */
#define ONCE(cluster, index, ...)                                                                  \
    NODE(cluster, index, .headers = {"tierkv-forward: true", "Idempotency-Key: once", __VA_ARGS__})

static uint64_t put(struct cluster *cluster, const char *key_and_value)
{
    eventually(NODE(cluster, 0, .follow = true), "PUT /key/%s", 200, "", key_and_value);
    return answered_number("revision");
}

/* With `keep`, for a version with a TTL, this has as many guards as a write can have. */
static void compacted_expect(struct cluster *cluster, size_t node, uint64_t former)
{
    WAIT_UNTIL(ask(ONCE(cluster, node, "If-Match: *", "If-None-Match: \"1\""),
                   "PUT /key/a?keep&locked=free&token=1&from=%" PRIu64, former) != 503);
    assert_string_equal(answered_text("error.code"), "compacted");
    assert_int_equal(answer.status, 410);
}

/* Only node 0 has the version, and is away at first. */
TEST(a_retry_that_finds_the_version_is_not_told_of_a_lost_lock)
{
    struct cluster *cluster =
        cluster_new(3, (const char *[]){"--election-timeout=300ms", "--heartbeat=30ms", NULL});

    cluster_node_flag(cluster, 1, "--history-bytes=0");
    cluster_node_flag(cluster, 2, "--history-bytes=0");
    cluster_restart(cluster);
    const uint64_t former = put(cluster, "a?ttl=1h 1");
    put(cluster, "a 2");
    cluster_expect_agreement(cluster);
    cluster_node_stop(cluster, 2);
    cluster_node_stop(cluster, 0);
    cluster_node_drop_flags(cluster, 2, "--history-bytes");
    cluster_node_run(cluster, 2);
    compacted_expect(cluster, 2, former);

    cluster_node_run(cluster, 0);
    eventually(NODE(cluster, 0), "GET /key/a?level=stale&raw&revision=%" PRIu64, 200, "=1", former);
    compacted_expect(cluster, 0, former);
    cluster_stop(cluster);
}

static void refusals_expect(struct cluster *cluster, uint64_t former)
{
    expect(ONCE(cluster, 0), "PUT /key/gone?keep&from=%" PRIu64, 409, "{'error':{'code':'ended'}}",
           former);
    for (size_t i = 0; i < 4; i++) {
        const char *key = i % 2 == 0 ? "permanent" : "expiring", *keep = i < 2 ? "keep&" : "";
        expect(ONCE(cluster, 0, "If-Match: *"), "PUT /key/%s?%slocked=free&token=1&from=%" PRIu64,
               412, "{'error':{'code':'lock_lost'}}", key, keep, former);
        expect(ONCE(cluster, 0, "If-None-Match: *"),
               "PUT /key/%s?%slocked=free&token=1&from=%" PRIu64, 412,
               "{'error':{'code':'changed'}}", key, keep, former);
    }
}

TEST(a_retry_that_lacks_the_version_gets_the_first_refusal)
{
    struct cluster *cluster = cluster_start(1, NULL);

    put(cluster, "permanent 1");
    put(cluster, "expiring?ttl=1h 1");
    expect(NODE(cluster, 0), "POST /lease {'ttl':'1h','lease':7}", 200, "");
    const uint64_t former = put(cluster, "gone?lease=7 1");
    put(cluster, "permanent 2");
    put(cluster, "expiring 2");
    expect(NODE(cluster, 0), "DELETE /key/gone", 200, "");
    refusals_expect(cluster, former);

    for (const char *const *key = (const char *[]){"permanent", "expiring", "gone", NULL};
         *key != NULL; key++) {
        eventually(NODE(cluster, 0), "DELETE /history/%s", 200, "", *key);
        eventually(NODE(cluster, 0), "GET /key/%s?revision=%" PRIu64, 410, "", *key, former);
    }
    refusals_expect(cluster, former);
    cluster_stop(cluster);
}
