/* Which versions of quiet keys keep their place. */
#include "history/period.h"

#include "history/step.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PRESENT 100000
#define SPAN    1000 /* Of the journal, in revisions */
#define LIMIT   ((uint64_t)512 << 10)
#define AGE_MS  ((uint64_t)3600 * 1000)
#define KEYS    40000

static struct period period;
static char folder[TEMP_FOLDER_PATH_BYTES];
static struct tiers_meta keys[KEYS]; /* The engine; a key is its number */
static size_t n_keys, value_bytes;
static uint64_t now_ms, bytes_max;

static bool key_find(void *context, const void *key, size_t key_len, struct tiers_meta *ret_meta)
{
    size_t number;
    assert_int_equal(key_len, sizeof(number));
    memcpy(&number, key, key_len);
    *ret_meta = keys[number];
    return true;
}

static void start(void)
{
    const struct volume_series_options options = {
        .directory = folder, .bytes_max = bytes_max, .age_ms_max = AGE_MS, .command_type = 1};
    assert_int_equal(period_open(&period, &options), 0);
    assert_int_equal(
        volume_series_restart(&period.journal, &(struct history_place){.revision = PRESENT - SPAN}),
        0);
    period.journal.writer.place.revision = PRESENT;
    period.quiet.find = key_find;
}

static void restart(void)
{
    period_close(&period);
    start();
}

static int set_up(void **state)
{
    temp_folder_make(folder);
    n_keys = 0;
    now_ms = AGE_MS;
    value_bytes = 4096;
    bytes_max = 8 * LIMIT;
    start();
    return 0;
}

static int tear_down(void **state)
{
    period_close(&period);
    temp_folder_remove(folder);
    return 0;
}

/* Offers the version before the present one. Its revision is its number. */
static void offer(size_t key, const char *value)
{
    const struct tiers_meta *meta = &keys[key];
    char text[4096];
    random_text(key, text, sizeof(text) < value_bytes ? sizeof(text) : value_bytes);
    const struct volume_series_change version = {
        .key = &key,
        .key_len = sizeof(key),
        .revision = meta->version - 1,
        .until = meta->version,
        .entry = {.op = {.type = COMMAND_OP_PUT,
                         .value = value != NULL ? value : text,
                         .value_len = value_bytes},
                  .put = {.created = meta->create_revision, .version = meta->version - 1}}};
    const struct quiet_successors successors = {.last = meta->mod_revision, .n = 1};
    assert_int_equal(quiet_keep(&period.quiet, &version, &successors, now_ms), 0);
}

static struct tiers_meta settled(uint64_t writes)
{
    return (struct tiers_meta){.create_revision = 1, .mod_revision = writes, .version = writes};
}

static struct tiers_meta rising(uint64_t writes)
{
    return (struct tiers_meta){
        .create_revision = PRESENT - SPAN, .mod_revision = PRESENT, .version = writes};
}

static size_t add(struct tiers_meta meta)
{
    assert_true(n_keys < KEYS);
    keys[n_keys] = meta;
    offer(n_keys, NULL);
    return n_keys++;
}

/* Pauses after each of the first versions. */
static void portion_compact(struct quiet *quiet, bool hurries)
{
    int result = quiet_compact_allow(quiet, now_ms, hurries);
    assert_int_equal(result, 0);
    size_t n_steps = 0;
    do {
        result = quiet_compact(quiet, now_ms, n_steps++ < 20 ? 0 : STEP_UNLIMITED);
    } while (result == STEP_PAUSED);
    assert_int_equal(result, 0);
}

static void compact_stores(void)
{
    now_ms += 6000;
    period.journal.writer.place.revision++;
    portion_compact(&period.quiet, false);
}

/* Offers twice what there is room for. Returns the first key. */
static size_t flood(struct tiers_meta meta)
{
    const size_t first = n_keys;
    for (size_t round = 0; round < 4; round++) {
        for (size_t i = 0; i < 80; i++) {
            add(meta);
        }
        compact_stores();
        assert_in_range(quiet_bytes(&period.quiet), 0, LIMIT + LIMIT / 8);
    }
    assert_true(quiet_bytes(&period.quiet) > LIMIT - LIMIT / 8);
    return first;
}

static int version_count(void *context, const struct volume_series_change *version)
{
    (void)version;
    ++*(size_t *)context;
    return 0;
}

static size_t versions_of(size_t key)
{
    size_t n = 0;
    assert_int_equal(period_sync(&period), 0);
    assert_int_equal(
        period_versions(&period, &key, sizeof(key), PRESENT, PERIOD_WITH_GAPS, version_count, &n),
        0);
    return n;
}

