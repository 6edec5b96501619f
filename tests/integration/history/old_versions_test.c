/* Versions that were written before the history begins: a change of the history has replaced them, or their key is
 * quiet. */
#include "base/file.h"
#include "lib/damage.h"
#include "lib/expect.h"
#include "lib/random.h"
#include "lib/watch_stream.h"
#include "lib/websocket.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define VALUE_BYTES 8192

static const char *const flags[] = {"--history-bytes=2MiB", "--hot-bytes=1MiB", "--warm-bytes=1MiB",
                                    "--flush-interval=50ms", NULL};

/* Valid until the next call. */
static const char *value_of(uint64_t seed, size_t bytes)
{
    static char value[8 * VALUE_BYTES];
    random_text(seed, value, bytes);
    return value;
}

/* In the last answer. */
static uint64_t number_after(const char *name)
{
    const char *at = strstr(answer.body, name);

    assert_non_null(at);
    return strtoull(at + strlen(name), NULL, 10);
}

static uint64_t number_at(struct cluster *cluster, const char *path, const char *name)
{
    expect(NODE(cluster, 0), "GET %s", 200, "", path);
    return number_after(name);
}

static uint64_t put(struct cluster *cluster, const char *prefix, size_t key, const char *value)
{
    expect(NODE(cluster, 0, .body = value), "PUT /key/%s%zu", 200, "~'revision':", prefix, key);
    return answered_number("revision");
}

static void expect_at(struct cluster *cluster, const char *prefix, size_t key, uint64_t revision,
                      const char *value)
{
    expect(NODE(cluster, 0), "GET /key/%s%zu?raw&revision=%" PRIu64, 200, textf("=%s", value),
           prefix, key, revision);
}

static uint64_t oldest_of(struct cluster *cluster)
{
    return number_at(cluster, "/metrics", "\ntierkv_history_oldest_revision ");
}

/* Writes more than the history holds, to that many keys in turn. */
static void history_flood(struct cluster *cluster, size_t n_keys)
{
    const uint64_t last = cluster_status_number(cluster, 0, "revision");
    for (size_t i = 0; i < 80; i++) {
        put(cluster, "busy/", i % n_keys, value_of(last + i, 8 * VALUE_BYTES));
    }
    WAIT_UNTIL(oldest_of(cluster) > last + 1);
}

TEST_WITH(cold_values_that_are_deleted_can_be_read_also_after_a_crash, NULL, cluster_teardown)
{
    enum { KEYS = 300, DELETED = 100 };
    struct cluster *cluster = cluster_start(1, flags);
    for (size_t i = 0; i < KEYS; i++) {
        put(cluster, i < DELETED ? "gone/" : "stays/", i, value_of(i, VALUE_BYTES));
    }
    WAIT_UNTIL(number_at(cluster, "/metrics", "\ntierkv_tiers_demoted_keys_total ") > DELETED);
    history_flood(cluster, 1);
    cluster_node_stop(cluster, 0); /* Nothing is in memory */
    cluster_node_run(cluster, 0);
    const uint64_t before = cluster_status_number(cluster, 0, "revision");
    expect(NODE(cluster, 0), "DELETE /key?prefix=gone/", 200, "");
    for (int round = 0; round < 2; round++) {
        cluster_node_kill(cluster, 0);
        cluster_node_run(cluster, 0);
        for (size_t i = 0; i < DELETED; i++) {
            expect_at(cluster, "gone/", i, before, value_of(i, VALUE_BYTES));
        }
    }
    expect(NODE(cluster, 0), "GET /key?prefix=gone/&revision=%" PRIu64, 200, "~'gone/99'", before);
    cluster_stop(cluster);
}

