/* Versions that enter a version store with compressed values, as the engine hands them over. */
#include "history/versions/version_store.h"

#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "record/record.h"
#include "state/command/codec.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <zstd.h>

#define VALUE_BYTES      1000
#define SHARED_BYTES     700 /* The part of a value that its dictionary has */
#define DICTIONARY_BYTES 8192
#define DICTIONARIES     (2 * PACKED_ENTRY_DICTIONARIES_MAX + 3)
#define PLAIN            DICTIONARIES /* In place of a dictionary's number */

static char folder[TEMP_FOLDER_PATH_BYTES];
static struct version_store store;
static const struct tiers_dictionary *dictionaries[DICTIONARIES];
static ZSTD_CCtx *compressor;

static struct erasures erasures;

static void store_open_at(struct version_store *opened, const char *name)
{
    const struct volume_series_options options = {.directory = folder,
                                                  .bytes_max = 256 << 20,
                                                  .age_ms_max = UINT64_MAX,
                                                  .command_type = 1,
                                                  .erasures = &erasures};
    assert_int_equal(version_store_open(opened, &options, name), 0);
}

static void store_open(void)
{
    store_open_at(&store, "replaced");
}

/* The new reader knows no dictionary. */
static void store_reopen(bool finishes)
{
    assert_int_equal(version_store_sync(&store, finishes), 0);
    version_store_close(&store);
    store_open();
}

static int set_up(void **state)
{
    char bytes[DICTIONARY_BYTES];
    temp_folder_make(folder);
    for (size_t i = 0; i < DICTIONARIES; i++) {
        random_mix_fill(~i, bytes, sizeof(bytes));
        dictionaries[i] = tiers_dictionary_new(bytes, sizeof(bytes));
        assert_non_null(dictionaries[i]);
    }
    compressor = ZSTD_createCCtx();
    store_open();
    return 0;
}

static int tear_down(void **state)
{
    version_store_close(&store);
    erasures_drop(&erasures, UINT64_MAX);
    ZSTD_freeCCtx(compressor);
    for (size_t i = 0; i < DICTIONARIES; i++) {
        tiers_dictionary_release(dictionaries[i]);
    }
    temp_folder_remove(folder);
    return 0;
}

static void value_make(uint64_t key, size_t dictionary, char ret_value[VALUE_BYTES])
{
    memcpy(ret_value, dictionaries[dictionary % DICTIONARIES]->bytes, SHARED_BYTES);
    random_mix_fill(key, ret_value + SHARED_BYTES, VALUE_BYTES - SHARED_BYTES);
}

/* Adds the only version of a key. A `flip` other than 0 damages its frame. */
static void add_flipped(uint64_t key, size_t dictionary, unsigned char flip)
{
    char value[VALUE_BYTES];
    unsigned char frame[2 * VALUE_BYTES];
    value_make(key, dictionary, value);
    struct tiers_packed packed = {.meta = {.create_revision = 1,
                                           .mod_revision = key + 2,
                                           .version = 2,
                                           .flags = 7,
                                           .expires_ms = 99},
                                  .claims = {.lease = key % 2},
                                  .value_len = VALUE_BYTES,
                                  .frame = frame};
    struct volume_series_change version = {
        .key = &key,
        .key_len = sizeof(key),
        .revision = key + 2,
        .until = key + 3,
        .entry.op = {.type = COMMAND_OP_PUT,
                     .value_len = VALUE_BYTES,
                     .flags = 7,
                     .expires_ms = 99},
        .entry.put = {.created = 1, .version = 2, .claims = packed.claims}};
    if (dictionary == PLAIN) {
        version.entry.op.value = value;
    } else {
        packed.dictionary = dictionaries[dictionary];
        packed.digest = record_digest(TIERS_SPACE_USER, &key, sizeof(key), value, VALUE_BYTES,
                                      &packed.meta, &packed.claims);
        packed.frame_len =
            (uint32_t)ZSTD_compress_usingDict(compressor, frame, sizeof(frame), value, VALUE_BYTES,
                                              packed.dictionary->bytes, DICTIONARY_BYTES, 1);
        frame[packed.frame_len / 2] ^= flip;
        version.packed = &packed;
    }
    assert_int_equal(version_store_add(&store, &version, version.until, 0), 0);
}

static void add(uint64_t key, size_t dictionary)
{
    add_flipped(key, dictionary, 0);
}

enum result { ABSENT, RIGHT, LOST, UNREADABLE };

struct search {
    uint64_t key;
    size_t dictionary;
    enum result result;
};

static int version_check(void *context, const struct volume_series_change *version)
{
    struct search *search = context;
    char value[VALUE_BYTES];
    assert_int_equal(version->revision, search->key + 2);
    if (version->entry.op.expires_ms == COMMAND_ERASED) {
        assert_int_equal(version->entry.op.value_len, 0);
        search->result = LOST;
        return 1;
    }
    value_make(search->key, search->dictionary, value);
    assert_int_equal(version->entry.op.value_len, VALUE_BYTES);
    assert_memory_equal(version->entry.op.value, value, VALUE_BYTES);
    assert_int_equal(version->entry.op.expires_ms, 99);
    assert_int_equal(version->entry.put.flags, 7);
    assert_int_equal(version->entry.put.claims.lease, search->key % 2);
    search->result = RIGHT;
    return 1;
}

