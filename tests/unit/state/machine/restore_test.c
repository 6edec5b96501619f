/* Keys are put back as they were, in a state that has gone on. */
#include "lib/temp_folder.h"
#include "lib/test.h"

#include "state/command/codec.h"
#include "state/machine/lease.h"
#include "state/machine/restore.h"

#include <stdio.h>
#include <string.h>

static struct tiers *tiers;
static uint64_t applied; /* Log index */

static void engine_open(void)
{
    char warm[TEMP_FOLDER_PATH_BYTES + 8], cold[TEMP_FOLDER_PATH_BYTES + 8];
    struct tiers_options options;
    snprintf(warm, sizeof(warm), "%s/warm", temp_folder);
    snprintf(cold, sizeof(cold), "%s/cold", temp_folder);
    tiers_options_init(&options);
    options.warm_dir = warm;
    options.cold_dir = cold;
    options.hot_bytes = 8 << 20;
    options.warm_bytes = 64 << 20;
    options.warm_map_bytes = 256 << 20;
    assert_int_equal(tiers_open(&options, &tiers, NULL, 0), 0);
}

static void put(struct store *store, const char *key, const char *value)
{
    const struct command_op op = {.type = COMMAND_OP_PUT,
                                  .key = key,
                                  .key_len = strlen(key),
                                  .value = value,
                                  .value_len = strlen(value)};
    const struct tiers_claims none = {0};
    tiers_apply_begin(tiers, ++applied);
    store_command(store);
    assert_int_equal(store_put(store, &op, 0, &none, NULL), 0);
    tiers_apply_end(tiers);
}

IN_FOLDER(rolled_back_keys_get_their_metadata_and_the_store_keeps_its_revision)
{
    static const struct tiers_meta meta = {.create_revision = 2,
                                           .mod_revision = 6,
                                           .version = UINT64_C(1) << 40,
                                           .flags = 7,
                                           .expires_ms = UINT64_C(1) << 42};
    struct tiers_position before, after;
    struct tiers_meta found;
    struct store store;
    engine_open();
    assert_int_equal(restore_rollback_open(tiers, &store), 0);
    for (int i = 0; i < 10; i++) {
        put(&store, i % 2 == 0 ? "changed" : "new", "later");
    }
    tiers_position_applied(tiers, &before);
    struct restore_rollback_key changed = {
        .key = "changed",
        .key_len = 7,
        .value = "then",
        .value_len = 4,
        .meta = meta,
        .claims = {.holder = 99, .lock_index = 1, .lock_token = 6}};
    const struct restore_rollback_key new = {.key = "new", .key_len = 3};
    assert_int_equal(restore_rollback_put(&store, ++applied, &changed), 0);
    assert_int_equal(restore_rollback_put(&store, ++applied, &new), 0);
    changed.meta.mod_revision = before.revision + 1;
    assert_int_equal(restore_rollback_put(&store, applied + 1, &changed), TIERS_INVALID);
    for (int i = 0; i < 2; i++) { /* Also after it was stored */
        struct tiers_claims claims = {0};
        tiers_position_applied(tiers, &after);
        assert_int_equal(after.revision, before.revision);
        assert_int_equal(tiers_lookup(tiers, TIERS_SPACE_USER, "changed", 7, &found, &claims), 0);
        assert_memory_equal(&found, &meta, sizeof(meta));
        assert_int_equal(claims.holder, 0); /* There is no such session */
        assert_int_equal(tiers_lookup_meta(tiers, TIERS_SPACE_USER, "new", 3, &found),
                         TIERS_NOT_FOUND);
        assert_int_equal(tiers_close(tiers), 0);
        engine_open();
    }
    /* The next write gets a revision that nobody has seen. */
    assert_int_equal(restore_rollback_open(tiers, &store), 0);
    put(&store, "changed", "next");
    assert_int_equal(tiers_lookup_meta(tiers, TIERS_SPACE_USER, "changed", 7, &found), 0);
    assert_int_equal(found.mod_revision, before.revision + 1);
    assert_int_equal(found.version, meta.version + 1);
    assert_int_equal(tiers_close(tiers), 0);
}

static bool exists(const char *key)
{
    struct tiers_meta meta;
    return tiers_lookup_meta(tiers, TIERS_SPACE_USER, key, strlen(key), &meta) == 0;
}