TEST_WITH(a_version_gives_way_only_to_quieter_keys, set_up, tear_down)
{
    static const uint64_t writes[] = {5000, 300, 40, 30, 12, 3, 2};
    const size_t n = sizeof(writes) / sizeof(writes[0]);
    for (size_t i = 0; i < n; i++) {
        add(settled(writes[i]));
    }
    for (size_t i = 0; i < n; i++) {
        const size_t first = flood(settled(writes[i]));
        for (size_t key = first; key < first + 80; key++) {
            assert_int_equal(versions_of(key), 1);
        }
        for (size_t key = i; key < n; key++) {
            assert_int_equal(versions_of(key), 1);
        }
        restart();
    }
}

TEST_WITH(keys_that_have_become_busy_give_their_room_up, set_up, tear_down)
{
    const size_t stays = add(settled(2)), deleted = add(settled(2)), first = flood(settled(2));
    assert_int_equal(versions_of(add(settled(40))), 0);
    keys[stays] = settled(QUIET_VERSIONS);
    keys[deleted].version = 0;
    for (size_t key = first; key < n_keys; key++) {
        keys[key] = settled(QUIET_VERSIONS + 1);
    }
    period.journal.writer.place.revision++;
    portion_compact(&period.quiet, true);
    assert_int_equal(versions_of(first), 0);
    assert_int_equal(versions_of(flood(settled(40))), 1);
    assert_int_equal(versions_of(stays), 1);
    assert_int_equal(versions_of(deleted), 1);
}

TEST_WITH(new_keys_that_are_still_written_take_only_a_part, set_up, tear_down)
{
    const size_t old = flood(settled(40));
    assert_int_equal(versions_of(flood(rising(4))), 1);
    assert_int_equal(versions_of(old + 50), 1);
    assert_int_equal(versions_of(add(rising(16))), 1);
}

TEST_WITH(they_still_come_before_much_busier_keys, set_up, tear_down)
{
    flood(settled(200));
    assert_int_equal(versions_of(flood(rising(30)) + 50), 1);
}

TEST_WITH(a_burst_gets_all_the_room_of_busier_keys, set_up, tear_down)
{
    size_t n = 0;
    for (size_t key = flood(settled(200)); key < n_keys; key++) {
        n += versions_of(key);
    }
    for (size_t i = 0; i < n - n / 10; i++) {
        add(settled(2));
    }
    compact_stores();
    assert_int_equal(versions_of(n_keys - 1), 1);
}

TEST_WITH(an_overfull_store_takes_only_much_quieter_keys, set_up, tear_down)
{
    flood(settled(4));
    for (size_t i = 0; i < 200; i++) {
        add(settled(3));
    }
    assert_in_range(quiet_bytes(&period.quiet), LIMIT, LIMIT + LIMIT / 4);
    restart(); /* Now all stored versions count as busy */
    assert_int_equal(versions_of(add(settled(3))), 1);
}

TEST_WITH(a_few_busier_keys_stay_beside_many_quieter_ones, set_up, tear_down)
{
    const size_t few = add(settled(40));
    flood(settled(3));
    flood(settled(2));
    assert_int_equal(versions_of(few), 1);
}

TEST_WITH(writes_before_the_age_do_not_count, set_up, tear_down)
{
    period.journal.writer.volume.first_ms = 1;
    period.journal.writer.volume.last_ms = AGE_MS;
    const size_t old = flood(settled(300));
    flood((struct tiers_meta){
        .create_revision = PRESENT - SPAN, .mod_revision = PRESENT - SPAN + 20, .version = 20});
    assert_int_equal(versions_of(old + 50), 1);
}

TEST_WITH(versions_count_as_they_are_stored, set_up, tear_down)
{
    static const char zeros[32 << 10];
    value_bytes = sizeof(zeros);
    for (; n_keys < 50; n_keys++) {
        keys[n_keys] = settled(2);
        offer(n_keys, zeros);
    }
    value_bytes = 4096;
    flood(settled(40));
    flood(settled(20));
    assert_int_equal(versions_of(49), 1);
}

TEST_WITH(moved_versions_expire_in_time, set_up, tear_down)
{
    const size_t old = add(settled(2));
    now_ms += AGE_MS / 2;
    const size_t young = add(settled(2));
    flood(settled(40));
    flood(settled(20));
    assert_int_equal(quiet_expire(&period.quiet, AGE_MS), 0);
    assert_int_equal(versions_of(old), 0);
    assert_int_equal(versions_of(young), 1);
}

