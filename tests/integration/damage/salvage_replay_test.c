/* Beside damage in its index, a node without other members meets a write a second time: from its log after a crash, or
 * from a client that retries. */
#include "integration/damage/salvage_fixture.h"

static void crash_with_damage(struct cluster *cluster)
{
    cluster_node_kill(cluster, 0);
    harm(cluster, value_of(100), VALUE_BYTES, 0, DAMAGE_ZERO);
    cluster_node_run(cluster, 0);
}

/* Writes the keys if the first one has that revision. */
static void guarded_put(const struct cluster *cluster, const char *guarded, uint64_t revision,
                        const char *key, bool holds)
{
    expect(NODE(cluster, 0),
           "POST /txn {'if':[{'key':'%s','revision':%" PRIu64
           "}],'then':[{'put':'%s','value':'new'}]}",
           200, holds ? "{'succeeded':true}" : "{'succeeded':false}", guarded, revision, key);
}

BACKUP_TEST(a_replay_hides_only_what_a_damaged_condition_has_written)
{
    struct cluster *cluster = unflushed();
    expect(NODE(cluster, 0), "PUT /key/k099 plain", 200, "");
    expect(NODE(cluster, 0, .headers = {"If-Match: *"}), "PUT /key/k099 exists", 200, "");
    expect(NODE(cluster, 0), "GET /key?prefix=k100", 200, "");
    guarded_put(cluster, "k100", answered_number("keys.0.revision"), "k000", true);
    guarded_put(cluster, "k000", cluster_status_number(cluster, 0, "revision"), "follows", true);
    guarded_put(cluster, "counter", revision_put(cluster, "counter", "old"), "counter", true);
    const uint64_t revision = cluster_status_number(cluster, 0, "revision");
    crash_with_damage(cluster);
    eventually(NODE(cluster, 0), "GET /status", 200, "~follows");
    for (int start = 0; start < 2; start++) {
        expect(NODE(cluster, 0), "GET /key/k000", 500, "");
        expect(NODE(cluster, 0), "GET /key/follows", 500, "");
        expect(NODE(cluster, 0), "GET /key?prefix=f", 500, "");
        expect(NODE(cluster, 0, .headers = {"If-None-Match: *"}), "PUT /key/follows x", 500, "");
        expect(NODE(cluster, 0), "GET /key/k099?raw", 200, "=exists");
        expect(NODE(cluster, 0), "GET /key/counter?raw", 200, "=new");
        expect(NODE(cluster, 0), "GET /key/k001?raw", 200, "");
        assert_int_equal(cluster_status_number(cluster, 0, "revision"), revision);
        cluster_node_stop(cluster, 0);
        cluster_node_run(cluster, 0);
    }
    expect(NODE(cluster, 0), "PUT /key/follows again", 200, "");
    expect(NODE(cluster, 0), "GET /key/follows?raw", 200, "=again");
    const uint64_t later = revision_put(cluster, "k100", "again");
    assert_int_not_equal(ask(NODE(cluster, 0), "GET /key/k100?revision=%" PRIu64, later - 1), 404);
    TIERKV(0, "lacks the value of k000", cluster, "backup", file, "--skip-damaged");
    cluster_stop(cluster);
}

BACKUP_TEST(a_replay_lowers_no_revision_and_takes_no_write_back)
{
    struct cluster *cluster = unflushed();
    const uint64_t before = revision_put(cluster, "k001", "kept");
    expect(NODE(cluster, 0, .headers = {"If-None-Match: *"}), "PUT /key/k100 never", 412, "");
    expect(NODE(cluster, 0), "DELETE /key/k100-absent", 200, "");
    guarded_put(cluster, "counter", revision_put(cluster, "counter", "old"), "counter", true);
    const uint64_t revision = revision_put(cluster, "last", "x");
    crash_with_damage(cluster);
    expect(NODE(cluster, 0), "GET /key/counter", 500, "");
    expect(NODE(cluster, 0), "GET /key/last?raw", 200, "=x");
    assert_true(revision_put(cluster, "k001", "later") > revision);
    eventually(NODE(cluster, 0), "GET /key/k001?raw&revision=%" PRIu64, 200, "=kept", before);
    cluster_stop(cluster);
}

