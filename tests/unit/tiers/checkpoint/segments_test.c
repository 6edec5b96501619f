/* Packs travel in a checkpoint without their dead members, and without damage. */
#include "unit/tiers/packs_fixture.h"

#include "tiers/checkpoint.h"
#include "unit/tiers/checkpoint/tape.h"

#include <pthread.h>
#include <zstd.h>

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

/* Replaces the store by the tape's, which must be whole and lack the secrets. Frees the tape. */
static void backup_restore(struct fixture *f, struct tape *tape)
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

static bool frames_grow;

/* Takes the place of zstd's functions, of which a pack uses these three. The parameters have the
 * names of its header. */
#define GROWING(name, context, ...)                                                                \
    (frames_grow ? dstCapacity                                                                     \
                 : ((typeof(name) *)dlsym(RTLD_NEXT, #name))(context, dst, dstCapacity, src,       \
                                                             srcSize, __VA_ARGS__))

size_t ZSTD_compressCCtx(ZSTD_CCtx *cctx, void *dst, size_t dstCapacity, const void *src,
                         size_t srcSize, int compressionLevel)
{
    return GROWING(ZSTD_compressCCtx, cctx, compressionLevel);
}

size_t ZSTD_compress_usingCDict(ZSTD_CCtx *cctx, void *dst, size_t dstCapacity, const void *src,
                                size_t srcSize, const ZSTD_CDict *cdict)
{
    return GROWING(ZSTD_compress_usingCDict, cctx, cdict);
}

size_t ZSTD_compress_usingDict(ZSTD_CCtx *ctx, void *dst, size_t dstCapacity, const void *src,
                               size_t srcSize, const void *dict, size_t dictSize,
                               int compressionLevel)
{
    return GROWING(ZSTD_compress_usingDict, ctx, dict, dictSize, compressionLevel);
}

PACKS_TEST(a_pack_that_outgrows_its_place_is_compacted_for_the_next_checkpoint)
{
    struct fixture *f = *test_state;
    struct tape tape = {0};
    packs_fill(f, 1);
    secrets_kill(f, 0);
    frames_grow = true;
    assert_int_equal(backup_write(f, &tape), TIERS_BUSY);
    frames_grow = false;
    for (size_t i = 0; i < SECRETS; i += 10) {
        assert_false(packs_or_bytes_have(tape.bytes, tape.n, secrets[i].bytes, VALUE_BYTES));
    }
    packs_work(f);
    assert_int_equal(fixture_stats(f).damages_found, 0);
    frames_grow = true;
    assert_int_equal(backup_write(f, &tape), 0);
    frames_grow = false;
    backup_restore(f, &tape);
}
