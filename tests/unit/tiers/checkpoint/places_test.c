/* The sorted places spare the look-ups of sound and dead records, and of no others. */
#include "unit/tiers/checkpoint/rot.h"

#include "tiers/checkpoint/audit.h"
#include "tiers/cold/header.h"
#include "tiers/record/record.h"
#include "tiers/warm/copy.h"

#include <dirent.h>

#define RECORDS      211 /* A prime, so that any step visits all */
#define RECORD_BYTES (COLD_RECORD_HEADER_BYTES + 16)
#define SEGMENT      7
#define VICTIM       101
#define SMALL_MEMORY 1024

/* A segment in memory, and the items of its records. Every tenth record is dead. */
static struct scene {
    uint64_t keys[RECORDS];
    struct warm_item items[RECORDS];
    unsigned char bytes[COLD_BLOCK_BYTES + RECORDS * RECORD_BYTES];
    struct checkpoint_places places;
    struct warm_read *read; /* Takes the place of `items`, if it is set */
    size_t n_look_ups, n_dead, n_misfits;
    uint64_t live_bytes;
} scene;

#define DEAD       ((RECORDS + 9) / 10)
#define LIVE_BYTES ((RECORDS - DEAD) * RECORD_BYTES)

static void record_write(uint64_t number, uint64_t key, uint64_t value, struct tiers_meta meta)
{
    const struct cold_item record = {.space = TIERS_SPACE_USER,
                                     .key = &key,
                                     .key_len = sizeof(key),
                                     .value = &value,
                                     .value_len = sizeof(value),
                                     .meta = meta};
    unsigned char *to = scene.bytes + COLD_BLOCK_BYTES + number * RECORD_BYTES;
    assert_int_equal(cold_record_encode(NULL, &record, NULL, to), RECORD_BYTES);
}

static void scene_make(void)
{
    memset(&scene, 0, sizeof(scene));
    cold_header_write(SEGMENT, &(struct cold_header){0}, scene.bytes);
    for (uint64_t i = 0; i < RECORDS; i++) {
        const uint64_t number = i + 1;
        struct warm_item *item = &scene.items[i];
        *item = (struct warm_item){
            .cold = number % 10 != 1,
            .meta = {.create_revision = 1, .mod_revision = number, .version = 1},
            .claims = {.lease = i % 2 * number, .holder = i % 3, .lock_index = i % 3},
            .value_len = sizeof(number),
            .location = {SEGMENT, COLD_BLOCK_BYTES + i * RECORD_BYTES, RECORD_BYTES, 0}};
        item->digest = record_digest(TIERS_SPACE_USER, &i, sizeof(i), &number, sizeof(number),
                                     &item->meta, &item->claims);
        scene.keys[i] = i;
        record_write(i, i, number, item->meta);
    }
}

static void places_make(const char *folder, size_t memory_bytes)
{
    checkpoint_places_begin(&scene.places, folder, memory_bytes);
    for (size_t i = 0; i < RECORDS; i++) {
        const size_t at = i * 37 % RECORDS;
        checkpoint_places_add(&scene.places, TIERS_SPACE_USER, &scene.keys[at], sizeof(uint64_t),
                              &scene.items[at]);
    }
    checkpoint_places_sort(&scene.places);
}

static int item_find(void *context, const struct cold_item *record, struct warm_item *ret_item)
{
    (void)context;
    scene.n_look_ups++;
    if (scene.read != NULL) {
        return warm_get(scene.read, record->space, record->key, record->key_len, ret_item);
    }
    for (size_t i = 0; i < RECORDS; i++) {
        if (memcmp(&scene.keys[i], record->key, sizeof(uint64_t)) == 0) {
            *ret_item = scene.items[i];
            return 0;
        }
    }
    return TIERS_NOT_FOUND;
}

static int misfit_count(void *context, const struct cold_item *record, const struct warm_item *item)
{
    (void)context, (void)record, (void)item;
    scene.n_misfits++;
    return 0;
}

static int dead_count(void *context, uint64_t offset)
{
    (void)context, (void)offset;
    scene.n_dead++;
    return 0;
}

static void segment_audit(uint64_t id, const unsigned char *bytes, size_t n)
{
    struct checkpoint_audit audit = {
        .find = item_find, .misfit = misfit_count, .dead = dead_count, .places = &scene.places};
    checkpoint_audit_begin(&audit, id);
    assert_int_equal(cold_stream_take(&audit.stream, bytes, n, true), 0);
    cold_stream_free(&audit.stream);
    scene.live_bytes = audit.live_bytes;
}

static void scene_audit(void)
{
    scene.n_look_ups = scene.n_dead = scene.n_misfits = 0;
    segment_audit(SEGMENT, scene.bytes, sizeof(scene.bytes));
}

static void expect_sound(size_t n_look_ups)
{
    scene_audit();
    assert_int_equal(scene.n_look_ups, n_look_ups);
    assert_int_equal(scene.n_dead, DEAD);
    assert_int_equal(scene.n_misfits, 0);
    assert_int_equal(scene.live_bytes, LIVE_BYTES);
}

