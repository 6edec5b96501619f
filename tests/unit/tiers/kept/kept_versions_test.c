/* The engine keeps replaced versions, whatever else it does, until they are released or it says
 * that they are lost. */
#include "unit/tiers/checkpoint/tape.h"
#include "unit/tiers/small_disk.h"

#include "engine/cold_owner.h"
#include "lib/damage.h"
#include "lib/packs.h"
#include "lib/whole_file.h"
#include "mover/private.h"
#include "tiers/checkpoint.h"
#include "tiers/kept.h"
#include "tiers/purge.h"
#include "tiers/repair.h"
#include "tiers/room.h"

#include <unistd.h>

#define KEYS        1500
#define VALUE_BYTES 2500
#define TEXT_BYTES  8000 /* Compressed, these values still exceed the warm tier */

/* By key: the version that should be kept. Revision 0: none. */
static struct wanted {
    uint64_t revision, until;
} wanted[KEYS];

static void replaced_keep(void *context, const struct tiers_record *by, uint64_t revision,
                          const struct tiers_record *record, bool is_durable)
{
    assert_true(tiers_keep(((struct fixture *)context)->tiers));
}

static void engine_begin(struct fixture *f)
{
    fixture_open(f, false);
    tiers_keep_begin(f->tiers);
    tiers_apply_observe_replaced(f->tiers, f->model->revision, replaced_keep, f);
}

static void work(struct fixture *f)
{
    assert_int_equal(tiers_flush(f->tiers), 0);
    for (int i = 0; i < 3; i++) {
        f->clock_ms += 1000;
        fixture_settle(f);
    }
}

/* Most keys are cold. */
static int set_up(void **state)
{
    struct fixture *f = *state = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.flush_interval_ms = 3600000;
    memset(wanted, 0, sizeof(wanted));
    fixture_model(f, KEYS);
    small_disk_begin(f);
    fixture_open(f, false);
    fixture_fill(f, f->model, 0, KEYS, VALUE_BYTES);
    work(f);
    assert_in_range(fixture_stats(f).cold_keys, KEYS / 2, KEYS - 50);
    fixture_close(f);
    engine_begin(f);
    return 0;
}

static void keys_replace(struct fixture *f, size_t from, size_t to, size_t step)
{
    for (size_t i = from; i < to; i += step) {
        wanted[i] = (struct wanted){f->model->keys[i].meta.mod_revision, f->model->revision + 1};
        if (i % 2 == 0) {
            model_delete_group(f->tiers, f->model, i);
        } else {
            model_put_group(f->tiers, f->model, i, 10);
        }
    }
}

static struct tiers_kept_status status_of(struct fixture *f)
{
    struct tiers_kept_status status;
    tiers_kept_count(f->tiers, &status);
    return status;
}

static struct listing {
    struct fixture *f;
    struct tiers_kept versions[KEYS];
    char keys[KEYS][MODEL_KEY_BYTES];
    size_t n, first;
} listing;

static void value_check(void *context, size_t i, int status, const struct tiers_record *record)
{
    const struct tiers_kept *version = &listing.versions[listing.first + i];
    const size_t number = (size_t)((const char *)version->key - listing.keys[0]) / MODEL_KEY_BYTES;
    assert_int_equal(status, 0);
    assert_int_equal(tiers_record_meta(record)->mod_revision, wanted[number].revision);
    assert_true(model_value_check(number, record, listing.f->model->value));
}

static int places_compare(const void *a, const void *b)
{
    return tiers_kept_compare(a, b);
}

/* Exactly the wanted versions are found, and the state is that of the model. Returns the number of
 * reads. */
static size_t expect_kept(struct fixture *f)
{
    size_t n_reads = 0;
    listing.f = f;
    listing.n = 0;
    for (size_t i = 0; i < KEYS; i++) {
        struct tiers_kept *version = &listing.versions[listing.n];
        const int status = tiers_kept_find(
            f->tiers, listing.keys[i], f->model->key_make(i, listing.keys[i]), UINT64_MAX, version);
        assert_int_equal(status, wanted[i].revision != 0 ? 0 : TIERS_NOT_FOUND);
        if (status == 0) {
            assert_int_equal(version->until, wanted[i].until);
            listing.n++;
        }
    }
    qsort(listing.versions, listing.n, sizeof(*listing.versions), places_compare);
    for (listing.first = 0; listing.first < listing.n; n_reads++) {
        listing.first += tiers_kept_read(f->tiers, listing.versions + listing.first,
                                         listing.n - listing.first, value_check, NULL);
    }
    model_expect_all(f->model, f->tiers);
    return n_reads;
}

