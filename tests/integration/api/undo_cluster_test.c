/* Real processes: POST /undo through a failover, with little memory, and with a history that has
 * dropped old changes. Each test has its own cluster. */
#include "lib/expect.h"
#include "lib/random.h"
#include "lib/test.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define BATCH       2500
#define BATCHES     2 /* More keys than one revision takes */
#define STEPS_MAX   100
#define NOISE_BYTES (64u << 10)
#define REVISION    "%" PRIu64
#define VIA(index)  NODE(cluster, index, .headers = {"tierkv-forward: true"})

static struct cluster *cluster;

/* Sets BATCHES * BATCH keys below t/. Returns the last revision. */
static uint64_t fill(const char *author, const char *value)
{
    static char body[BATCH * 64];

    for (size_t batch = 0; batch < BATCHES; batch++) {
        char *at = body;
        for (size_t i = 0; i < BATCH; i++) {
            at += sprintf(at, "%c\"t/%04zu\":\"%s\"", i == 0 ? '{' : ',', batch * BATCH + i, value);
        }
        expect(VIA(0), "POST /key\ntierkv-by: %s\n\n%s}", 200, "", author, body);
    }
    return answered_number("revision");
}

/* Sends the undo to the node until it has written once. */
static void first_write_run(size_t node, const char *target)
{
    char next[256] = "";

    for (size_t i = 0; i < STEPS_MAX; i++) {
        eventually(VIA(node), "POST %s%s", 200, "", target, next);
        if (answered_json("revision") != NULL || answered_json("next") == NULL) {
            return;
        }
        snprintf(next, sizeof(next), "&next=%s", answered_text("next"));
    }
    fail_msg("the undo does not write");
}

/* Sends the undo to the node until it ends, and returns the number of changed keys. No key may stay.
 * A slow machine takes more steps. */
static uint64_t steps_run(size_t node, const char *target, uint64_t n_unchanged)
{
    char next[256] = "";
    uint64_t n_changed = 0;

    for (size_t i = 0; i < STEPS_MAX; i++) {
        eventually(VIA(node), "POST %s%s", 200, "{'stayed':0}", target, next);
        if (answered_json("checking") == NULL) {
            n_changed += answered_number("changed");
            n_unchanged -= answered_number("unchanged");
        }
        if (answered_json("next") == NULL) {
            assert_int_equal(n_unchanged, 0);
            return n_changed;
        }
        snprintf(next, sizeof(next), "&next=%s", answered_text("next"));
    }
    fail_msg("the undo does not end");
    return 0;
}

TEST_WITH(the_same_request_finishes_an_undo_after_a_failover, NULL, cluster_teardown)
{
    char target[128];
    cluster = cluster_start(3, NULL);
    const size_t leader = cluster_wait_leader(cluster), follower = (leader + 1) % 3;
    snprintf(target, sizeof(target), "/undo?prefix=t/&in_steps&changed_by=job&since=" REVISION,
             fill("customer", "good"));
    fill("job", "bad");
    expect(NODE(cluster, follower), "POST %s", 307, "", target);

    first_write_run(follower, target);
    const uint64_t n_first = answered_number("changed");
    assert_in_range(n_first, 1, BATCHES * BATCH - 1);
    cluster_node_kill(cluster, leader);
    cluster_wait_leader(cluster);
    assert_int_equal(steps_run(follower, target, n_first), BATCHES * BATCH - n_first);

    assert_int_equal(steps_run(follower, target, BATCHES * BATCH), 0);
    expect(VIA(follower), "GET /key?prefix=t/&limit=%d", 200, "~good", BATCHES * BATCH);
    assert_false(answered("~bad"));
    cluster_stop(cluster);
}

#define STEP "POST %s%s\nIdempotency-Key: step %zu"

/* Each step is sent twice, as after a lost response. In between, somebody writes the bad value again. */
TEST_WITH(each_step_writes_once_through_lost_responses_and_a_failover, NULL, cluster_teardown)
{
    char target[128], next[256] = "";
    uint64_t n_changed = 0, n_writes = 0;
    cluster = cluster_start(3, NULL);
    const size_t leader = cluster_wait_leader(cluster), follower = (leader + 1) % 3;
    snprintf(target, sizeof(target), "/undo?prefix=t/&in_steps&to=" REVISION,
             fill("customer", "good"));
    fill("job", "bad");

    for (size_t i = 0; i == 0 || answered_json("next") != NULL; i++) {
        assert_in_range(i, 0, STEPS_MAX);
        eventually(VIA(follower), STEP, 200, "", target, next, i);
        const uint64_t revision = answered_number("revision"), n = answered_number("changed");
        if (revision != 0) {
            expect(VIA(follower), "PUT /key/t/%04" PRIu64 " bad", 200, "", n_changed);
            if (n_writes++ == 0) {
                cluster_node_kill(cluster, leader);
                cluster_wait_leader(cluster);
            }
            eventually(VIA(follower), STEP, 200, "", target, next, i);
            assert_int_equal(answered_number("revision"), revision);
            assert_int_equal(answered_number("changed"), n);
            assert_int_equal(answered_number("stayed") + answered_number("unchanged"), 0);
            n_changed += n;
        }
        if (answered_json("next") != NULL) {
            snprintf(next, sizeof(next), "&next=%s", answered_text("next"));
        }
    }
    assert_int_equal(n_changed, BATCHES * BATCH);
    assert_in_range(n_writes, 2, STEPS_MAX);
    expect(VIA(follower), "GET /key?prefix=t/&limit=%d", 200, "", BATCHES * BATCH);
    for (size_t i = 0; i < BATCHES * BATCH; i++) {
        n_writes -= strcmp(answered_text(textf("keys.%zu.value", i)), "bad") == 0;
    }
    assert_int_equal(n_writes, 0);
    cluster_stop(cluster);
}