/* The copy makes the history note them as lost, and the start after it must not believe that. */
TEST_WITH(versions_wait_for_a_missing_segment_and_a_copy_does_not, NULL, cluster_teardown)
{
    enum { KEYS = 300 };
    struct cluster *cluster = cluster_start(1, flags);
    for (size_t i = 0; i < KEYS; i++) {
        put(cluster, i % 3 == 0 ? "gone/" : "stays/", i, value_of(i, VALUE_BYTES));
    }
    WAIT_UNTIL(number_at(cluster, "/metrics", "\ntierkv_tiers_demoted_keys_total ") > KEYS / 3);
    history_flood(cluster, 1);
    const uint64_t before = cluster_status_number(cluster, 0, "revision");
    cluster_node_stop(cluster, 0);
    glob_t segments = damage_files(damage_node_of(cluster, 0), DAMAGE_SEGMENTS);
    for (char **path = segments.gl_pathv; *path != NULL; path++) {
        assert_int_equal(rename(*path, textf("%s.away", *path)), 0);
    }
    /* Without any of them the node would not start. */
    assert_int_equal(file_replace(segments.gl_pathv[0], "", 0), 0);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "DELETE /key?prefix=gone/", 200, "");
    /* An answer without the value needs no segment. */
    for (size_t i = 0; i < KEYS; i += 3) {
        expect(NODE(cluster, 0), "GET /history/gone/%zu?values=false", 200, "~'version':1", i);
        expect(NODE(cluster, 0), "HEAD /key/gone/%zu?raw&revision=%" PRIu64, 200, "", i, before);
        assert_string_equal(http_header(&answer, "content-length"),
                            textf("%zu", strlen(value_of(i, VALUE_BYTES))));
    }
    eventually(NODE(cluster, 0), "GET /backup/history?revision=%" PRIu64, 200, "", before + 1);
    assert_true(number_at(cluster, "/metrics", "\ntierkv_history_kept_versions ") > 0);
    cluster_node_stop(cluster, 0);
    for (char **path = segments.gl_pathv; *path != NULL; path++) {
        assert_int_equal(rename(textf("%s.away", *path), *path), 0);
    }
    globfree(&segments);
    cluster_node_run(cluster, 0);
    WAIT_UNTIL(number_at(cluster, "/metrics", "\ntierkv_history_kept_versions ") == 0);
    for (size_t i = 0; i < KEYS; i += 3) {
        expect_at(cluster, "gone/", i, before, value_of(i, VALUE_BYTES));
    }
    expect(NODE(cluster, 0), "GET /key?prefix=gone/&revision=%" PRIu64, 200, "~'gone/99'", before);
    cluster_stop(cluster);
}

/* The deleted values fit into the history, but not beside the versions of quiet keys. */
TEST_WITH(a_delete_of_most_that_the_history_holds_can_be_undone, NULL, cluster_teardown)
{
    enum { KEYS = 215 };
    struct cluster *cluster = cluster_start(1, flags);
    for (size_t i = 0; i < KEYS; i++) {
        put(cluster, "gone/", i, value_of(i, VALUE_BYTES));
    }
    history_flood(cluster, SIZE_MAX);
    const uint64_t before = put(cluster, "mark/", 0, ""), oldest = oldest_of(cluster);
    expect(NODE(cluster, 0), "DELETE /key?prefix=gone/", 200, "");
    WAIT_UNTIL(oldest_of(cluster) > oldest);
    cluster_node_stop(cluster, 0); /* A start removes all that is too much */
    cluster_node_run(cluster, 0);
    for (size_t i = 0; i < KEYS; i++) {
        expect_at(cluster, "gone/", i, before, value_of(i, VALUE_BYTES));
    }
    cluster_stop(cluster);
}

/* Puts more under gone/ than the history holds. Returns the last revision. */
static uint64_t too_much_put(struct cluster *cluster)
{
    for (size_t i = 0; i < 400; i++) {
        put(cluster, "gone/", i, value_of(i, VALUE_BYTES));
    }
    history_flood(cluster, SIZE_MAX);
    return put(cluster, "gone/new", 0, "");
}