static void all_release(struct fixture *f)
{
    for (size_t i = 0; i < listing.n; i++) {
        tiers_kept_release(f->tiers, &listing.versions[i]);
    }
    memset(wanted, 0, sizeof(wanted));
    work(f);
    assert_int_equal(status_of(f).n + status_of(f).bytes + status_of(f).n_releasing, 0);
}

TEST_WITH(a_version_is_found_before_and_after_its_flush_and_a_restart, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    keys_replace(f, 0, KEYS, 3);
    model_put_group(f->tiers, f->model, 0, 20); /* The same generation replaces its successor */
    model_put_group(f->tiers, f->model, 3, 20);
    expect_kept(f);
    assert_int_equal(tiers_flush(f->tiers), 0);
    assert_in_range(expect_kept(f), 1, fixture_stats(f).cold_segments + 4);
    fixture_close(f);
    engine_begin(f);
    expect_kept(f);
    assert_int_equal(status_of(f).n, KEYS / 3);
    assert_int_equal(status_of(f).lost_until, 0);
    all_release(f);
    expect_kept(f);
}

TEST_WITH(compaction_moves_them_and_frees_their_space_after_the_release, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    keys_replace(f, 0, KEYS, 5);
    tiers_apply_observe_replaced(f->tiers, 0, NULL, NULL);
    for (size_t i = 0; i < KEYS; i++) {
        model_delete_group(f->tiers, f->model, i);
    }
    fixture_close(f);
    engine_begin(f);
    work(f);
    assert_true(fixture_stats(f).compacted_bytes > 0);
    assert_int_equal(fixture_stats(f).cold_keys + fixture_stats(f).warm_keys, 0);
    expect_kept(f);
    all_release(f);
    assert_int_equal(fixture_stats(f).cold_live_bytes, 0);
}

TEST_WITH(a_checkpoint_has_none_of_them, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    struct tiers_position position;
    struct tape tape = {0};
    keys_replace(f, 0, KEYS, 3);
    assert_int_equal(tiers_checkpoint_open_purged(f->tiers, &checkpoint), 0);
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &tape), 0);
    tiers_checkpoint_close(checkpoint);
    fixture_close(f);
    temp_folder_remove(f->warm_dir);
    temp_folder_remove(f->cold_dir);
    assert_int_equal(tiers_checkpoint_install(f->warm_dir, f->cold_dir, tape_read, &tape, NULL,
                                              &position, f->text, sizeof(f->text)),
                     0);
    free(tape.bytes);
    engine_begin(f);
    memset(wanted, 0, sizeof(wanted));
    expect_kept(f);
}

static bool files_have(const char *folder, const void *piece, size_t piece_len)
{
    bool have = false;
    DIR *files = opendir(folder);
    assert_non_null(files);
    for (const struct dirent *entry; !have && (entry = readdir(files)) != NULL;) {
        char path[2 * TEMP_FOLDER_PATH_BYTES + 256];
        size_t n = 0;
        if (entry->d_type != DT_DIR && strcmp(entry->d_name, "lock.mdb") != 0) {
            snprintf(path, sizeof(path), "%s/%s", folder, entry->d_name);
            char *bytes = whole_file_read(path, &n);
            have = packs_or_bytes_have(bytes, n, piece, piece_len);
            free(bytes);
        }
    }
    closedir(files);
    return have;
}

TEST_WITH(a_purge_removes_those_up_to_its_revision_from_all_files, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    keys_replace(f, 0, KEYS, 30);
    work(f);
    keys_replace(f, 1, KEYS, 30);
    const uint64_t revision = f->model->revision;
    keys_replace(f, 2, KEYS, 30);
    assert_int_equal(tiers_purge_at(f->tiers, 1, revision, NULL, 0, NULL, 0), 0);
    static struct wanted erased[KEYS];
    for (size_t i = 0; i < KEYS; i++) {
        erased[i] = i % 30 < 2 ? wanted[i] : (struct wanted){0};
        wanted[i].revision = i % 30 < 2 ? 0 : wanted[i].revision;
    }
    expect_kept(f);
    for (unsigned i = 0; tiers_purged(f->tiers) == 0; i++) {
        assert_true(i < 100);
        work(f);
    }
    expect_kept(f);
    assert_int_equal(status_of(f).lost_until, 0);
    for (size_t i = 0; i < KEYS; i++) {
        if (erased[i].revision != 0) {
            model_value_fill(i, erased[i].revision, f->model->value, VALUE_BYTES);
            assert_false(files_have(f->warm_dir, f->model->value + 100, 32) ||
                         files_have(f->cold_dir, f->model->value + 100, 32));
        }
    }
}

