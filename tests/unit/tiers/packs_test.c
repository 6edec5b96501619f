/* Small cold values lie in packs, and are read, moved, repaired and erased there. */
#include "unit/tiers/packs_fixture.h"

#include "fetcher/fetcher.h"
#include "fetcher/fill.h"
#include "mover/compact_batch.h"
#include "tiers/kept.h"
#include "tiers/range.h"
#include "unit/tiers/old_formats.h"

#include <unistd.h>
#include <zstd.h>

/* ---- Reading ---- */

static atomic_uint n_packs_decoded;

/* Counts the lists of packs, which have no dictionary and get more room than any value here. */
size_t ZSTD_decompress_usingDDict(ZSTD_DCtx *dctx, void *dst, size_t dstCapacity, const void *src,
                                  size_t srcSize, const ZSTD_DDict *ddict)
{
    typeof(ZSTD_decompress_usingDDict) *real = dlsym(RTLD_NEXT, "ZSTD_decompress_usingDDict");
    n_packs_decoded += dstCapacity > 10000;
    return real(dctx, dst, dstCapacity, src, srcSize, ddict);
}

/* Counts the packs of a store in key order. */
static unsigned packs_count(struct fixture *f)
{
    struct cold_location last = {0};
    unsigned n = 0;
    for (size_t i = 0; i < KEYS; i++) {
        const struct warm_item item = packs_item(f, i);
        if (item.cold && !cold_copies_same_place(&item.location, &last)) {
            assert_true(item.location.plain_bytes > 0);
            last = item.location;
            n++;
        }
    }
    return n;
}

static size_t n_rows;

static void range_done(struct tiers_range *range, int status)
{
    assert_int_equal(status, 0);
    n_rows = range->n;
}

PACKS_TEST(a_list_decodes_each_pack_once)
{
    struct fixture *f = *test_state;
    struct tiers_reader *reader = NULL;
    packs_fill(f, 1);
    const struct cold_location first = packs_item(f, packs_member(f, 0)).location;
    const unsigned n_packs = packs_count(f);
    assert_in_range(n_packs, KEYS / 70, KEYS / 40);
    assert_true(first.bytes < first.plain_bytes);

    struct tiers_range range = {
        .keys_max = 10000, .bytes_max = 16u << 20, .values = true, .done = range_done};
    n_packs_decoded = 0;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    assert_int_equal(tiers_reader_range(reader, &range), 0);
    for (int turns = 0; n_rows == 0; turns++) {
        assert_true(turns < FIXTURE_TURNS_MAX);
        poll(&(struct pollfd){.fd = tiers_reader_fd(reader), .events = POLLIN}, 1, FIXTURE_TURN_MS);
        tiers_reader_complete(reader);
    }
    tiers_reader_close(reader);
    assert_int_equal(n_rows, 10000);
    assert_in_range(n_packs_decoded, n_packs / 2, n_packs);
}

/* A pack at the edge of a widened read is decoded for both sides. */
PACKS_TEST(a_folder_that_is_read_key_by_key_decodes_few_packs_twice)
{
    struct fixture *f = *test_state;
    packs_fill(f, 1);
    const unsigned n_packs = packs_count(f);
    n_packs_decoded = 0;
    model_expect_all(f->model, f->tiers);
    assert_in_range(n_packs_decoded, n_packs, n_packs + n_packs / 8);
}

PACKS_TEST(after_a_start_only_the_members_in_use_return_to_memory)
{
    struct fixture *f = *test_state;
    struct tiers_reader *reader = NULL;
    packs_fill(f, 1);
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    size_t n_used = 0;
    for (size_t i = 0; i < KEYS; i += 20) {
        model_expect(f->model, reader, i);
        model_expect(f->model, reader, i);
        n_used += packs_item(f, i).cold;
    }
    tiers_reader_close(reader);
    mover_promote_allow(f->tiers->mover, 0);
    mover_promote_batch(f->tiers->mover);
    fixture_reopen(f, false);
    for (int i = 0; i < 100; i++) {
        f->clock_ms += fetcher_step(f->tiers->fetcher);
    }
    assert_int_equal(fixture_stats(f).fetched_keys, n_used);
}

/* ---- Moving ---- */