BACKUP_TEST(a_replayed_put_frees_no_lock)
{
    struct cluster *cluster = cluster_start(1, flags);
    expect(NODE(cluster, 0), "POST /lease {'lease':'7','ttl':'1h'}", 200, "");
    expect(NODE(cluster, 0), "POST /lock/held {'lease':'7'}", 200, "");
    expect(NODE(cluster, 0), "PUT /key/held %s", 200, "", large_of(100));
    cluster_node_stop(cluster, 0);
    cluster_node_drop_flags(cluster, 0, "--flush-interval");
    cluster_node_flag(cluster, 0, "--flush-interval=10m");
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "PUT /key/held later", 200, "");
    cluster_node_kill(cluster, 0);
    item_harm(cluster, 100);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "GET /key/held", 500, "");
    expect(NODE(cluster, 0), "POST /lock/held {'ttl':'1h'}", 500, "");
    cluster_stop(cluster);
}

BACKUP_TEST(a_replayed_delete_across_damage_brings_no_key_back)
{
    struct cluster *cluster = unflushed();
    const uint64_t before = revision_put(cluster, "k1-unflushed", "x");
    TIERKV(0, "", cluster, "del", "--force", "--prefix", "k1");
    crash_with_damage(cluster);
    expect(NODE(cluster, 0), "GET /key/k1-unflushed", 500, "");
    /* The history may have had the delete. */
    if (ask(NODE(cluster, 0), "GET /watch?key=k1-unflushed&after=%" PRIu64, before) != 410) {
        assert_true(answer.status == 200 && answered("~k1-unflushed"));
    }
    assert_in_range(keys_expect(cluster, 500), KEYS / 2, KEYS / 2 + 10);
    cluster_stop(cluster);
}

/* Two conditions on a key that a crash then damages: one fails, and one holds. */
static void conditions_crash(struct cluster *cluster)
{
    expect(NODE(cluster, 0), "GET /key?prefix=k100", 200, "");
    guarded_put(cluster, "k100", answered_number("keys.0.revision"), "k000", true);
    expect(NODE(cluster, 0), "PUT /key/plain x", 200, "");
    guarded_put(cluster, "k100", 0, "never", false);
    cluster_node_kill(cluster, 0);
    harm(cluster, value_of(100), VALUE_BYTES, 0, DAMAGE_ZERO);
}

static void conditions_expect_unknown(const struct cluster *cluster)
{
    expect(NODE(cluster, 0), "GET /key/k000", 500, "");
    expect(NODE(cluster, 0), "GET /key/never", 500, "");
    expect(NODE(cluster, 0), "GET /key/k100", 404, "");
    expect(NODE(cluster, 0), "GET /key/plain?raw", 200, "=x");
}

static uint64_t index_hash(const struct cluster *cluster)
{
    glob_t files = damage_files(damage_node_of(cluster, 0), DAMAGE_WARM);
    uint64_t hash = 0;
    size_t size;
    char *image = whole_file_read(files.gl_pathv[files.gl_pathc - 1], &size);
    for (size_t i = 0; i < size; i++) {
        hash = hash * 31 + (unsigned char)image[i];
    }
    free(image);
    globfree(&files);
    return hash;
}

BACKUP_TEST(a_salvage_after_a_crash_turns_no_condition)
{
    struct cluster *cluster = unflushed();
    conditions_crash(cluster);
    const uint64_t hash = index_hash(cluster);
    salvage_set(cluster, "preview");
    start_fails(cluster, "keys in a range are lost");
    assert_int_equal(index_hash(cluster), hash);
    salvage_set(cluster, "on");
    cluster_node_run(cluster, 0);
    conditions_expect_unknown(cluster);
    expect(NODE(cluster, 0), "GET /status", 200, "{'damage':{'index':false}}");
    cluster_stop(cluster);
}

BACKUP_TEST(a_signal_stops_the_replay_before_a_salvage)
{
    struct cluster *cluster = unflushed();
    conditions_crash(cluster);
    salvage_set(cluster, "on");
    cluster_node_start(cluster, 0);
    cluster_wait_logged(cluster, 0, "applies its log before the salvage", 1);
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    conditions_expect_unknown(cluster);
    cluster_stop(cluster);
}