TEST_WITH(a_later_version_of_the_key_takes_the_place_and_the_loss_is_durable, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    keys_replace(f, 1, 2, 1);
    work(f);
    const uint64_t until = wanted[1].until;
    tiers_apply_observe_replaced(f->tiers, UINT64_MAX, replaced_keep, f);
    keys_replace(f, 1, 2, 1);
    fixture_close(f);
    engine_begin(f);
    expect_kept(f);
    assert_int_equal(status_of(f).lost_until, until);
}

TEST_WITH(beyond_the_limit_a_large_delete_loses_its_own_first, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    bool existed;
    tiers_keep_limit(f->tiers, 100 * VALUE_BYTES);
    tiers_apply_begin(f->tiers, ++f->model->index);
    f->model->revision = tiers_revision_next(f->tiers);
    for (size_t i = 0; i < KEYS - 10; i++) {
        char key[MODEL_KEY_BYTES];
        assert_int_equal(tiers_delete(f->tiers, TIERS_SPACE_USER, key, f->model->key_make(i, key),
                                      f->model->revision, &existed),
                         0);
    }
    tiers_apply_end(f->tiers);
    const uint64_t large = f->model->revision;
    keys_replace(f, KEYS - 10, KEYS, 1);
    work(f);
    assert_in_range(status_of(f).n, 100, 115);
    assert_int_equal(status_of(f).n + status_of(f).n_lost, KEYS);
    assert_int_equal(status_of(f).lost_until, large);
}

TEST_WITH(a_full_ssd_gives_them_up_and_says_so, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    keys_replace(f, 0, KEYS, 3);
    work(f);
    tiers_room_keep(f->tiers, SMALL_DISK_PLENTY);
    keys_replace(f, 1, KEYS, 3);
    work(f);
    assert_int_equal(status_of(f).n, 0);
    assert_int_equal(status_of(f).lost_until, f->model->revision);
}