TEST_WITH(a_revision_that_lacks_versions_counts_as_compacted, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, flags);
    const uint64_t before = too_much_put(cluster);
    expect(NODE(cluster, 0), "DELETE /key?prefix=gone/", 200, "");
    WAIT_UNTIL(oldest_of(cluster) == before + 2); /* Until then the engine has them all */
    expect(NODE(cluster, 0),
           "POST /v3/watch "
           "{'create_request':{'key':'Zw==','range_end':'aA==','prev_kv':true,'start_revision':"
           "%" PRIu64 "}}",
           200, "", before + 1);
    assert_false(answered("~DELETE"));
    assert_int_equal(number_after("\"compact_revision\":\""), before + 2);
    cluster_stop(cluster);
}

/* As for a client that resumes on a node that has yet to catch up. */
TEST_WITH(a_watch_needs_nothing_from_before_its_start, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, flags);
    const uint64_t before = too_much_put(cluster);
    struct watch_stream stream = {
        .fd = websocket_client_open(cluster_address(cluster, 0), "/v3/watch", "")};
    watch_stream_create(
        &stream, (struct watch_wish){.key = "g", .end = "h", .start = before + 2, .prev_kv = true});
    assert_string_equal(watch_stream_next(&stream), "0: created");
    assert_int_equal(stream.revision, before);
    expect(NODE(cluster, 0), "DELETE /key?prefix=gone/", 200, "");
    WAIT_UNTIL(oldest_of(cluster) == before + 2);
    put(cluster, "gone/", 0, "again");
    assert_string_equal(watch_stream_next(&stream), "0: gone/0=again");
    close(stream.fd);
    cluster_stop(cluster);
}

/* Each file has a version that lasts to the end. Copies beside it would stay as long, and push out all changes. */
TEST_WITH(many_files_that_go_at_once_leave_only_the_versions_that_are_needed, NULL,
          cluster_teardown)
{
    enum { KEYS = 100, ROUNDS = 14, KEPT = 2 * KEYS };
    struct cluster *cluster = cluster_new(1, (const char *[]){NULL});
    uint64_t last = 0;
    cluster_node_flag(cluster, 0, "--history-bytes=12MiB");
    cluster_node_run(cluster, 0);
    for (size_t round = 0; round < ROUNDS; round++) {
        put(cluster, "lasts/", round, "");
        for (size_t i = 0; i < KEYS; i++) {
            last = put(cluster, "busy/", i, value_of(round * KEYS + i, VALUE_BYTES));
        }
    }
    expect(NODE(cluster, 0), "DELETE /key?prefix=lasts/", 200, "");
    expect_at(cluster, "lasts/", 0, last, "");
    cluster_node_stop(cluster, 0);
    cluster_node_flag(cluster, 0, "--history-bytes=5MiB");
    cluster_node_run(cluster, 0);
    WAIT_UNTIL(oldest_of(cluster) > 1);
    assert_in_range(oldest_of(cluster), 2, last - KEPT);
    for (size_t i = 0; i < KEYS; i++) {
        expect_at(cluster, "busy/", i, last - KEYS - 1,
                  value_of((size_t)(ROUNDS - 2) * KEYS + i, VALUE_BYTES));
    }
    expect_at(cluster, "lasts/", 0, last, "");
    cluster_stop(cluster);
}

/* Replaced versions lie in the archive, in a volume that goes just then, or in any tier. */
TEST_WITH(each_write_leaves_the_version_before_it, NULL, cluster_teardown)
{
    enum { KEYS = 150 };
    struct cluster *cluster = cluster_start(1, flags);
    struct random random = random_new();
    uint64_t seeds[KEYS] = {0};
    const uint64_t end_ms = clock_now_ms() + WAIT_MS_MAX;
    for (uint64_t seed = 1; seed < 800 || (seed % 50 != 0 || oldest_of(cluster) < 400); seed++) {
        assert_true(clock_now_ms() < end_ms);
        const size_t key = random_below(&random, KEYS);
        const uint64_t revision = put(cluster, "", key, value_of(seed, VALUE_BYTES));
        if (seeds[key] != 0) {
            expect_at(cluster, "", key, revision - 1, value_of(seeds[key], VALUE_BYTES));
        }
        seeds[key] = seed;
    }
    cluster_stop(cluster);
}