PACKS_TEST(compaction_frees_the_shares_of_dead_members)
{
    struct fixture *f = *test_state;
    packs_fill(f, 1);
    const struct tiers_stats before = fixture_stats(f);
    assert_true(before.cold_live_bytes > before.cold_bytes * 8 / 10);
    model_delete_most(f->tiers, f->model);
    assert_in_range(fixture_stats(f).cold_live_bytes, before.cold_live_bytes * 3 / 10,
                    before.cold_live_bytes * 4 / 10);
    packs_work(f);
    assert_true(fixture_stats(f).cold_bytes < before.cold_bytes / 2);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);

    model_put_range(f->tiers, f->model, 0, KEYS, 1);
    packs_work(f);
    assert_int_equal(fixture_stats(f).cold_bytes, 0);
}

PACKS_TEST(a_merge_by_key_decodes_each_pack_once_and_makes_packs_of_neighbours)
{
    struct fixture *f = *test_state;
    packs_fill(f, 6);
    assert_true(packs_count(f) > KEYS / 2);
    n_packs_decoded = 0;
    packs_defragment(f);
    assert_in_range(n_packs_decoded, KEYS / 70, KEYS / 30);
    assert_true(packs_count(f) < KEYS / 40);
    model_expect_all(f->model, f->tiers);
}

/* The first pack of a segment begins with a block, as a tail must. */
PACKS_TEST(the_tail_of_a_segment_never_begins_within_a_pack)
{
    struct fixture *f = *test_state;
    struct cold_scan *scan = NULL;
    struct compact_tail tail = {.excess_bytes = 1};
    packs_fill(f, 1);
    const struct cold_location first = packs_item(f, packs_member(f, 0)).location;
    assert_int_equal(first.offset % COLD_BLOCK_BYTES, 0);
    struct compact_batch *batch = compact_batch_open(f->tiers->mover);
    assert_int_equal(cold_scan_open(f->tiers->cold, first.segment, &scan), 0);
    compact_batch_prepare(batch, scan, true, &tail);
    cold_scan_close(scan);
    compact_batch_close(batch);
    assert_int_not_equal(tail.offset, first.offset);
}

PACKS_TEST(filling_brings_all_members_back)
{
    struct fixture *f = *test_state;
    f->fills = true;
    packs_fill(f, 1);
    for (int i = 0; fixture_stats(f).cold_keys > 0; i++) {
        assert_true(i < 1000);
        f->clock_ms += fetcher_step(f->tiers->fetcher);
        fixture_settle(f);
    }
    model_expect_all(f->model, f->tiers);
}

/* ---- Damage ---- */