TEST_WITH(a_document_that_is_too_large_for_the_node_can_be_forced, NULL, cluster_teardown)
{
    char target[128];
    cluster = cluster_start(1, (const char *const[]){"--buffers-bytes-max=12MiB", NULL});
    const uint64_t good = fill("customer", "1");
    fill("job", "2");
    expect(VIA(0),
           "PUT /rules/t {'prefix':'','format':'json','schema':{'properties':"
           "{'t':{'additionalProperties':{'type':'integer'}}}}}",
           200, "");

    expect(VIA(0), "POST /undo?prefix=t/&in_steps&dry_run&to=" REVISION, 200, "~memory-bytes",
           good);
    assert_int_equal(answered_number("changed"), 0);
    snprintf(target, sizeof(target), "/undo?prefix=t/&in_steps&force&to=" REVISION, good);
    first_write_run(0, target);
    expect(VIA(0), "GET /key/t/0000?raw", 200, "=1");
    cluster_stop(cluster);
}

static bool has_dropped(uint64_t revision)
{
    expect(VIA(0), "GET /history/noise/64?limit=1", 200, "");
    return answered_number("oldest") > revision + 1;
}

/* Writes more than the history holds, and waits until it has dropped the changes after `revision`. */
static void push_out(uint64_t revision)
{
    static char value[NOISE_BYTES];

    for (uint64_t seed = 1; seed <= 64; seed++) {
        random_text(seed, value, sizeof(value));
        expect(NODE(cluster, 0, .body = value), "PUT /key/noise/" REVISION, 200, "", seed);
    }
    WAIT_UNTIL(has_dropped(revision));
}

static void put_by(const char *author, const char *key, const char *value)
{
    expect(VIA(0), "PUT /key/%s\ntierkv-by: %s\n\n%s", 200, "", key, author, value);
}

/* The history keeps only the last ten versions of each of these keys. */
TEST_WITH(a_key_whose_chosen_changes_are_gone_stays_and_is_named, NULL, cluster_teardown)
{
    static const char *const flags[] = {"--history-bytes=2MiB", "--flush-interval=50ms", NULL};
    cluster = cluster_start(1, flags);
    expect(VIA(0), "POST /key {'m/again':'good','m/once':'good','m/quiet':'good'}", 200, "");
    const uint64_t good = answered_number("revision");
    expect(VIA(0), "POST /key\ntierkv-by: job\n\n{'m/again':'bad','m/once':'bad','m/quiet':'bad'}",
           200, "");
    for (int i = 0; i < 12; i++) {
        put_by("mirror", "m/again", "bad");
        put_by("mirror", "m/once", "bad");
    }
    put_by("job", "m/again", "worse");
    put_by("job", "m/new", "bad");
    push_out(answered_number("revision"));

    eventually(VIA(0), "POST /undo?prefix=m/&dry_run&revert=" REVISION, 200,
               "{'keys':[{'reason':'unknown'},{'reason':'unknown'},{'action':'put'}]}", good + 1);
    expect(VIA(0), "POST /undo?prefix=m/&changed_by=job&since=" REVISION, 200,
           "{'puts':1,'deletes':1,'keys':[{'key':'m/again','reason':'unknown'},{'key':'m/once'}]}",
           good);
    expect(VIA(0), "GET /key?prefix=m/", 200,
           "{'keys':[{'value':'worse'},{'value':'bad'},{'value':'good'}]}");
    cluster_stop(cluster);
}

TEST_WITH(cold_values_come_back_after_their_own_writes_have_left_the_history, NULL,
          cluster_teardown)
{
    static const char *const flags[] = {"--history-bytes=2MiB", "--hot-bytes=1MiB",
                                        "--warm-bytes=1MiB", "--flush-interval=50ms", NULL};
    static char value[NOISE_BYTES];
    cluster = cluster_start(1, flags);
    random_text(0, value, sizeof(value));
    expect(NODE(cluster, 0, .body = value), "PUT /key/m/changed?flags=7", 200, "");
    expect(VIA(0), "PUT /key/m/same 0", 200, "");
    const uint64_t good = answered_number("revision");
    push_out(good);
    eventually(VIA(0), "GET /key?prefix=m/changed&details", 200, "{'keys':[{'tier':'cold'}]}");

    static const char *const undos[] = {"revert", "prefix=m/&to"};
    for (size_t i = 0; i < 2; i++) {
        expect(VIA(0), "POST /key {'m/changed':'x','m/new':'x'}", 200, "");
        const uint64_t revision = i == 0 ? answered_number("revision") : good;
        expect(VIA(0), "POST /undo?%s=" REVISION, 200, "{'changed':2}", undos[i], revision);
        expect(VIA(0), "GET /key?prefix=m/", 200, "{'keys':[{'flags':7},{'key':'m/same'}]}");
        assert_string_equal(answered_text("keys.0.value"), value);
    }
    cluster_stop(cluster);
}
