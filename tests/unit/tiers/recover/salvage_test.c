/* A salvage gives up what is unreadable, never brings an older version back, and keeps all the rest. */
#include "lib/test.h"

#include "base/key.h"
#include "lib/random.h"
#include "tiers/record/ranges.h"
#include "tiers/record/record.h"
#include "tiers/recover/readable.h"
#include "tiers/salvage.h"
#include "tiers/warm/block/item.h"
#include "tiers/warm/merge.h"
#include "tiers/warm/private.h"
#include "unit/tiers/old_formats.h"
#include "unit/tiers/warm/fixture.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define KEYS        2000
#define VALUE_BYTES 100
#define SEGMENT     7
#define PAGE_BYTES  4096

static struct {
    uint64_t revision, state_hash;
    uint64_t revisions[KEYS]; /* 0: deleted */
    uint64_t digests[KEYS];
    size_t n_keys_lost, n_ranges, n_records;
    char after[16], before[16];
    size_t before_len;
} story;

static const char *key_of(size_t number)
{
    static char key[16];
    snprintf(key, sizeof(key), "k%04zu", number);
    return key;
}

static bool is_cold(size_t number)
{
    return number % 10 == 9;
}

static uint64_t item_put(struct warm_write *write, enum tiers_space space, const char *key,
                         const void *value, size_t value_len, bool cold)
{
    const uint64_t revision = ++story.revision;
    struct warm_item item = {
        .cold = cold,
        .meta = {.create_revision = revision, .mod_revision = revision, .version = 1},
        .value = value,
        .value_len = (uint32_t)value_len,
        .location = {.segment = SEGMENT, .offset = revision * 200, .bytes = 200}};
    item.digest =
        record_digest(space, key, strlen(key), value, value_len, &item.meta, &item.claims);
    item.until = space == WARM_SPACE_KEPT ? revision + 1 : 0;
    assert_int_equal(warm_put(write, space, key, strlen(key), &item), 0);
    story.state_hash += space != WARM_SPACE_KEPT ? item.digest : 0;
    return item.digest;
}

static void commit(struct warm_write *write)
{
    const struct tiers_position position = {
        .index = story.revision, .revision = story.revision, .state_hash = story.state_hash};
    assert_int_equal(warm_segment_put(write, SEGMENT, 1u << 30), 0);
    assert_int_equal(warm_set_position(write, &position), 0);
    assert_int_equal(warm_write_commit(write), 0);
}

/* One run. With `deletes`, every 14th key goes. */
static void keys_write(struct fixture *f, size_t step, bool deletes)
{
    struct warm_write *write = begin(f);
    for (size_t i = 0; i < KEYS; i += step) {
        unsigned char value[VALUE_BYTES];
        story.state_hash -= story.digests[i];
        story.digests[i] = story.revisions[i] = 0;
        if (deletes && i % 14 == 0) {
            assert_int_equal(warm_delete(write, TIERS_SPACE_USER, key_of(i), 5), 0);
            continue;
        }
        random_mix_fill(story.revision + 1, value, sizeof(value));
        story.digests[i] =
            item_put(write, TIERS_SPACE_USER, key_of(i), value, sizeof(value), is_cold(i));
        story.revisions[i] = story.revision;
    }
    commit(write);
}

static void story_write(struct fixture *f)
{
    bool is_last = false;
    memset(&story, 0, sizeof(story));
    keys_write(f, 1, false);
    struct warm_write *write = begin(f);
    item_put(write, TIERS_SPACE_SYSTEM, "Refers1", "k1001", 5, false);
    item_put(write, TIERS_SPACE_SYSTEM, "Refers2", "k1990", 5, false);
    item_put(write, TIERS_SPACE_SYSTEM, "Spare", "a spare value", 13, false);
    item_put(write, TIERS_SPACE_SYSTEM, "Token", "a replaced value", 16, false);
    item_put(write, TIERS_SPACE_SYSTEM, "vital", "a vital value", 13, false);
    item_put(write, WARM_SPACE_KEPT, "kept", "a kept value", 12, false);
    commit(write);
    while (!is_last) {
        assert_int_equal(warm_major_step(f->warm, WARM_MERGE_BYTES, &is_last), 0);
    }
}

