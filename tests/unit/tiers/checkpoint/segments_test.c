/* Packs travel in a checkpoint without their dead members, and without damage. */
#include "unit/tiers/packs_fixture.h"

#include "tiers/checkpoint.h"
#include "unit/tiers/checkpoint/tape.h"

#include <pthread.h>
#include <unistd.h>

#define SECRETS 300

static struct secret secrets[SECRETS];

/* Deletes some cold keys all over the store, and all members of a few packs. */
static void secrets_kill(struct fixture *f, size_t first)
{
    for (size_t i = 0; i < SECRETS; i++) {
        const size_t number = packs_member(f, first + (i < SECRETS / 2 ? i : 31 * i));
        secrets[i] = packs_secret(f, number);
        model_delete_group(f->tiers, f->model, number);
    }
    assert_int_equal(tiers_flush(f->tiers), 0);
    assert_int_equal(packs_secrets_count(f, secrets, SECRETS), SECRETS);
}

static int backup_write(struct fixture *f, struct tape *tape)
{
    struct tiers_checkpoint *checkpoint = NULL;
    tape->n = 0;
    int error = tiers_checkpoint_open(f->tiers, &checkpoint);
    if (error == 0) {
        error = tiers_checkpoint_write_again(checkpoint, 0, tape_write, tape);
        tiers_checkpoint_close(checkpoint);
    }
    return error;
}

/* Replaces the files of the store by the tape's, which must be whole. Frees the tape. */
static void backup_install(struct fixture *f, struct tape *tape)
{
    struct tiers_position position;
    assert_int_equal(tiers_checkpoint_verify(tape_read, tape, f->folder,
                                             &(struct tiers_checkpoint_findings){0}, &position,
                                             NULL, 0),
                     0);
    fixture_close(f);
    temp_folder_remove(f->warm_dir);
    temp_folder_remove(f->cold_dir);
    tape->at = 0;
    assert_int_equal(tiers_checkpoint_install(f->warm_dir, f->cold_dir, tape_read, tape, NULL,
                                              &position, f->text, sizeof(f->text)),
                     0);
    free(tape->bytes);
    *tape = (struct tape){0};
}

/* The tape must have the model's keys, and lack the secrets. */
static void backup_restore(struct fixture *f, struct tape *tape)
{
    backup_install(f, tape);
    assert_int_equal(packs_secrets_count(f, secrets, SECRETS), 0);
    fixture_open(f, false);
    model_expect_all(f->model, f->tiers);
    fixture_reopen(f, false);
}

PACKS_TEST(dead_members_stay_behind_and_the_copy_can_be_copied_and_compacted)
{
    struct fixture *f = *test_state;
    struct tape tape = {0};
    packs_fill(f, 1);
    for (size_t round = 0; round < 2; round++) {
        secrets_kill(f, 1000 * round);
        assert_int_equal(backup_write(f, &tape), 0);
        backup_restore(f, &tape);
    }
    for (size_t i = 0; i < KEYS; i += 2) {
        model_put_group(f->tiers, f->model, i, 1);
    }
    packs_defragment(f);
    assert_true(fixture_stats(f).compacted_segments > 0);
    model_expect_all(f->model, f->tiers);
}

/* The values are too few to train a dictionary, for which the purge would rewrite the segment anyway. */
PACKS_TEST(an_erasure_removes_the_pack_that_has_only_the_name_of_the_key)
{
    struct fixture *f = *test_state;
    struct tape tape = {0};
    char path[SEGMENT_PATH_BYTES];
    fixture_open(f, false);
    model_put_range(f->tiers, f->model, 0, KEYS / 10, VALUE_BYTES);
    f->tiers->budgets.warm_bytes = 16u << 10;
    packs_work(f);
    const size_t number = packs_member(f, KEYS / 20);
    packs_segment_path(f, packs_item(f, number).location.segment, path);
    model_delete_group(f->tiers, f->model, number);
    assert_int_equal(tiers_flush(f->tiers), 0);
    assert_int_equal(backup_write(f, &tape), 0);
    backup_install(f, &tape);
    fixture_open(f, false);

    packs_purge(f, number + 1);
    assert_int_equal(access(path, F_OK), 0);
    packs_purge(f, number);
    assert_int_not_equal(access(path, F_OK), 0);
    model_expect_all(f->model, f->tiers);
}