BACKUP_TEST(a_replay_after_a_salvage_doubts_lost_keys)
{
    struct cluster *cluster = unflushed();
    expect(NODE(cluster, 0), "PUT /rules/few {'prefix':'of-the-rule/','keys':1}", 200, "");
    expect(NODE(cluster, 0), "PUT /key/last x", 200, "");
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0, .headers = {"If-Match: *"}), "PUT /key/k001 kept", 200, "");
    conditions_crash(cluster);
    harm(cluster, "of-the-rule/", 12, 0, DAMAGE_FLIP); /* The node cannot start without it */
    salvage_set(cluster, "on");
    cluster_node_run(cluster, 0);
    conditions_expect_unknown(cluster);
    expect(NODE(cluster, 0), "GET /key/k001?raw", 200, "=kept");
    assert_int_equal(cluster_logged(cluster, 0, "log not applied before the salvage"), 1);
    cluster_stop(cluster);
}

/* The index has no key of that lease, so nothing brings it back. */
BACKUP_TEST(it_doubts_a_write_whose_lease_is_lost)
{
    static const unsigned char ttl_ms[8] = {0x18, 0xfa, 0x4a}; /* 4,913,688 */
    struct cluster *cluster = unflushed();
    expect(NODE(cluster, 0), "POST /lease {'lease':'7','ttl':'4913688ms'}", 200, "");
    expect(NODE(cluster, 0), "PUT /rules/few {'prefix':'of-the-rule/','keys':1}", 200, "");
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "PUT /key/k001?lease=7 acknowledged", 200, "");
    cluster_node_kill(cluster, 0);
    harm(cluster, ttl_ms, sizeof(ttl_ms), 0, DAMAGE_FLIP);
    harm(cluster, "of-the-rule/", 12, 0, DAMAGE_FLIP);
    salvage_set(cluster, "on");
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "GET /key/k001", 500, "");
    cluster_stop(cluster);
}

#define ONCE(cluster, id) NODE(cluster, 0, .headers = {"Idempotency-Key: " id})

static const char forgotten[] = "{'error':{'code':'result_forgotten','outcome':'unknown'}}";
static const char not_applied[] = "{'error':{'code':'corrupt','outcome':'not applied'}}";

struct retry {
    const char *request;
    long status;
    bool needs_data; /* Its response cannot be built without the damaged keys */
    char response[256];
};

static void tries_send(const struct cluster *cluster, struct retry *retries)
{
    for (struct retry *retry = retries; retry->request != NULL; retry++) {
        expect(ONCE(cluster, "first"), "%s", retry->status, "", retry->request);
        snprintf(retry->response, sizeof(retry->response), "%s", answer.body);
    }
}

/* A request with a new id is refused, however often it comes. */
static void retries_expect(const struct cluster *cluster, const struct retry *retries)
{
    const uint64_t revision = cluster_status_number(cluster, 0, "revision");
    for (const struct retry *retry = retries; retry->request != NULL; retry++) {
        expect(ONCE(cluster, "new"), "%s", 500, not_applied, retry->request);
        expect(ONCE(cluster, "new"), "%s", 500, not_applied, retry->request);
        if (retry->needs_data) {
            expect(ONCE(cluster, "first"), "%s", 503, forgotten, retry->request);
        } else {
            expect(ONCE(cluster, "first"), "%s", retry->status, "", retry->request);
            assert_string_equal(answer.body, retry->response);
        }
    }
    assert_int_equal(cluster_status_number(cluster, 0, "revision"), revision);
}