PACKS_TEST(a_damaged_pack_fails_its_members_alone_until_they_are_repaired)
{
    struct fixture *f = *test_state;
    struct tiers_reader *reader = NULL;
    packs_fill(f, 1);
    tiers_repair_attend(f->tiers, packs_found_ignore, NULL);
    const struct cold_location damaged = packs_damage(f, packs_member(f, KEYS / 2));
    size_t n_members = 0;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    for (size_t i = 0; i < KEYS; i++) {
        const struct warm_item item = packs_item(f, i);
        const struct tiers_record *record = NULL;
        char key[32];
        if (!cold_copies_same_place(&item.location, &damaged)) {
            model_expect(f->model, reader, i);
            continue;
        }
        n_members++;
        assert_int_equal(
            tiers_reader_get_wait(reader, TIERS_SPACE_USER, key, model_key_text(i, key), &record),
            TIERS_CORRUPT);
    }
    tiers_reader_close(reader);
    assert_int_equal(packs_repair(f), n_members);
    packs_work(f);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

PACKS_TEST(the_scrubber_names_the_members_of_a_damaged_pack_and_saves_the_rest)
{
    struct fixture *f = *test_state;
    char path[SEGMENT_PATH_BYTES];
    packs_fill(f, 1);
    const struct cold_location damaged = packs_damage(f, packs_member(f, KEYS / 2));
    f->options.scrub_interval_ms = 3600000;
    fixture_reopen(f, false);
    tiers_repair_attend(f->tiers, packs_found_ignore, NULL);
    packs_work(f);
    assert_int_equal(packs_repair(f), damaged.plain_bytes / cold_member_weight(VALUE_BYTES));
    packs_work(f);
    packs_segment_path(f, damaged.segment, path);
    assert_int_not_equal(access(path, F_OK), 0);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

/* ---- Erasure and kept versions ---- */

PACKS_TEST(an_erased_value_leaves_its_pack_and_the_neighbours_stay)
{
    struct fixture *f = *test_state;
    packs_fill(f, 1);
    const size_t number = packs_member(f, KEYS / 2);
    const struct secret secret = packs_secret(f, number);
    model_delete_group(f->tiers, f->model, number);
    packs_work(f);
    assert_int_equal(packs_secrets_count(f, &secret, 1), 1);
    packs_purge(f, number);
    assert_int_equal(packs_secrets_count(f, &secret, 1), 0);
    model_expect_all(f->model, f->tiers);
}

static void replaced_keep(void *tiers, const struct tiers_record *by, uint64_t revision,
                          const struct tiers_record *record, bool is_durable)
{
    assert_true(tiers_keep(tiers));
}

static void kept_expect(void *secret, size_t i, int status, const struct tiers_record *record)
{
    assert_int_equal(status, 0);
    assert_memory_equal(tiers_record_value(record), secret, VALUE_BYTES);
}

PACKS_TEST(a_kept_member_outlives_a_compaction_but_not_its_erasure)
{
    struct fixture *f = *test_state;
    struct tiers_kept kept;
    char key[32];
    packs_fill(f, 1);
    const size_t number = packs_member(f, KEYS / 2) / 3 * 3;
    const uint64_t segment = packs_item(f, number).location.segment;
    struct secret secret = packs_secret(f, number);
    tiers_keep_begin(f->tiers);
    tiers_apply_observe_replaced(f->tiers, f->model->revision, replaced_keep, f->tiers);
    model_put_group(f->tiers, f->model, number, 1);
    tiers_apply_observe_replaced(f->tiers, 0, NULL, NULL);
    model_delete_most(f->tiers, f->model);
    packs_work(f);

    assert_int_equal(tiers_kept_find(f->tiers, key, model_key_text(number, key), UINT64_MAX, &kept),
                     0);
    assert_true(kept.segment > segment);
    assert_int_equal(tiers_kept_read(f->tiers, &kept, 1, kept_expect, secret.bytes), 1);
    assert_int_equal(packs_secrets_count(f, &secret, 1), 1);
    packs_purge(f, number);
    assert_int_equal(packs_secrets_count(f, &secret, 1), 0);
    model_expect_all(f->model, f->tiers);
}

/* ---- Older segments ---- */

/* Returns the format that all segments have, after checking that packs are only in format 3. */
static unsigned segments_format(struct fixture *f)
{
    unsigned format = 0;
    for (uint64_t id = 0; (id = cold_segment_durable_after(f->tiers->cold, id)) != 0;) {
        char path[SEGMENT_PATH_BYTES];
        size_t n = 0, n_values = 0;
        packs_segment_path(f, id, path);
        unsigned char *bytes = (unsigned char *)whole_file_read(path, &n);
        assert_true(format == 0 || format == cold_header_version(bytes));
        format = cold_header_version(bytes);
        free(packs_unfold(bytes, n, &n_values));
        assert_int_equal(n_values > 0, format == 3);
        free(bytes);
    }
    return format;
}

static void old_segments_fill(struct fixture *f)
{
    writes_old_formats = true;
    packs_fill(f, 1);
    writes_old_formats = false;
    fixture_reopen(f, false);
}

PACKS_TEST(defragment_converts_each_old_segment_once)
{
    struct fixture *f = *test_state;
    f->options.cold_segment_bytes = 64u << 10;
    old_segments_fill(f);
    const uint64_t old_bytes = fixture_stats(f).cold_bytes;
    packs_work(f);
    assert_int_equal(segments_format(f), 2);

    packs_defragment(f);
    assert_int_equal(segments_format(f), 3);
    assert_true(fixture_stats(f).cold_bytes < old_bytes * 2 / 3);
    fixture_reopen(f, false);
    packs_defragment(f);
    assert_int_equal(fixture_stats(f).compacted_segments, 0);
    model_expect_all(f->model, f->tiers);
}

PACKS_TEST(an_old_segment_converts_when_it_is_compacted)
{
    struct fixture *f = *test_state;
    old_segments_fill(f);
    model_delete_most(f->tiers, f->model);
    packs_work(f);
    assert_int_equal(segments_format(f), 3);
    model_expect_all(f->model, f->tiers);
}