TEST(a_small_list_needs_no_look_up_and_no_folder)
{
    scene_make();
    places_make("/nowhere", CHECKPOINT_PLACES_MEMORY_BYTES);
    checkpoint_places_yield(&scene.places, UINT64_MAX);
    expect_sound(0);
    checkpoint_places_free(&scene.places);
}

TEST_WITH(a_large_list_has_a_file_without_a_name, temp_folder_set_up, temp_folder_tear_down)
{
    scene_make();
    places_make(temp_folder, SMALL_MEMORY);
    DIR *folder = opendir(temp_folder);
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        assert_int_equal(entry->d_name[0], '.');
    }
    closedir(folder);
    expect_sound(0);
    checkpoint_places_free(&scene.places);
}

TEST_WITH(without_a_file_or_its_room_all_is_looked_up, temp_folder_set_up, temp_folder_tear_down)
{
    scene_make();
    places_make("/nowhere", SMALL_MEMORY);
    expect_sound(RECORDS);
    places_make(temp_folder, SMALL_MEMORY);
    checkpoint_places_yield(&scene.places, UINT64_MAX);
    expect_sound(RECORDS);
}

/* The reconstruction of a segment goes back. The places that are gone must not count as dead. */
TEST_WITH(records_that_come_again_are_looked_up, temp_folder_set_up, temp_folder_tear_down)
{
    scene_make();
    places_make(temp_folder, SMALL_MEMORY);
    expect_sound(0);
    expect_sound(RECORDS - 1);
    checkpoint_places_free(&scene.places);
}

/* Does one kind of damage that no checksum shows. Returns false after the last kind. */
static bool damage_do(size_t kind)
{
    struct warm_item *item = &scene.items[VICTIM];
    const uint64_t number = VICTIM;
    struct tiers_meta meta = item->meta;
    uint64_t key = number, value = number + 1;
    uint64_t *const numbers[] = {&key,
                                 &value,
                                 &meta.mod_revision,
                                 &scene.keys[number],
                                 &item->digest,
                                 &item->meta.create_revision,
                                 &item->meta.mod_revision,
                                 &item->meta.version,
                                 &item->meta.flags,
                                 &item->meta.expires_ms,
                                 &item->claims.lease,
                                 &item->claims.holder,
                                 &item->claims.lock_index,
                                 &item->claims.lock_token,
                                 &item->location.segment,
                                 &item->location.offset};
    const size_t n = sizeof(numbers) / sizeof(*numbers);
    if (kind < n) {
        *numbers[kind] += 1000;
    } else {
        item->location.bytes += COLD_RECORD_ALIGN;
    }
    record_write(number, key, value, meta);
    return kind <= n;
}

TEST_WITH(each_damage_is_found_as_by_look_ups, temp_folder_set_up, temp_folder_tear_down)
{
    for (size_t kind = 0; scene_make(), damage_do(kind); kind++) {
        scene_audit();
        const size_t n_misfits = scene.n_misfits;
        const uint64_t live_bytes = scene.live_bytes;
        assert_true(n_misfits == 1 || live_bytes < LIVE_BYTES);
        places_make(temp_folder, SMALL_MEMORY);
        scene_audit();
        assert_int_equal(scene.n_misfits, n_misfits);
        assert_int_equal(scene.live_bytes, live_bytes);
        assert_in_range(scene.n_look_ups, 0, 1);
        checkpoint_places_free(&scene.places);
    }
}

ROT_TEST(a_resumed_stream_gathers_its_places_on_the_way)
{
    static unsigned char bytes[2 * KEYS * VALUE_BYTES];
    struct rot *rot = *test_state;
    struct warm_copy *copy = NULL;
    struct warm_copy_row row;
    uint64_t live_bytes = 0;
    memset(&scene, 0, sizeof(scene));
    assert_int_equal(warm_copy_open(rot->from->tiers->warm, &copy), 0);
    scene.read = warm_copy_read(copy);
    checkpoint_places_begin(&scene.places, warm_copy_directory(copy), SMALL_MEMORY);
    checkpoint_places_gather(&scene.places, scene.read);
    assert_int_equal(warm_copy_table(copy, WARM_COPY_SEGMENTS), 0);
    while (warm_copy_next(copy, &row) == 0) {
        int fd = -1;
        assert_int_equal(cold_segment_open(rot->from->tiers->cold, row.segment.id, &fd), 0);
        assert_in_range(row.segment.bytes, 0, sizeof(bytes));
        assert_int_equal(pread(fd, bytes, row.segment.bytes, 0), row.segment.bytes);
        close(fd);
        segment_audit(row.segment.id, bytes, row.segment.bytes);
        assert_int_equal(scene.live_bytes, row.segment.live_bytes);
        live_bytes += scene.live_bytes;
    }
    assert_true(live_bytes > 10 * VALUE_BYTES);
    assert_in_range(scene.n_look_ups, 1, 3);
    assert_int_equal(scene.n_misfits, 0);
    checkpoint_places_free(&scene.places);
    warm_copy_close(copy);
}