/* Twice, for both directions between the stores. Key 0 has versions on both sides of the cut. */
TEST_WITH(a_move_goes_on_after_a_start, set_up, tear_down)
{
    bytes_max = 64 * LIMIT;
    restart();
    value_bytes = 256;
    add(settled(2));
    for (size_t round = 0; round < 2; round++) {
        while (quiet_bytes(&period.quiet) < 7 * LIMIT) {
            keys[add(settled(2))] = settled(100);
        }
        keys[0].version++;
        offer(0, NULL);
        for (size_t i = 0; version_store_bytes(period.quiet.next) == 0; i++) {
            assert_true(i < 100);
            compact_stores();
        }
        restart();
        assert_int_equal(period.quiet.phase, QUIET_MOVES);
        keys[0].version++;
        offer(0, NULL);
        for (size_t i = 0; i < 5; i++) {
            assert_int_equal(versions_of(0), keys[0].version - 1);
            compact_stores();
        }
        assert_true(quiet_bytes(&period.quiet) < LIMIT);
    }
}

/* Under steady writes a version store is always overfull again soon, and each move copies all of
 * it. */
TEST_WITH(a_large_version_store_takes_quieter_versions_while_it_rests, set_up, tear_down)
{
    bytes_max = 64 * LIMIT;
    restart();
    value_bytes = 256;
    for (uint64_t writes = 200; writes >= 50; writes /= 2) {
        while (quiet_bytes(&period.quiet) < (writes == 200 ? 7 : 10) * LIMIT) {
            add(settled(writes));
        }
        compact_stores();
        assert_true((period.quiet.phase == QUIET_RESTS) == (writes != 200));
        assert_int_equal(versions_of(n_keys - 1), 1);
        for (size_t i = 0;
             period.quiet.phase != QUIET_RESTS || quiet_bytes(&period.quiet) > 9 * LIMIT; i++) {
            assert_true(i < 200);
            compact_stores();
        }
    }
}

TEST_WITH(damage_costs_the_rest_of_its_volume, set_up, tear_down)
{
    char path[TEMP_FOLDER_PATH_BYTES + 64];
    flood(settled(40));
    const size_t last = add(settled(2));
    snprintf(path, sizeof(path), "%s/" VOLUME_NAME, period.quiet.kept->directory,
             (unsigned long long)period.quiet.kept->series.volumes[0].number);
    const int fd = open(path, O_WRONLY);
    assert_int_equal(pwrite(fd, "damage", 6, 10000), 6);
    close(fd);
    flood(settled(20));
    assert_int_equal(versions_of(0), 0);
    assert_int_equal(versions_of(last), 1);
}

/* ---- Authorship ---- */

static size_t authorship_add(uint64_t writes, const char *author)
{
    const size_t key = n_keys++;
    char user[100];
    random_text(key, user, sizeof(user));
    keys[key] = settled(writes);
    const struct volume_series_change version = {
        .key = &key,
        .key_len = sizeof(key),
        .revision = writes,
        .entry = {.op = {.type = COMMAND_OP_PUT, .value = "value", .value_len = 5},
                  .author = author,
                  .author_len = strlen(author),
                  .signature = {.user = user, .user_len = sizeof(user)},
                  .put = {.created = 1, .version = writes}}};
    assert_int_equal(quiet_keep_authorship(&period.authorship, &version), 0);
    return key;
}

/* Offers twice what there is room for. Returns the first key. */
static size_t authorship_flood(uint64_t writes, const char *author)
{
    const size_t first = n_keys;
    period.authorship.find = key_find;
    for (size_t round = 0; round < 4; round++) {
        for (size_t i = 0; i < 600; i++) {
            authorship_add(writes, author);
        }
        now_ms += 6000;
        period.journal.writer.place.revision++;
        portion_compact(&period.authorship, false);
        assert_in_range(quiet_bytes(&period.authorship), 0, LIMIT / 4 + LIMIT / 8);
    }
    return first;
}

static bool has_authorship(size_t key)
{
    uint64_t place = UINT64_MAX;
    size_t n = 0;
    assert_int_equal(version_store_find(period.authorship.kept, &key, sizeof(key), PRESENT, &place,
                                        version_count, &n),
                     0);
    return n > 0;
}

TEST_WITH(authorship_with_a_name_come_first_and_those_of_deleted_keys_last, set_up, tear_down)
{
    const size_t nameless = authorship_flood(1, "");
    assert_true(has_authorship(nameless));
    const size_t first = authorship_flood(1, "ann");
    assert_true(has_authorship(first + 100));
    assert_false(has_authorship(nameless + 500));
    for (size_t key = first + 1; key < n_keys; key++) {
        keys[key] = (struct tiers_meta){0};
    }
    const size_t busier = authorship_flood(30, "bob");
    assert_true(has_authorship(first));
    assert_true(has_authorship(busier + 700));
}