static uint64_t item_digest(struct fixture *f, enum tiers_space space, size_t number)
{
    char key[MODEL_KEY_BYTES];
    struct warm_read *read = NULL;
    struct warm_item item;
    assert_int_equal(warm_read_open(f->tiers->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    assert_int_equal(warm_get(read, space, key, f->model->key_make(number, key), &item), 0);
    warm_read_close(read);
    return item.digest;
}

/* Flips a bit wherever the index has this digest. */
static void digest_damage(struct fixture *f, uint64_t digest)
{
    char path[PATH_MAX];
    size_t size;
    snprintf(path, sizeof(path), "%s/data.mdb", f->options.warm_dir);
    char *image = whole_file_read(path, &size);
    for (char *at = image; (at = memmem(at, size - (size_t)(at - image), &digest, 8)) != NULL;
         at++) {
        assert_int_equal(damage_place(path, (size_t)(at - image), DAMAGE_FLIP), 1);
    }
    free(image);
}

TEST_WITH(a_sole_member_flushes_beside_versions_that_damage_hides, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    warm_overwrite_allow(f->tiers->warm, true);
    keys_replace(f, 1, 4, 2); /* Both stay in memory, so their next writes copy no item */
    assert_int_equal(tiers_flush(f->tiers), 0);
    tiers_apply_observe_replaced(f->tiers, f->model->revision, replaced_keep, f);
    keys_replace(f, 1, 4, 2);
    const uint64_t kept = item_digest(f, WARM_SPACE_KEPT, 1);
    const uint64_t current = item_digest(f, TIERS_SPACE_USER, 3);
    digest_damage(f, kept);
    digest_damage(f, current);
    assert_int_equal(tiers_flush(f->tiers), 0);
    assert_int_equal(status_of(f).lost_until, f->model->revision);
}

static void status_take(void *ret_status, size_t i, int status, const struct tiers_record *record)
{
    *(int *)ret_status = status;
}

static int status_after_long(struct fixture *f, const struct tiers_kept *version)
{
    int status = 0;
    for (int i = 0; i < 6; i++) {
        f->clock_ms += READ_FAILURES_LASTING_MS;
        work(f);
        (void)tiers_kept_read(f->tiers, version, 1, status_take, &status);
    }
    return status;
}

TEST_WITH(a_version_waits_for_its_segment_unless_it_alone_holds_up_a_purge, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    char path[PATH_MAX], away[PATH_MAX];
    keys_replace(f, 0, KEYS, 10);
    work(f);
    expect_kept(f);
    const struct tiers_kept version = listing.versions[listing.n - 1];
    snprintf(path, sizeof(path), "%s/%016llx.seg", f->cold_dir,
             (unsigned long long)version.segment);
    snprintf(away, sizeof(away), "%s/away", f->cold_dir);
    fixture_close(f);
    assert_int_equal(rename(path, away), 0);
    f->options.repairs = true;
    engine_begin(f);
    assert_int_equal(status_after_long(f, &version), TIERS_IO);
    assert_true(tiers_kept_is_away(f->tiers, &version));
    assert_int_equal(tiers_purge(f->tiers, 1, "~", 1, "~~", 2), 0);
    assert_int_equal(status_after_long(f, &version), TIERS_IO);
    assert_int_equal(tiers_purged(f->tiers), 0);

    for (size_t i = 1; i < 10; i++) {
        keys_replace(f, i, KEYS, 10);
    }
    assert_int_equal(status_after_long(f, &version), TIERS_CORRUPT);
    assert_int_equal(tiers_purged(f->tiers), 1);
}

/* Without its mark, the engine recognizes the cold directory by the live records. */
TEST_WITH(a_store_that_has_lost_its_mark_opens_beside_kept_versions, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    char mark[PATH_MAX];
    keys_replace(f, 0, KEYS, 3);
    fixture_close(f);
    snprintf(mark, sizeof(mark), "%s/" COLD_OWNER_MARK_NAME, f->warm_dir);
    assert_int_equal(unlink(mark), 0);
    engine_begin(f);
    expect_kept(f);
}

/* Counts the versions that came compressed, and with a dictionary. */
static struct packed_counts {
    size_t n_warm, n_cold;
} packed_counts;

static void packed_check(void *context, size_t i, int status, const struct tiers_record *record,
                         const struct tiers_packed *packed)
{
    unsigned char value[TEXT_BYTES];
    const struct tiers_kept *version = &listing.versions[listing.first + i];
    value_check(NULL, i, status, record);
    if (packed == NULL) {
        return;
    }
    assert_int_equal(tiers_unpack(context, version->key, version->key_len, packed, value), 0);
    assert_memory_equal(value, tiers_record_value(record), TEXT_BYTES);
    packed_counts.n_warm += version->segment == 0;
    packed_counts.n_cold += version->segment != 0 && packed->dictionary != NULL;
}

static struct packed_counts packed_count(struct fixture *f)
{
    struct tiers_unpacker *unpacker = tiers_unpacker_new();
    packed_counts = (struct packed_counts){0};
    expect_kept(f);
    for (listing.first = 0; listing.first < listing.n;) {
        listing.first += tiers_kept_read_packed(f->tiers, listing.versions + listing.first,
                                                listing.n - listing.first, packed_check, unpacker);
    }
    tiers_unpacker_free(unpacker);
    return packed_counts;
}

TEST_WITH(compressed_versions_come_with_their_frames_except_during_a_purge, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.cold_segment_bytes = 4u << 20; /* Smaller segments get no dictionary */
    fixture_reopen(f, false);
    tiers_keep_begin(f->tiers);
    model_text_revision = f->model->revision;
    for (int i = 0; i < 3; i++) { /* The first values train the dictionary */
        fixture_fill(f, f->model, 0, KEYS, TEXT_BYTES);
        work(f);
    }
    assert_in_range(fixture_stats(f).cold_keys, 1, KEYS - 1);
    assert_true(fixture_stats(f).cold_dictionaries > 0);
    tiers_apply_observe_replaced(f->tiers, f->model->revision, replaced_keep, f);
    keys_replace(f, 0, KEYS, 1);
    assert_true(packed_count(f).n_warm > 0);
    assert_true(packed_count(f).n_cold > 0);

    assert_int_equal(tiers_purge(f->tiers, 1, "~", 1, "~~", 2), 0);
    assert_int_equal(packed_count(f).n_warm + packed_count(f).n_cold, 0);
    for (unsigned i = 0; tiers_purged(f->tiers) == 0; i++) {
        assert_true(i < 100);
        work(f);
    }
    assert_true(packed_count(f).n_cold > 0);
    model_text_revision = UINT64_MAX;
}