TEST_WITH(quiet_keys_keep_their_last_versions_beside_busy_ones, NULL, cluster_teardown)
{
    enum { VERSIONS = 12, KEPT = 10, BUSY = 8 };
    struct cluster *cluster = cluster_start(1, flags);
    uint64_t revisions[VERSIONS], twice[2];
    for (size_t i = 0; i < VERSIONS; i++) {
        revisions[i] = put(cluster, "often/", 0, value_of(i, 20));
        twice[i > 0] = i < 2 ? put(cluster, "twice/", 0, value_of(i, 20)) : twice[1];
    }
    for (size_t i = 0; i < (size_t)BUSY * VERSIONS; i++) {
        put(cluster, "busy/", i % BUSY, "");
    }
    history_flood(cluster, 1);
    for (size_t i = VERSIONS - KEPT; i < VERSIONS; i++) {
        expect_at(cluster, "often/", 0, revisions[i], value_of(i, 20));
    }
    expect(NODE(cluster, 0), "GET /key/often/0?revision=%" PRIu64, 410, "", revisions[0]);

    /* The list begins with the present version, which only the engine has. */
    assert_int_equal(number_at(cluster, "/history/often/0?limit=3", "\"next\":"),
                     revisions[VERSIONS - 3]);
    assert_int_equal(number_at(cluster, "/history/often/0", "\"revision\":"),
                     revisions[VERSIONS - 1]);

    /* These keys want the room, too, but are written more often. */
    for (int round = 0; round < 3; round++) {
        history_flood(cluster, BUSY);
    }
    expect_at(cluster, "twice/", 0, twice[0], value_of(0, 20));
    WAIT_UNTIL(number_at(cluster, "/metrics", "\ntierkv_history_bytes ") <= 2 << 20);
    cluster_stop(cluster);
}

TEST_WITH(short_lived_keys_are_not_quiet, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, flags);
    const uint64_t first = put(cluster, "twice/", 0, "1");
    put(cluster, "twice/", 0, "2");
    for (size_t i = 0; i < 60; i++) {
        put(cluster, "lock/", i, value_of(i, VALUE_BYTES));
        expect(NODE(cluster, 0), "DELETE /key?prefix=lock/", 200, "");
    }
    const uint64_t last = put(cluster, "twice/", 1, value_of(1, 4 * VALUE_BYTES));
    put(cluster, "twice/", 1, "2");
    history_flood(cluster, SIZE_MAX);
    expect_at(cluster, "twice/", 0, first, "1");
    expect_at(cluster, "twice/", 1, last, value_of(1, 4 * VALUE_BYTES));
    cluster_stop(cluster);
}

/* The first versions of the new keys leave the history while those have fewer writes than the quiet key. */
TEST_WITH(keys_that_become_busy_leave_the_room_to_quiet_ones, NULL, cluster_teardown)
{
    enum { KEYS = 80 };
    struct cluster *cluster = cluster_start(1, flags);
    char path[64];
    snprintf(path, sizeof(path), "/key/new/0?revision=%" PRIu64, put(cluster, "new/", 0, "first"));
    for (size_t i = 0; i < (size_t)2 * KEYS; i++) {
        put(cluster, "new/", (i + 1) / 2, value_of(i, VALUE_BYTES));
    }
    history_flood(cluster, 1);
    expect(NODE(cluster, 0), "GET %s", 200, "", path);
    for (size_t i = 0; i < (size_t)10 * KEYS; i++) {
        put(cluster, "new/", i % KEYS, "");
    }
    uint64_t revision = 0;
    for (size_t i = 0; i < 20; i++) {
        revision = put(cluster, "quiet/", 0, value_of(i, 2 * VALUE_BYTES));
    }
    REPEAT_UNTIL(put(cluster, "busy/", 0, "") > 0 && ask(NODE(cluster, 0), "GET %s", path) == 410);
    history_flood(cluster, 1);
    expect_at(cluster, "quiet/", 0, revision - 9, value_of(10, 2 * VALUE_BYTES));
    cluster_stop(cluster);
}