BACKUP_TEST(a_retry_beside_a_damaged_block_gets_its_first_result)
{
    struct cluster *cluster = cluster_start(1, (const char *const[]){"--flush-interval=1m", NULL});
    char rollback[64];
    struct retry retries[] = {
        {"PUT /key/k100-a\nIf-None-Match: *\n\n{}", .status = 200},
        {"PUT /key/k100-a\nIf-None-Match: *\n\nsecond", .status = 412},
        {"PUT /key/k100-b?lease=7\nIf-None-Match: *\n\nx", .status = 200},
        {"PATCH /key/k100-a {\"a\":1}", .status = 200},
        {rollback, .status = 200},
        {"DELETE /key/k100-b\nIf-Match: *", .status = 200},
        {"DELETE /key?prefix=k100-c", .status = 200},
        {"POST /txn {\"if\":[{\"key\":\"k100-d\",\"revision\":0}],"
         "\"then\":[{\"put\":\"k100-d\",\"value\":\"x\"}]}",
         .status = 200},
        {"POST /txn {\"if\":[{\"key\":\"k100-d\",\"value\":\"x\"}],"
         "\"then\":[{\"put\":\"z\",\"value\":\"x\"}]}",
         .status = 200, .needs_data = true},
        {"POST /txn {\"then\":[{\"get\":\"k100-d\"},{\"put\":\"z\",\"value\":\"y\"}]}",
         .status = 200, .needs_data = true},
        {"POST /lock/k100-e {\"ttl\":\"1h\"}", .status = 200, .needs_data = true},
        {"POST /lock/k100-f {\"lease\":\"7\",\"wait\":\"1s\"}", .status = 200, .needs_data = true},
        {"DELETE /lock/k100-f?lease=7", .status = 200},
        {0}};
    expect(NODE(cluster, 0), "POST /lease {'lease':'7','ttl':'1h'}", 200, "");
    for (int i = 0; i < KEYS; i++) {
        expect(NODE(cluster, 0), "PUT /key/k%03d %s", 200, "", i, value_of(i));
    }
    snprintf(rollback, sizeof(rollback), "PUT /key/k100-c?from=%" PRIu64,
             revision_put(cluster, "k100-c", "old"));
    tries_send(cluster, retries);
    cluster_node_stop(cluster, 0);
    harm(cluster, value_of(100), VALUE_BYTES, 0, DAMAGE_ZERO);
    cluster_node_run(cluster, 0);
    retries_expect(cluster, retries);
    TIERKV(3, "salvage", cluster, "del", "--force", "--prefix", "k100");
    cluster_stop(cluster);
}

BACKUP_TEST(a_retry_beside_a_lost_value_gets_its_first_result)
{
    struct cluster *cluster = cluster_start(1, (const char *const[]){"--flush-interval=1m", NULL});
    struct retry retries[] = {
        {"PATCH /key/large {\"a\":1}", .status = 200},
        {"POST /txn {\"if\":[{\"key\":\"large\",\"value\":\"x\"}],"
         "\"else\":[{\"put\":\"z\",\"value\":\"x\"}]}",
         .status = 200, .needs_data = true},
        {"POST /txn {\"then\":[{\"get\":\"large\"},{\"put\":\"z\",\"value\":\"y\"}]}",
         .status = 200, .needs_data = true},
        {0}};
    expect(ONCE(cluster, "refused"), "PATCH /key/large {}", 404, "");
    expect(NODE(cluster, 0), "PUT /key/large {}", 200, "");
    tries_send(cluster, retries);
    expect(NODE(cluster, 0), "PUT /key/large %s", 200, "", large_of(0));
    cluster_node_stop(cluster, 0);
    harm(cluster, large_of(0) + LARGE_BYTES / 2, 16, 0, DAMAGE_FLIP);
    cluster_node_run(cluster, 0);
    retries_expect(cluster, retries);
    expect(ONCE(cluster, "refused"), "PATCH /key/large {}", 500, not_applied);
    cluster_stop(cluster);
}

BACKUP_TEST(a_retry_of_a_doubtful_write_has_an_unknown_outcome)
{
    struct cluster *cluster = unflushed();
    struct retry retries[] = {
        {"PUT /key/k100\nIf-Match: *\n\nnew", .status = 200, .needs_data = true},
        {"DELETE /key?prefix=k10", .status = 200, .needs_data = true},
        {0}};
    tries_send(cluster, retries);
    crash_with_damage(cluster);
    retries_expect(cluster, retries);
    /* No damage is in its way any more. */
    expect(NODE(cluster, 0), "PUT /key/k100 again", 200, "");
    expect(ONCE(cluster, "first"), "%s", 503, forgotten, retries[0].request);
    cluster_stop(cluster);
}
