/* Cold values return by themselves while the warm tier has much room. */
#include "unit/tiers/fetcher/fetcher_fixture.h"

#include "base/file.h"
#include "cold/header.h"
#include "tiers/cold_disk.h"
#include "tiers/resize.h"
#include "tiers/room.h"
#include "unit/tiers/small_disk.h"

#include <fcntl.h>
#include <unistd.h>

#define MIB ((uint64_t)1 << 20)

/* The large reads of the fetcher. */
static struct pieces {
    unsigned n;
    uint64_t bytes;
} pieces;

static int piece_count(void *context, const struct file_op *op)
{
    if (op->kind == FILE_READ && op->offset != FILE_STREAM && op->bytes > COLD_BLOCK_BYTES) {
        pieces.n++;
        pieces.bytes += op->bytes;
    }
    return 0;
}

static int set_up(void **state)
{
    struct fixture *f = *state = store_new();
    f->fills = true;
    small_disk_begin(f);
    return 0;
}

static int tear_down(void **state)
{
    file_faults_set(NULL);
    model_text_revision = UINT64_MAX;
    return fixture_tear_down(state);
}

static void budget_set(struct fixture *f, uint64_t warm_bytes)
{
    static const struct file_faults counter = {.before = piece_count};
    f->options.warm_bytes = warm_bytes;
    assert_int_equal(tiers_resize(f->tiers, &f->options, NULL, 0), 0);
    pieces = (struct pieces){0};
    file_faults_set(&counter);
}

static void store_open(struct fixture *f)
{
    fixture_open(f, false);
    store_fill(f);
    store_turn(f);
    assert_true(fixture_stats(f).cold_keys > KEYS / 2);
}

TEST_WITH(a_raised_budget_brings_all_values_back_with_one_pass_over_the_disk, set_up, tear_down)
{
    struct fixture *f = *test_state;
    f->options.cold_segment_bytes = 2 * MIB;
    store_open(f);
    const struct tiers_stats before = fixture_stats(f);
    const unsigned heat = store_heat(f, 500);
    budget_set(f, 64 * MIB);
    store_pass(f, 4000);
    const struct tiers_stats stats = fixture_stats(f);
    assert_int_equal(stats.cold_keys + stats.cold_segments + stats.hits_cold, 0);
    assert_int_equal(stats.compacted_bytes, before.compacted_bytes);
    assert_in_range(pieces.n, 1, before.cold_bytes / MIB + before.cold_segments);
    assert_in_range(pieces.bytes, 1, before.cold_bytes + pieces.n * 2 * COLD_BLOCK_BYTES);
    assert_true(store_heat(f, 500) <= heat);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(compressed_values_and_those_larger_than_a_piece_return_after_a_start, set_up, tear_down)
{
    struct fixture *f = *test_state;
    unsigned char *large = malloc(3 * MIB);
    model_text_revision = 0;
    f->options.cold_segment_bytes = 4 * MIB;
    f->options.warm_bytes = MIB;
    fixture_open(f, false);
    random_mix_fill(1, large, 3 * MIB);
    tiers_apply_begin(f->tiers, ++f->model->index);
    assert_int_equal(tiers_put(f->tiers, TIERS_SPACE_USER, "key/0002", 8, large, 3 * MIB, 0, 0,
                               tiers_revision_next(f->tiers)),
                     0);
    tiers_apply_end(f->tiers);
    free(large);
    store_fill(f);
    assert_true(fixture_stats(f).cold_live_bytes > 3 * MIB);
    assert_true(fixture_stats(f).cold_dictionaries > 0);
    f->options.warm_bytes = 64 * MIB;
    fixture_reopen(f, false);
    store_pass(f, 9000);
    assert_int_equal(fixture_stats(f).cold_keys + fixture_stats(f).cold_segments, 0);
    assert_int_equal(store_read(f, 0, KEYS), 0);
}

TEST_WITH(filling_ends_near_the_budget_and_no_value_goes_back, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_open(f);
    const uint64_t demoted = fixture_stats(f).demoted_keys;
    budget_set(f, 4 * MIB);
    store_pass(f, 4000);
    const unsigned n_pieces = pieces.n;
    store_pass(f, 60000);
    const struct tiers_stats stats = fixture_stats(f);
    assert_in_range(stats.warm_used_bytes, 3 * MIB, 4 * MIB / 16 * 15);
    assert_true(stats.cold_keys > 0);
    assert_int_equal(stats.demoted_keys, demoted);
    assert_int_equal(pieces.n, n_pieces);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(deletes_make_room_for_cold_values_once_demotion_has_been_calm, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_open(f);
    for (size_t i = 200; i < KEYS; i++) {
        model_delete_group(f->tiers, f->model, i);
    }
    assert_int_equal(tiers_flush(f->tiers), 0);
    store_pass(f, 2000);
    assert_int_equal(fixture_stats(f).promoted_warm_keys, 0);
    store_pass(f, 8000);
    assert_int_equal(fixture_stats(f).cold_keys + fixture_stats(f).cold_segments, 0);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(a_value_on_its_way_up_undoes_no_write_and_no_delete, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_open(f);
    budget_set(f, 64 * MIB);
    (void)fetcher_step(f->tiers->fetcher);
    assert_int_equal(pieces.n, 1);
    for (size_t i = 0; i < KEYS; i += 4) {
        model_put_group(f->tiers, f->model, i, 77);
        model_delete_group(f->tiers, f->model, i + 1);
    }
    assert_int_equal(tiers_flush(f->tiers), 0);
    store_pass(f, 4000);
    assert_int_equal(fixture_stats(f).cold_keys, 0);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(filling_waits_for_room_on_the_ssd_and_for_a_suspended_disk, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_open(f);
    budget_set(f, 64 * MIB);
    small_disk.warm_free_bytes = 200 * MIB;
    store_pass(f, 2000);
    small_disk.warm_free_bytes = 1000 * MIB;
    tiers_room_keep(f->tiers, 950 * MIB);
    store_pass(f, 2000);
    tiers_room_keep(f->tiers, 500 * MIB);
    tiers_cold_suspend(f->tiers, true);
    store_pass(f, 2000);
    assert_int_equal(pieces.n, 0);
    tiers_cold_suspend(f->tiers, false);
    store_pass(f, 4000);
    assert_int_equal(fixture_stats(f).cold_keys, 0);
}

TEST_WITH(filling_is_slow_while_readers_use_the_cold_disk, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_open(f);
    fixture_reopen(f, false);
    store_turn(f);
    assert_true(store_read(f, 0, 10) > 0);
    budget_set(f, 64 * MIB);
    store_pass(f, 500);
    assert_in_range(pieces.n, 1, 5);
}

TEST_WITH(damage_keeps_only_its_own_pack_cold_and_the_disk_comes_to_rest, set_up, tear_down)
{
    struct fixture *f = *test_state;
    char path[sizeof(f->cold_dir) + 32];
    store_open(f);
    snprintf(path, sizeof(path), "%s/0000000000000001.seg", f->cold_dir);
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_int_equal(pwrite(fd, "damage", 6, COLD_BLOCK_BYTES + VALUE_BYTES / 2), 6);
    close(fd);
    budget_set(f, 64 * MIB);
    store_pass(f, 10000);
    assert_int_equal(fixture_stats(f).cold_keys, 9); /* A pack's members */
    pieces.n = 0;
    store_pass(f, 30000);
    assert_int_equal(pieces.n, 0);
}