static int story_set_up(void **state)
{
    *state = fixture_make(false);
    story_write(*state);
    return 0;
}

/* Only in an item block does each item have a checksum of its own. */
static int item_blocks_set_up(void **state)
{
    struct fixture *f = *state = fixture_make(false);
    writes_old_formats = true;
    story_write(f);
    writes_old_formats = false;
    return 0;
}

/* ---- Damage ---- */

enum harm { FLIP_VALUE, FLIP_ITEM, FLIP_DIRECTORY, ZERO_SECTOR };

static void harm(struct fixture *f, const void *value, size_t value_len, enum harm how)
{
    static unsigned char page[PAGE_BYTES];
    char path[TEMP_FOLDER_PATH_BYTES + 16];
    size_t hits = 0;
    snprintf(path, sizeof(path), "%s/data.mdb", f->folder);
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    for (off_t at = 0; pread(fd, page, PAGE_BYTES, at) == PAGE_BYTES; at += PAGE_BYTES) {
        unsigned char *found = memmem(page, PAGE_BYTES, value, value_len);
        if (found != NULL) {
            *(how == FLIP_VALUE ? found : how == FLIP_ITEM ? found - 1 : page + 32) ^= 1;
            memset(page, 0, how == ZERO_SECTOR ? 512 : 0);
            assert_int_equal(pwrite(fd, page, PAGE_BYTES, at), PAGE_BYTES);
            hits++;
        }
    }
    assert_true(hits > 0);
    close(fd);
}

static void revision_harm(struct fixture *f, uint64_t revision, enum harm how)
{
    unsigned char value[VALUE_BYTES];
    random_mix_fill(revision, value, sizeof(value));
    harm(f, value, sizeof(value), how);
}

/* ---- Salvage ---- */

static enum tiers_salvage_role role_of(const void *key, size_t key_len)
{
    const char first = key_len > 0 ? *(const char *)key : 'v';
    return first == 'R'   ? TIERS_SALVAGE_REFERS
           : first == 'S' ? TIERS_SALVAGE_SPARE
           : first == 'T' ? TIERS_SALVAGE_REPLACED
                          : TIERS_SALVAGE_VITAL;
}

static size_t stand_in(const void *key, size_t key_len, uint64_t revision,
                       unsigned char ret_value[TIERS_STAND_IN_BYTES_MAX])
{
    (void)revision;
    memcpy(ret_value, key, key_len);
    return key_len;
}

static void on_loss(void *context, const struct tiers_loss *loss)
{
    (void)context;
    if (loss->space == TIERS_SPACE_SYSTEM) {
        story.n_records++;
    } else if (!loss->is_range) {
        story.n_keys_lost++;
    } else {
        story.n_ranges++;
        snprintf(story.after, 16, "%.*s", (int)loss->key.len, (const char *)loss->key.bytes);
        snprintf(story.before, 16, "%.*s", (int)loss->before.len, (const char *)loss->before.bytes);
        story.before_len = loss->before.len;
    }
}

static int digest_note(void *context, enum tiers_space space, const MDB_val *key,
                       const struct warm_item *item)
{
    char number[5] = "";
    if (space == TIERS_SPACE_USER && !warm_item_is_lost(item)) {
        memcpy(number, (const char *)key->mv_data + 1, 4);
        ((uint64_t *)context)[strtoul(number, NULL, 10)] = item->digest;
    }
    return 0;
}

/* A checkpoint sends the rows of a pass, and the cold records that a look-up finds. */
static void lookups_expect(const struct tiers_salvage_options *options)
{
    uint64_t digests[KEYS] = {0}, state_hash;
    struct readable *readable = NULL;
    struct warm_copy *copy = NULL;
    struct warm *warm = NULL;
    bool lacks_vital;
    char text[256];
    assert_int_equal(warm_open_damaged(options->warm_dir, &warm, text, sizeof(text)), 0);
    assert_int_equal(warm_copy_open(warm, &copy), 0);
    if (readable_open(copy, options, &readable, &lacks_vital) == 0) {
        assert_int_equal(readable_pass(readable, digest_note, digests, &state_hash), 0);
        for (size_t i = 0; i < KEYS; i++) {
            const MDB_val key = warm_val(key_of(i), 5);
            struct warm_item item;
            const int error = readable_get(readable, TIERS_SPACE_USER, &key, &item);
            assert_int_equal(error == 0 && !warm_item_is_lost(&item) ? item.digest : 0, digests[i]);
        }
    }
    readable_close(readable);
    warm_copy_close(copy);
    warm_close(warm);
}