/* A transfer that resumes among the segments gathers the places while it judges the members. */
PACKS_TEST(a_resumed_stream_has_the_same_packs)
{
    struct fixture *f = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    struct tape whole = {0}, rest = {0};
    packs_fill(f, 3);
    secrets_kill(f, 0);
    assert_int_equal(tiers_checkpoint_open(f->tiers, &checkpoint), 0);
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &whole), 0);
    const size_t skip = whole.n - fixture_stats(f).cold_bytes / 2;
    assert_int_equal(tape_write(&rest, whole.bytes, skip), 0);
    assert_int_equal(tiers_checkpoint_write_from(checkpoint, skip, tape_write, &rest), 0);
    tiers_checkpoint_close(checkpoint);
    assert_int_equal(rest.n, whole.n);
    assert_memory_equal(rest.bytes, whole.bytes, whole.n);
    free(whole.bytes);
    backup_restore(f, &rest);
}

static atomic_bool supplies;

static void *supplier_run(void *f)
{
    while (supplies) {
        packs_repair(f);
        poll(NULL, 0, FIXTURE_TURN_MS);
    }
    return NULL;
}

PACKS_TEST(a_backup_makes_a_damaged_pack_anew_from_repaired_values)
{
    struct fixture *f = *test_state;
    struct tape tape = {0};
    pthread_t supplier;
    packs_fill(f, 1);
    secrets_kill(f, 1000);
    packs_damage(f, packs_member(f, 10));
    packs_damage(f, packs_member(f, KEYS / 2));
    tiers_repair_attend(f->tiers, packs_found_ignore, NULL);
    supplies = true;
    assert_int_equal(pthread_create(&supplier, NULL, supplier_run, f), 0);
    const int error = backup_write(f, &tape);
    supplies = false;
    assert_int_equal(pthread_join(supplier, NULL), 0);
    assert_int_equal(error, 0);
    backup_restore(f, &tape);
}

/* ---- Tight packs ---- */

/* Each eighth value is a *source* of noise. The next seven are pieces of it, and cost one match for each piece. Without
 * the source, a piece must be put together from several others. */
enum { QUILTS = 320, QUILTS_A_SOURCE = 8, QUILT_BYTES = 1120, QUILT_PIECE_BYTES = 56 };

struct quilt {
    char key[16];
    size_t key_len;
    unsigned char value[QUILT_BYTES];
};

static struct quilt quilt_make(size_t number)
{
    struct quilt quilt;
    unsigned char source[QUILT_BYTES];
    quilt.key_len = (size_t)sprintf(quilt.key, "quilt/%04zu", number);
    random_mix_fill(number / QUILTS_A_SOURCE, source, sizeof(source));
    for (size_t at = 0; at < QUILT_BYTES; at += QUILT_PIECE_BYTES) {
        const size_t from =
            random_hash(number * QUILT_BYTES + at) % (QUILT_BYTES - QUILT_PIECE_BYTES);
        memcpy(quilt.value + at, source + (number % QUILTS_A_SOURCE == 0 ? at : from),
               QUILT_PIECE_BYTES);
    }
    return quilt;
}

/* Deletes every `step`th key from `first` on. */
static void quilts_delete(struct fixture *f, size_t first, size_t step)
{
    tiers_apply_begin(f->tiers, ++f->model->index);
    for (size_t i = first; i < QUILTS; i += step) {
        const struct quilt quilt = quilt_make(i);
        bool existed;
        assert_int_equal(tiers_delete(f->tiers, TIERS_SPACE_USER, quilt.key, quilt.key_len,
                                      tiers_revision_next(f->tiers), &existed),
                         0);
    }
    tiers_apply_end(f->tiers);
    assert_int_equal(tiers_flush(f->tiers), 0);
}