static enum result find(uint64_t key, size_t dictionary)
{
    struct search search = {key, dictionary, ABSENT};
    uint64_t place = UINT64_MAX;
    const int error =
        version_store_find(&store, &key, sizeof(key), UINT64_MAX, &place, version_check, &search);
    assert_true(error == 0 || error == -EBADMSG);
    return error == 0 ? search.result : UNREADABLE;
}

TEST_WITH(values_stay_compressed_and_are_read_in_any_order, set_up, tear_down)
{
    enum { KEYS = 6000 };
    for (uint64_t key = 0; key < KEYS; key++) {
        add(key, 0);
    }
    store_reopen(true);
    assert_true(version_store_bytes(&store) < KEYS * VALUE_BYTES / 2);
    struct random random = random_new();
    for (size_t i = 0; i < 200; i++) {
        assert_int_equal(find(random_below(&random, KEYS), 0), RIGHT);
    }
}

/* A restart in between leaves the volume open, and the writer forgets where its dictionaries
 * are. */
TEST_WITH(plain_values_mix_with_those_of_more_dictionaries_than_an_entry_takes, set_up, tear_down)
{
    enum { KEYS = 600 };
    for (uint64_t key = 0; key < KEYS; key++) {
        add(key, key % (DICTIONARIES + 1));
        if (key == KEYS / 2) {
            store_reopen(false);
        }
    }
    store_reopen(false);
    for (uint64_t key = KEYS; key-- > 0;) {
        assert_int_equal(find(key, key % (DICTIONARIES + 1)), RIGHT);
    }
}

TEST_WITH(a_value_that_the_engine_has_damaged_is_lost_alone, set_up, tear_down)
{
    add(0, 0);
    add_flipped(1, 0, 4);
    add(2, 0);
    store_reopen(true);
    assert_int_equal(find(0, 0), RIGHT);
    assert_int_equal(find(1, 0), LOST);
    assert_int_equal(find(2, 0), RIGHT);
}

static void entry_damage(uint64_t position)
{
    char path[TEMP_FOLDER_PATH_BYTES + 64];
    snprintf(path, sizeof(path), "%s/replaced/" VOLUME_NAME, folder,
             (unsigned long long)store.series.volumes[0].number);
    const int fd = open(path, O_WRONLY);
    assert_int_equal(pwrite(fd, "damage", 6, (off_t)position + 1000), 6);
    close(fd);
}

TEST_WITH(damage_in_a_dictionary_costs_only_the_entry_that_holds_it, set_up, tear_down)
{
    enum { KEYS = 5 };
    uint64_t positions[KEYS];
    for (uint64_t key = 0; key < KEYS; key++) {
        positions[key] = key == 0 ? VOLUME_FIRST : store.series.writer.volume.entries_end;
        add(key, 0);
        assert_int_equal(version_store_flush(&store), 0);
    }
    store_reopen(true);
    entry_damage(positions[1]);
    assert_int_equal(find(4, 0), RIGHT);
    assert_int_equal(find(1, 0), UNREADABLE);

    entry_damage(positions[0]);
    store_reopen(true);
    assert_int_equal(find(4, 0), UNREADABLE);
}

struct move {
    struct version_store to;
    size_t n_packed;
};

static int item_move(void *context, const struct version_store_item *item)
{
    struct move *move = context;
    assert_int_equal(item->version.entry.op.value_len, VALUE_BYTES);
    move->n_packed += item->version.packed != NULL;
    return version_store_add(&move->to, &item->version, item->stamp, item->rank);
}

/* Moves all versions to a new store, which then takes the place of `store`. Returns how many of
 * them came in compressed form. */
static size_t versions_move(const char *name)
{
    struct move move = {0};
    store_open_at(&move.to, name);
    assert_int_equal(version_store_walk(&store, &(uint64_t){0}, item_move, &move), 0);
    assert_int_equal(version_store_sync(&move.to, true), 0);
    version_store_close(&move.to);
    assert_int_equal(find(0, 0), RIGHT); /* A search gets plain values again */
    version_store_close(&store);
    store_open_at(&store, name);
    return move.n_packed;
}

TEST_WITH(a_move_to_another_store_keeps_the_frames, set_up, tear_down)
{
    enum { KINDS = DICTIONARIES + 1, KEYS = 10 * KINDS };
    for (uint64_t key = 0; key < KEYS; key++) {
        add(key, key % KINDS);
    }
    add_flipped(KEYS, 0, 4);
    store_reopen(true);
    assert_int_equal(find(0, 0), RIGHT); /* The reader has this entry with plain values */
    assert_int_equal(versions_move("moved"), 10 * DICTIONARIES + 1);
    for (uint64_t key = 0; key < KEYS; key++) {
        assert_int_equal(find(key, key % KINDS), RIGHT);
    }
    assert_int_equal(find(KEYS, 0), LOST);
}

TEST_WITH(no_dictionary_moves_while_an_erasure_waits, set_up, tear_down)
{
    add(0, 0);
    store_reopen(true);
    assert_int_equal(versions_move("moved"), 1);
    erasures_add(&erasures, 1, 1, 1, &(struct history_span){"other", "others", 5, 6});
    assert_int_equal(versions_move("moved again"), 0);
    assert_int_equal(find(0, 0), RIGHT);
}
