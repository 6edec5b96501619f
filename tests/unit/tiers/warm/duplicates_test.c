/* An index that is alone loses no system key to damage in one row, and keeps no duplicate beyond its row. */
#include "lib/test.h"

#include "fixture.h"
#include "lib/random.h"
#include "tiers/record/record.h"
#include "tiers/salvage.h"
#include "tiers/warm/duplicates.h"
#include "tiers/warm/merge.h"
#include "tiers/warm/private.h"
#include "tiers/warm/sweep.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define SPACES       3
#define KEYS         120 /* In each space */
#define KEY_BYTES    5   /* A system key has its NUL, which looks like a zeroed end of a name */
#define VALUE_MAX    12000
#define SECTOR_BYTES 512
#define PLACES_MAX   1000

static struct {
    struct random random;
    struct tiers_position position;
    uint64_t digests[SPACES][KEYS]; /* 0: absent */
    struct place {
        size_t offset, bytes;
    } places[PLACES_MAX];
    size_t n_places;
} story;

static const char *key_of(size_t number)
{
    static char key[24];
    snprintf(key, sizeof(key), "k%03zu", number);
    return key;
}

static size_t key_len_in(enum tiers_space space)
{
    return KEY_BYTES - (space != TIERS_SPACE_SYSTEM);
}

static void alone_set(struct fixture *f, bool is_alone)
{
    warm_sync_skip(f->warm);
    warm_overwrite_allow(f->warm, is_alone);
}

static int story_set_up(void **state)
{
    memset(&story, 0, sizeof(story));
    story.random = random_new();
    alone_set(*state = fixture_make(false), true);
    return 0;
}

static uint64_t key_put(struct warm_write *write, enum tiers_space space, size_t number)
{
    static unsigned char value[VALUE_MAX];
    const uint64_t revision = ++story.position.revision;
    struct warm_item item = {.meta = {.create_revision = 1, .mod_revision = revision, .version = 1},
                             .until = space == WARM_SPACE_KEPT ? revision + 1 : 0,
                             .value = value,
                             .value_len = number % 40 == 7   ? VALUE_MAX
                                          : number % 40 == 9 ? 2500
                                                             : 100};
    random_fill(&story.random, value, item.value_len);
    item.digest = record_digest(space, key_of(number), key_len_in(space), value, item.value_len,
                                &item.meta, &item.claims);
    assert_int_equal(warm_put(write, space, key_of(number), key_len_in(space), &item), 0);
    return item.digest;
}

/* One run, which has one key in `share`. */
static void run_write(struct fixture *f, uint64_t share, uint64_t deleted_eighths)
{
    struct warm_write *write = begin(f);
    story.position.state_hash = 0;
    for (enum tiers_space space = 0; space < SPACES; space++) {
        for (size_t i = 0; i < KEYS; i++) {
            uint64_t *digest = &story.digests[space][i];
            const bool changes = random_below(&story.random, share) == 0;
            if (changes && random_below(&story.random, 8) < deleted_eighths) {
                assert_int_equal(warm_delete(write, space, key_of(i), key_len_in(space)), 0);
                *digest = 0;
            } else if (changes) {
                *digest = key_put(write, space, i);
            }
            story.position.state_hash += space != WARM_SPACE_KEPT ? *digest : 0;
        }
    }
    assert_int_equal(warm_set_position(write, &story.position), 0);
    assert_int_equal(warm_write_commit(write), 0);
}

static void runs_write(struct fixture *f)
{
    bool is_last;
    run_write(f, 1, 0);
    for (int i = 0; i < 20; i++) {
        run_write(f, 2 + random_below(&story.random, 20), 1);
        assert_int_equal(i % 2 == 0 ? warm_minor_step(f->warm, 3, 20000)
                                    : warm_major_step(f->warm, 20000, &is_last),
                         0);
    }
}

static void all_merge(struct fixture *f)
{
    bool is_last;
    assert_int_equal(warm_major_step(f->warm, UINT64_MAX, &is_last), 0);
    assert_int_equal(warm_major_step(f->warm, UINT64_MAX, &is_last), 0);
}