static int salvage(struct fixture *f, bool is_preview)
{
    const struct tiers_salvage_options options = {f->folder, is_preview, role_of, NULL,
                                                  stand_in,  on_loss,    NULL,    NULL};
    if (f->warm != NULL) {
        warm_close(f->warm);
        f->warm = NULL;
    }
    lookups_expect(&options);
    story.n_keys_lost = story.n_ranges = story.n_records = 0;
    return tiers_salvage(&options, f->text, sizeof(f->text));
}

static int get(struct fixture *f, enum tiers_space space, const char *key,
               struct warm_item *ret_item)
{
    struct warm_read *read = NULL;
    const void *value = NULL;
    assert_int_equal(warm_read_open(f->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    int error = warm_get(read, space, key, strlen(key), ret_item);
    if (error == 0 && !ret_item->cold && space != WARM_SPACE_KEPT) {
        error = warm_value_checked(read, space, key, strlen(key), ret_item, &value);
    }
    warm_read_close(read);
    return error;
}

/* Returns the number of keys that are gone. */
static size_t rest_expect(struct fixture *f)
{
    size_t n_gone = 0, n_lost = 0, n_cold = 0;
    struct warm_item item;
    struct warm_usage usage;
    reopen(f);
    assert_true(warm_adds_up(f->warm));
    for (size_t i = 0; i < KEYS; i++) {
        const int error = get(f, TIERS_SPACE_USER, key_of(i), &item);
        const bool is_in_range = story.n_ranges > 0 && strcmp(key_of(i), story.after) > 0 &&
                                 key_compare(key_of(i), 5, story.before, story.before_len) < 0;
        if (error == 0) {
            assert_int_equal(item.meta.mod_revision, story.revisions[i]);
            n_cold += item.cold;
        } else if (error == TIERS_CORRUPT) {
            assert_true(warm_item_is_lost(&item) && (is_in_range || story.n_ranges == 0));
            n_lost++;
        } else if (story.revisions[i] != 0) {
            assert_true(is_in_range);
            n_gone++;
        }
    }
    assert_int_equal(n_lost, story.n_keys_lost);
    warm_usage(f->warm, &usage);
    assert_int_equal(usage.cold_live_bytes, 200 * n_cold);
    assert_int_equal(get(f, WARM_SPACE_KEPT, "kept", &item), 0);
    assert_int_equal(get(f, TIERS_SPACE_SYSTEM, "Refers2", &item), 0);
    return n_gone;
}

TEST_WITH(a_damaged_item_loses_only_its_key, item_blocks_set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct warm_item item;
    assert_int_equal(salvage(f, false), TIERS_NOT_FOUND);
    revision_harm(f, story.revisions[1001], FLIP_ITEM);
    assert_int_equal(salvage(f, true), 0);
    assert_int_equal(salvage(f, false), 0);
    assert_int_equal(story.n_keys_lost, 1);
    assert_int_equal(rest_expect(f), 0);
    assert_int_equal(get(f, TIERS_SPACE_SYSTEM, "Refers1", &item), TIERS_NOT_FOUND);
    assert_int_equal(salvage(f, false), TIERS_NOT_FOUND);
}

TEST_WITH(a_zeroed_sector_in_the_base_loses_a_narrow_range, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    keys_write(f, 7, true);
    revision_harm(f, story.revisions[1002], ZERO_SECTOR);
    assert_int_equal(salvage(f, false), 0);
    assert_int_equal(story.n_ranges, 1);
    assert_in_range(rest_expect(f), 1, 50);
}

TEST_WITH(a_damaged_newer_run_brings_no_older_version_back, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    keys_write(f, 7, true);
    revision_harm(f, story.revisions[1001], FLIP_DIRECTORY);
    assert_int_equal(salvage(f, false), 0);
    assert_true(story.n_keys_lost > 0);
    assert_int_equal(rest_expect(f), 0);
}

/* A merge takes the middle out of a newer run. */
static void run_cut(struct fixture *f)
{
    unsigned char from[] = "k0500", to[] = "k1480";
    const struct record_range middle = {.from = {from, 5}, .to = {to, 5}};
    struct warm_span *span = warm_span_new(&middle);
    keys_write(f, 1, false);
    for (bool is_done = false; !is_done;) {
        assert_int_equal(warm_span_step(f->warm, span, WARM_MERGE_BYTES, &is_done), 0);
    }
    free(span);
}

static void damage_is_narrow(struct fixture *f, size_t number)
{
    revision_harm(f, story.revisions[number], FLIP_DIRECTORY);
    assert_int_equal(salvage(f, false), 0);
    assert_in_range(story.n_keys_lost + rest_expect(f), 1, 50);
}

TEST_WITH(the_block_before_a_cut_loses_no_key_that_has_left_the_run, story_set_up, tear_down)
{
    run_cut(*test_state);
    damage_is_narrow(*test_state, 498);
}

TEST_WITH(nor_does_the_block_behind_it, story_set_up, tear_down)
{
    run_cut(*test_state);
    damage_is_narrow(*test_state, 1482);
}

TEST_WITH(nor_does_it_after_a_minor_merge, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    run_cut(f);
    for (int i = 0; i < 10; i++) {
        keys_write(f, KEYS - 1, false);
    }
    assert_true(warm_minor_due(f->warm, 1));
    while (warm_minor_due(f->warm, 1)) {
        assert_int_equal(warm_minor_step(f->warm, 1, WARM_MERGE_BYTES), 0);
    }
    assert_int_equal(f->warm->runs->n, 2);
    damage_is_narrow(f, 1484);
}

static int lost_count(void *context, enum tiers_space space, const MDB_val *key,
                      const struct warm_item *item)
{
    *(size_t *)context += warm_item_is_lost(item);
    return 0;
}

/* The backup of a running node. The damaged block spans a third of all keys, and has about 30. */
TEST_WITH(the_filter_of_a_sparse_run_clears_the_keys_that_it_lacks, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    const struct tiers_salvage_options options = {f->folder, false,   role_of, NULL,
                                                  stand_in,  on_loss, NULL,    NULL};
    struct readable *readable = NULL;
    struct warm_copy *copy = NULL;
    uint64_t state_hash;
    size_t n_lost = 0;
    bool lacks_vital;
    keys_write(f, 20, false);
    revision_harm(f, story.revisions[100], FLIP_DIRECTORY);
    assert_int_equal(warm_copy_open(f->warm, &copy), 0);
    assert_int_equal(readable_open(copy, &options, &readable, &lacks_vital), 0);
    assert_int_equal(readable_pass(readable, lost_count, &n_lost, &state_hash), 0);
    assert_in_range(n_lost, 20, 60);
    readable_close(readable);
    warm_copy_close(copy);
}

static void alone_set(struct fixture *f)
{
    warm_overwrite_allow(f->warm, true);
}

/* A close writes nothing, so this also holds after a crash. */
TEST_WITH(it_does_so_after_a_close, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    alone_set(f);
    keys_write(f, 20, false);
    reopen(f);
    revision_harm(f, story.revisions[100], FLIP_DIRECTORY);
    assert_int_equal(salvage(f, false), 0);
    assert_in_range(story.n_keys_lost + rest_expect(f), 20, 60);
}

/* As after a power failure: the run has gone but not its file, and another one has its id and its size. */
TEST_WITH(the_filter_of_an_earlier_run_does_not_count, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    const int fd = open(f->folder, O_RDONLY | O_CLOEXEC);
    alone_set(f);
    keys_write(f, 1997, false);
    for (int is_alone = 1; is_alone >= 0; is_alone--) {
        assert_int_equal(linkat(fd, "filter.1", fd, "earlier", 0), 0);
        for (bool is_last = false; !is_last;) {
            assert_int_equal(warm_major_step(f->warm, WARM_MERGE_BYTES, &is_last), 0);
        }
        assert_int_equal(faccessat(fd, "filter.1", F_OK, 0), -1);
        warm_overwrite_allow(f->warm, is_alone);
        keys_write(f, 1995 + (size_t)is_alone, false);
        assert_int_equal(renameat(fd, "earlier", fd, "filter.1"), 0);
        assert_int_equal(rest_expect(f), 0);
        alone_set(f);
        commit(begin(f));
    }
    close(fd);
}

TEST_WITH(a_block_of_garbage_loses_nothing, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    keys_write(f, 1, false);
    const uint64_t revision = story.revisions[1000];
    keys_write(f, 1, false);
    revision_harm(f, revision, FLIP_DIRECTORY);
    assert_int_equal(salvage(f, false), 0);
    assert_int_equal(story.n_keys_lost + story.n_ranges, 0);
    assert_int_equal(rest_expect(f), 0);
}

TEST_WITH(system_values_go_by_their_roles, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct warm_item item;
    harm(f, "a spare value", 13, FLIP_VALUE);
    harm(f, "a replaced value", 16, FLIP_VALUE);
    assert_int_equal(salvage(f, false), 0);
    assert_int_equal(story.n_records, 2);
    assert_int_equal(rest_expect(f), 0);
    assert_int_equal(get(f, TIERS_SPACE_SYSTEM, "Spare", &item), TIERS_NOT_FOUND);
    assert_int_equal(get(f, TIERS_SPACE_SYSTEM, "Token", &item), 0);
    assert_int_equal(item.value_len, strlen("Token"));

    harm(f, "a vital value", 13, FLIP_VALUE);
    assert_int_equal(salvage(f, false), TIERS_CORRUPT);
    assert_non_null(strstr(f->text, "a record that the state needs"));
    assert_non_null(strstr(f->text, " (found at recover/readable.c:"));
}

TEST_WITH(a_range_that_may_have_vital_keys_is_refused, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    unsigned char value[3000];
    struct warm_write *write = begin(f);
    random_mix_fill(0, value, sizeof(value));
    item_put(write, TIERS_SPACE_USER, "z1", value, 1500, false);
    item_put(write, TIERS_SPACE_USER, "z2", value + 1500, 1500, false);
    item_put(write, TIERS_SPACE_SYSTEM, "vital", "a newer value", 13, false);
    commit(write);
    harm(f, value, 100, FLIP_DIRECTORY);
    assert_int_equal(salvage(f, false), TIERS_CORRUPT);
    assert_true(story.n_records > 0);
}

TEST_WITH(damage_behind_a_crowd_of_runs_stops_no_write, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct warm_usage usage;
    keys_write(f, 7, false);
    revision_harm(f, story.revisions[1001], FLIP_DIRECTORY);
    warm_overwrite_allow(f->warm, true);
    for (int i = 0; i < 100; i++) {
        keys_write(f, KEYS - 1, false); /* At 40 runs, a write merges first */
    }
    warm_usage(f->warm, &usage);
    assert_true(usage.runs <= 40);
}

TEST_WITH(merges_and_walks_go_on_beside_a_damaged_run, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct warm_item item;
    struct warm_usage usage;
    struct warm_read *read = NULL;
    size_t n_met = 0, n_readable = 0, key_len = 0;
    const void *key = NULL;
    keys_write(f, 7, false);
    revision_harm(f, story.revisions[1001], FLIP_DIRECTORY);
    for (int i = 0; i < 100; i++) {
        keys_write(f, KEYS - 1, false);
        while (warm_minor_due(f->warm, 3)) {
            const int error = warm_minor_step(f->warm, 3, WARM_MERGE_BYTES);
            assert_true(error == 0 ||
                        (error == TIERS_CORRUPT && ++n_met == 1 && warm_runs_freeze(f->warm)));
        }
    }
    warm_usage(f->warm, &usage);
    assert_true(n_met == 1 && usage.runs < 12);
    assert_int_equal(get(f, TIERS_SPACE_USER, "k1001", &item), TIERS_CORRUPT);
    assert_int_equal(warm_read_open(f->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    while (warm_next_readable(read, TIERS_SPACE_USER, key, key_len, &key, &key_len, &item) == 0) {
        char number[5] = "";
        memcpy(number, (const char *)key + 1, 4);
        assert_int_equal(item.meta.mod_revision, story.revisions[strtoul(number, NULL, 10)]);
        n_readable++;
    }
    warm_read_close(read);
    assert_in_range(n_readable, KEYS - 7 * 50, KEYS - 1);
}