/* Makes a store with tight packs, on a disk that is too full for compaction. */
static void quilts_fill(struct fixture *f)
{
    fixture_open(f, false);
    tiers_apply_begin(f->tiers, ++f->model->index);
    for (size_t i = 0; i < QUILTS; i++) {
        const struct quilt quilt = quilt_make(i);
        assert_int_equal(tiers_put(f->tiers, TIERS_SPACE_USER, quilt.key, quilt.key_len,
                                   quilt.value, QUILT_BYTES, 0, 0, tiers_revision_next(f->tiers)),
                         0);
    }
    tiers_apply_end(f->tiers);
    f->tiers->budgets.warm_bytes = 16u << 10;
    packs_work(f);
    fixture_reopen(f, false);
    small_disk_leave(0);
    small_disk.warm_free_bytes = 0;
    quilts_delete(f, 0, QUILTS_A_SOURCE);
}

/* The tape must have all values but the sources. */
static void quilts_restore(struct fixture *f, struct tape *tape)
{
    struct tiers_reader *reader = NULL;
    for (size_t i = 0; i < QUILTS; i += QUILTS_A_SOURCE) {
        assert_false(packs_or_bytes_have(tape->bytes, tape->n, quilt_make(i).value, QUILT_BYTES));
    }
    small_disk_begin(f);
    backup_install(f, tape);
    fixture_open(f, false);
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    for (size_t i = 0; i < QUILTS; i++) {
        const struct quilt quilt = quilt_make(i);
        const struct tiers_record *record = NULL;
        assert_int_equal(
            tiers_reader_get_wait(reader, TIERS_SPACE_USER, quilt.key, quilt.key_len, &record),
            i % QUILTS_A_SOURCE == 0 ? TIERS_NOT_FOUND : 0);
        if (record != NULL) {
            assert_memory_equal(tiers_record_value(record), quilt.value, QUILT_BYTES);
            tiers_record_release(record);
        }
    }
    tiers_reader_close(reader);
}

PACKS_TEST(a_tight_pack_fails_one_backup_even_on_a_full_disk)
{
    struct fixture *f = *test_state;
    struct tape tape = {0};
    quilts_fill(f);
    assert_int_equal(backup_write(f, &tape), TIERS_BUSY);
    for (size_t i = 0; i < QUILTS; i += QUILTS_A_SOURCE) {
        assert_false(packs_or_bytes_have(tape.bytes, tape.n, quilt_make(i).value, QUILT_BYTES));
    }
    packs_work(f);
    assert_int_equal(fixture_stats(f).compacted_segments, 0);
    assert_int_equal(backup_write(f, &tape), 0);
    assert_int_equal(fixture_stats(f).damages_found, 0);
    quilts_restore(f, &tape);
}

PACKS_TEST(a_tight_pack_is_not_reported_as_damage)
{
    struct fixture *f = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    struct tape tape = {0};
    quilts_fill(f);
    assert_int_equal(tiers_checkpoint_open(f->tiers, &checkpoint), 0);
    assert_false(tiers_checkpoint_needs_other_form(checkpoint));
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &tape), TIERS_BUSY);
    assert_true(tiers_checkpoint_needs_other_form(checkpoint));
    tiers_checkpoint_close(checkpoint);
    free(tape.bytes);
}

PACKS_TEST(the_values_of_a_tight_pack_are_those_of_the_snapshot_in_each_writing)
{
    struct fixture *f = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    struct tape whole = {0}, rest = {0};
    quilts_fill(f);
    assert_int_equal(backup_write(f, &rest), TIERS_BUSY);
    small_disk_begin(f);
    assert_int_equal(tiers_checkpoint_open(f->tiers, &checkpoint), 0);
    quilts_delete(f, 1, 2);
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &whole), 0);
    const size_t skip = whole.n - fixture_stats(f).cold_bytes / 2;
    rest.n = 0;
    assert_int_equal(tape_write(&rest, whole.bytes, skip), 0);
    assert_int_equal(tiers_checkpoint_write_from(checkpoint, skip, tape_write, &rest), 0);
    tiers_checkpoint_close(checkpoint);
    assert_int_equal(rest.n, whole.n);
    assert_memory_equal(rest.bytes, whole.bytes, whole.n);
    free(whole.bytes);
    quilts_restore(f, &rest);
}