TEST_WITH(a_key_that_one_transaction_makes_and_deletes_has_never_existed, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, flags);
    history_flood(cluster, 1);
    const uint64_t before = put(cluster, "app/", 0, "good");
    expect(
        NODE(cluster, 0),
        "POST /txn {'then':[{'put':'app/new/a','value':'1'},{'delete':'app/new/','prefix':true}]}",
        200, "");
    expect(NODE(cluster, 0), "GET /key?prefix=app/&revision=%" PRIu64, 200,
           "{'keys':[{'key':'app/0'}]}", before);
    expect(NODE(cluster, 0), "GET /key/app/new/a?revision=%" PRIu64, 404, "", before);
    cluster_stop(cluster);
}

/* A file is in the place of the history's folder. The key is on a disk alone, and older than the history. */
TEST_WITH(a_short_outage_loses_no_replaced_version_without_saying_so, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, flags);
    char folder[512], away[520];
    snprintf(folder, sizeof(folder), "%s/cold/history", cluster_directory(cluster, 0));
    snprintf(away, sizeof(away), "%s.away", folder);
    put(cluster, "app/", 0, "good");
    history_flood(cluster, 1);
    cluster_node_stop(cluster, 0);
    assert_true(rename(folder, away) == 0 && symlink("/dev/null", folder) == 0);
    const uint64_t began_ms = clock_now_ms();
    cluster_node_run(cluster, 0);
    eventually(NODE(cluster, 0), "GET /metrics", 200, "~\ntierkv_history_failing 1");
    const uint64_t bad = put(cluster, "app/", 0, "bad");
    assert_int_equal(renameat2(AT_FDCWD, away, AT_FDCWD, folder, RENAME_EXCHANGE), 0);
    eventually(NODE(cluster, 0), "GET /history/app/0", 200, "");
    if (clock_now_ms() - began_ms < 10000 || answered_number("oldest") <= bad) {
        expect_at(cluster, "app/", 0, bad - 1, "good");
    }
    cluster_stop(cluster);
}

/* Each change that stays needs a copy of the version before it. */
TEST_WITH(a_much_lower_limit_keeps_the_last_overwrites_of_many_keys, NULL, cluster_teardown)
{
    enum { KEYS = 150, KEPT = 20 };
    struct cluster *cluster = cluster_start(1, NULL);
    uint64_t last = 0;
    for (size_t i = 0; i < (size_t)2 * KEYS; i++) {
        last = put(cluster, "k/", i % KEYS, value_of(i, 4 * VALUE_BYTES));
    }
    expect(NODE(cluster, 0), "GET /history/k/0", 200, "");
    cluster_node_stop(cluster, 0);
    cluster_node_flag(cluster, 0, "--history-bytes=4MiB");
    cluster_node_run(cluster, 0);
    put(cluster, "mark/", 0, "");
    WAIT_UNTIL(oldest_of(cluster) > 1);
    assert_in_range(oldest_of(cluster), KEYS, last - KEPT);
    expect_at(cluster, "k/", KEYS - 1, last - KEPT, value_of(KEYS - 1, 4 * VALUE_BYTES));
    cluster_stop(cluster);
}

/* Each read lets the history catch up. */
TEST_WITH(a_burst_takes_little_more_than_the_limit, NULL, cluster_teardown)
{
    static char value[1 << 20];
    struct cluster *cluster = cluster_start(1, (const char *[]){"--history-bytes=8MiB", NULL});
    random_text(1, value, sizeof(value));
    for (size_t i = 0; i < 100; i++) {
        put(cluster, "burst/", i, value);
        expect(NODE(cluster, 0), "GET /history?prefix=burst/&limit=1", 200, "");
        assert_in_range(number_at(cluster, "/metrics", "\ntierkv_history_bytes "), 0, 20 << 20);
    }
    cluster_stop(cluster);
}