static void system_keys_expect(struct fixture *f)
{
    struct warm_read *read = NULL;
    struct warm_item item;
    const void *key = NULL, *value;
    size_t key_len = 0;
    assert_int_equal(warm_read_open(f->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    for (size_t i = 0; i < KEYS; i++) {
        const uint64_t digest = story.digests[TIERS_SPACE_SYSTEM][i];
        assert_int_equal(warm_get(read, TIERS_SPACE_SYSTEM, key_of(i), KEY_BYTES, &item),
                         digest != 0 ? 0 : TIERS_NOT_FOUND);
        for (int way = 0; way < 2 && digest != 0; way++) {
            assert_true(way == 0 || warm_next(read, TIERS_SPACE_SYSTEM, key, key_len, &key,
                                              &key_len, &item) == 0);
            assert_int_equal(item.digest, digest);
            assert_int_equal(
                warm_value_checked(read, TIERS_SPACE_SYSTEM, key_of(i), KEY_BYTES, &item, &value),
                0);
        }
    }
    assert_int_equal(warm_next(read, TIERS_SPACE_SYSTEM, key, key_len, &key, &key_len, &item),
                     TIERS_NOT_FOUND);
    warm_read_close(read);
}

/* ---- Damage ---- */

/* Of bytes in the map. */
static size_t offset_of(const void *bytes)
{
    char line[TEMP_FOLDER_PATH_BYTES + 200], *rest = NULL;
    FILE *maps = fopen("/proc/self/maps", "re");
    uintptr_t first;
    do {
        assert_non_null(fgets(line, sizeof(line), maps));
        first = strtoull(line, &rest, 16);
    } while (strtoull(rest + 1, NULL, 16) <= (uintptr_t)bytes);
    fclose(maps);
    return (uintptr_t)bytes - first;
}

/* Those of the rows of the tree whose keys begin like this. */
static void places_add(struct fixture *f, MDB_dbi tree, const char *prefix, size_t n)
{
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    MDB_val key, row;
    assert_int_equal(mdb_txn_begin(f->warm->env, NULL, MDB_RDONLY, &txn), 0);
    assert_int_equal(mdb_cursor_open(txn, tree, &cursor), 0);
    while (mdb_cursor_get(cursor, &key, &row, MDB_NEXT) == 0) {
        if (key.mv_size >= n && memcmp(key.mv_data, prefix, n) == 0) {
            assert_true(story.n_places < PLACES_MAX);
            story.places[story.n_places++] = (struct place){offset_of(row.mv_data), row.mv_size};
        }
    }
    mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
}

static int file_of(const struct fixture *f)
{
    char path[TEMP_FOLDER_PATH_BYTES + 16];
    snprintf(path, sizeof(path), "%s/data.mdb", f->folder);
    return open(path, O_RDWR | O_CLOEXEC);
}

/* Exchanges the bytes with those of the file. So a second call undoes the first. */
static void bytes_swap(struct fixture *f, size_t offset, unsigned char *bytes, size_t n)
{
    unsigned char before[SECTOR_BYTES];
    const int fd = file_of(f);
    assert_int_equal(pread(fd, before, n, (off_t)offset), n);
    assert_int_equal(pwrite(fd, bytes, n, (off_t)offset), n);
    memcpy(bytes, before, n);
    close(fd);
}

static void bit_flip(struct fixture *f, size_t offset)
{
    unsigned char byte = 0;
    bytes_swap(f, offset, &byte, 1);
    byte ^= 1;
    bytes_swap(f, offset, &byte, 1);
}

static bool has_own_page(const struct place *place)
{
    return place->bytes > WARM_BLOCK_PAGE_BYTES / 2;
}

static void each_row_damage(struct fixture *f)
{
    places_add(f, f->warm->trees[WARM_TREE_BLOCKS], "", 0);
    places_add(f, f->warm->trees[WARM_TREE_VALUES], "", 0);
    assert_true(story.n_places > 10);
    for (const struct place *at = story.places; at < story.places + story.n_places; at++) {
        const size_t offset = at->offset + random_below(&story.random, at->bytes);
        const size_t sector = at->offset / SECTOR_BYTES * SECTOR_BYTES;
        unsigned char zeros[SECTOR_BYTES] = {0};
        bit_flip(f, offset);
        system_keys_expect(f);
        bit_flip(f, offset);
        if (has_own_page(at)) {
            warm_close(f->warm);
            f->warm = NULL;
            bytes_swap(f, sector, zeros, SECTOR_BYTES);
            assert_int_equal(warm_open_tolerant(f->folder, MAP_BYTES, 0, &f->warm), 0);
            system_keys_expect(f);
            bytes_swap(f, sector, zeros, SECTOR_BYTES);
        }
    }
}

/* ---- Tests ---- */

TEST_WITH(no_single_damaged_row_hides_a_system_key, story_set_up, tear_down)
{
    runs_write(*test_state);
    each_row_damage(*test_state);
}

static void duplicates_complete(struct fixture *f)
{
    for (int steps = 0; warm_duplicates_due(f->warm); steps++) {
        assert_true(steps < 1000);
        assert_int_equal(warm_duplicates_step(f->warm, 20000), 0);
    }
}

TEST_WITH(rows_from_a_time_in_a_cluster_get_duplicates_too, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    duplicates_complete(f);
    alone_set(f, false);
    runs_write(f);
    alone_set(f, true);
    duplicates_complete(f);
    each_row_damage(f);
}

TEST_WITH(a_merge_takes_the_intact_copy, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    run_write(f, 1, 0);
    places_add(f, f->warm->trees[WARM_TREE_BLOCKS], "\1\1", 2);
    for (size_t i = 0; i < story.n_places; i++) {
        bit_flip(f, story.places[i].offset + story.places[i].bytes - 1);
    }
    all_merge(f);
    system_keys_expect(f);
}

TEST_WITH(duplicates_go_with_their_rows, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    runs_write(f);
    alone_set(f, false);
    run_write(f, 1, 8);
    all_merge(f);
    places_add(f, f->warm->trees[WARM_TREE_BLOCKS], "", 0);
    places_add(f, f->warm->trees[WARM_TREE_VALUES], "", 0);
    assert_int_equal(story.n_places, 0);
    assert_int_equal(f->warm->runs->totals.sum, 0);
}

static enum tiers_salvage_role role_of(const void *key, size_t key_len)
{
    return TIERS_SALVAGE_VITAL;
}

static void on_loss(void *context, const struct tiers_loss *loss)
{
    fail();
}

TEST_WITH(a_salvage_loses_nothing_that_has_a_duplicate, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    const struct tiers_salvage_options options = {
        .warm_dir = f->folder, .role = role_of, .on_loss = on_loss};
    run_write(f, 1, 0);
    places_add(f, f->warm->trees[WARM_TREE_BLOCKS], "\1\1", 2);
    warm_close(f->warm);
    f->warm = NULL;
    for (size_t i = 0; i < story.n_places; i++) {
        bit_flip(f, story.places[i].offset);
    }
    assert_int_equal(tiers_salvage(&options, f->text, sizeof(f->text)), 0);
    reopen(f);
    system_keys_expect(f);
}

TEST_WITH(either_copy_of_the_dictionaries_will_do, story_set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct cold_dictionary *dictionary = NULL;
    run_write(f, 1, 0);
    assert_int_equal(cold_dictionary_new("words of the values", 19, &dictionary), 0);
    assert_int_equal(warm_dictionary_add(f->warm, dictionary), 0);
    cold_dictionary_release(dictionary);
    run_write(f, 1, 0);
    places_add(f, f->warm->meta, WARM_META_DICTIONARIES, strlen(WARM_META_DICTIONARIES));
    assert_int_equal(story.n_places, 2);
    for (size_t i = 0; i < 2; i++) {
        bit_flip(f, story.places[i].offset + 10);
        reopen(f);
        assert_int_equal(f->warm->dictionaries.n, 1);
        bit_flip(f, story.places[i].offset + 10);
    }
}