static int rollback_put_claimed(struct store *store, const char *key, uint64_t lease,
                                uint64_t holder)
{
    const struct restore_rollback_key earlier = {
        .key = key,
        .key_len = strlen(key),
        .value = "",
        .meta = {.create_revision = 1, .mod_revision = 1, .version = 1},
        .claims = {.lease = lease,
                   .holder = holder,
                   .lock_index = holder != 0,
                   .lock_token = holder != 0}};
    return restore_rollback_put(store, ++applied, &earlier);
}

IN_FOLDER(rolled_back_keys_end_with_their_leases_and_locks_with_their_holders)
{
    unsigned char id[COMMAND_ID_BYTES];
    const struct command_op op = {
        .type = COMMAND_OP_PUT, .key = id, .key_len = sizeof(id), .flags = 60000};
    struct state_lease lease;
    struct store store;
    int status = 0;
    engine_open();
    assert_int_equal(restore_rollback_open(tiers, &store), 0);
    put(&store, "released", "");
    command_id_encode(5, id);
    tiers_apply_begin(tiers, ++applied);
    assert_int_equal(lease_set(&store, &op, &lease, &status), 0);
    tiers_apply_end(tiers);
    assert_int_equal(rollback_put_claimed(&store, "key", 5, 0), 0);
    assert_int_equal(rollback_put_claimed(&store, "lock", 5, 5), 0);
    assert_int_equal(rollback_put_claimed(&store, "ended key", 6, 0), RESTORE_ROLLBACK_ENDED);
    assert_int_equal(rollback_put_claimed(&store, "ended lock", 6, 6), RESTORE_ROLLBACK_ENDED);
    assert_int_equal(rollback_put_claimed(&store, "released", 0, 6), 0);
    assert_int_equal(rollback_put_claimed(&store, "of a session", 0, 6), RESTORE_ROLLBACK_ENDED);
    assert_true(exists("key") && exists("lock") && exists("released"));
    assert_false(exists("ended key") || exists("ended lock") || exists("of a session"));
    tiers_apply_begin(tiers, ++applied);
    store_command(&store);
    assert_int_equal(lease_end(&store, 5, &lease, &status), 0);
    tiers_apply_end(tiers);
    assert_int_equal(status, 0);
    assert_false(exists("key") || exists("lock"));
    assert_true(exists("released"));
    assert_int_equal(tiers_close(tiers), 0);
}

#define LUA_LIMIT UINT64_C(100000000000000)
#define YEAR_MS   UINT64_C(31557600000)
#define IN_2027   (57 * YEAR_MS)

TEST(revisions_stay_below_what_lua_rounds_for_decades)
{
    uint64_t revision = 1000;
    for (uint64_t unix_ms = IN_2027; unix_ms < IN_2027 + 29 * YEAR_MS; unix_ms += YEAR_MS / 12) {
        const uint64_t last = restore_bump_revision_choose(revision, unix_ms);
        assert_in_range(last, revision + 1, LUA_LIMIT - 1);
        revision = last + 1000000000;
    }
}

TEST(a_later_restore_of_one_backup_begins_above_the_writes_of_an_earlier_one)
{
    const uint64_t restored_by_0_8 = (IN_2027 - YEAR_MS / 4) * 1000;
    const uint64_t ahead_of_the_clock = 20500000000000, ahead_of_both = 8000000000000000;
    const uint64_t revisions[] = {1000, restored_by_0_8, ahead_of_the_clock, ahead_of_both};
    for (size_t i = 0; i < sizeof(revisions) / sizeof(revisions[0]); i++) {
        const uint64_t first = restore_bump_revision_choose(revisions[i], IN_2027);
        const uint64_t second = restore_bump_revision_choose(revisions[i], IN_2027 + 60000);
        assert_true(first > revisions[i]);
        assert_true(second >= first + 60 * 100000);
        assert_true(second < (revisions[i] < LUA_LIMIT ? LUA_LIMIT : UINT64_C(1) << 53));
    }
    /* Release 0.8 may have restored the same backup a minute ago. */
    assert_true(restore_bump_revision_choose(restored_by_0_8, IN_2027) > (IN_2027 - 60000) * 1000);
}

TEST(a_clock_that_is_plainly_wrong_is_refused)
{
    char text[256];
    assert_int_equal(restore_clock_check(IN_2027, text, sizeof(text)), 0);
    assert_int_equal(restore_clock_check(5000, text, sizeof(text)), -1);
    assert_non_null(strstr(text, "1970"));
    assert_int_equal(restore_clock_check(130 * YEAR_MS, text, sizeof(text)), -1);
    assert_in_range(restore_bump_revision_choose(1000, 130 * YEAR_MS), 1001, LUA_LIMIT - 1);
}
