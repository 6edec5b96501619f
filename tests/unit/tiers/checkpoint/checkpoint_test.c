/* A state is copied as a stream and is the same on the other side, or is refused. */
#include "unit/tiers/engine_fixture.h"

#include "base/bytes.h"
#include "tiers/mover/private.h"

#include "tiers/checkpoint.h"
#include "tiers/checkpoint/frame.h"
#include "tiers/warm/copy.h"
#include "tiers/warm/merge.h"
#include "unit/tiers/checkpoint/tape.h"
#include "unit/tiers/warm/rows_index.h"

#define KEYS        400
#define VALUE_BYTES 4000

struct copy {
    struct fixture *from;
    struct fixture *to; /* Its engine is not open; its folders are absent */
    struct model *model;
    struct tape tape;
};

/* Values in the warm and in the cold tier, overwritten and deleted ones among them. */
static struct copy *copy_new(void)
{
    struct copy *copy = calloc(1, sizeof(*copy));
    assert_non_null(copy);
    copy->from = fixture_new();
    copy->to = fixture_new();
    copy->from->options.now_ms = fixture_clock;
    fixture_open(copy->from, false);
    copy->model = fixture_model(copy->from, KEYS);
    for (size_t i = 0; i < KEYS; i++) {
        model_put_group(copy->from->tiers, copy->model, i, VALUE_BYTES);
        if (i % 50 == 49) {
            assert_int_equal(tiers_flush(copy->from->tiers), 0);
            fixture_settle(copy->from);
        }
    }
    for (size_t i = 0; i < KEYS; i += 7) {
        model_delete_group(copy->from->tiers, copy->model, i);
    }
    for (size_t i = 1; i < KEYS; i += 9) {
        model_put_group(copy->from->tiers, copy->model, i, 10);
    }
    assert_int_equal(tiers_flush(copy->from->tiers), 0);
    fixture_settle(copy->from);
    assert_true(fixture_stats(copy->from).cold_keys > 0);
    return copy;
}

static int set_up(void **state)
{
    *state = copy_new();
    return 0;
}

/* Returns the format that the index of the sender now has. */
static uint64_t rows_use(struct copy *copy)
{
    fixture_close(copy->from);
    const uint64_t format = rows_index_make(copy->from->warm_dir, ROWS_INDEX_AS_STORED);
    fixture_open(copy->from, false);
    return format;
}

static int set_up_rows(void **state)
{
    *state = copy_new();
    rows_use(*state);
    return 0;
}

static int tear_down(void **state)
{
    struct copy *copy = *state;
    fixture_free(copy->from);
    fixture_free(copy->to);
    free(copy->tape.bytes);
    free(copy);
    return 0;
}

static void write_tape(struct copy *copy)
{
    struct tiers_checkpoint *checkpoint = NULL;
    assert_int_equal(tiers_checkpoint_open(copy->from->tiers, &checkpoint), 0);
    copy->tape.n = copy->tape.at = 0;
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &copy->tape), 0);
    tiers_checkpoint_close(checkpoint);
}

static int install(struct copy *copy, struct tiers_position *ret_position)
{
    struct fixture *to = copy->to;
    copy->tape.at = 0;
    return tiers_checkpoint_install(to->warm_dir, to->cold_dir, tape_read, &copy->tape, NULL,
                                    ret_position, to->text, sizeof(to->text));
}

static void empty_target(struct copy *copy)
{
    temp_folder_remove(copy->to->warm_dir);
    temp_folder_remove(copy->to->cold_dir);
}

#define IN_ROWS(name) TEST_VARIANT(name, " (rows)", set_up_rows, tear_down)
#define IN_BOTH(name)                                                                              \
    TEST_WITH(name, set_up, tear_down);                                                            \
    IN_ROWS(name)

IN_BOTH(the_copy_has_the_same_state_in_the_same_tiers)
{
    struct copy *copy = *test_state;
    struct tiers_position position = {0};
    write_tape(copy);
    assert_int_equal(install(copy, &position), 0);
    assert_int_equal(copy->tape.at, copy->tape.n);
    assert_int_equal(position.index, copy->model->index);
    fixture_open(copy->to, false);
    assert_int_equal(fixture_stats(copy->to).warm_keys, fixture_stats(copy->from).warm_keys);
    assert_int_equal(fixture_stats(copy->to).cold_keys, fixture_stats(copy->from).cold_keys);
    model_expect_all(copy->model, copy->to->tiers);
    /* And it goes on from there: nothing that is appended meets what was copied. */
    for (size_t i = 0; i < KEYS; i += 2) {
        model_put_group(copy->to->tiers, copy->model, i, VALUE_BYTES);
    }
    assert_int_equal(tiers_flush(copy->to->tiers), 0);
    fixture_settle(copy->to);
    model_expect_all(copy->model, copy->to->tiers);
}

TEST_WITH(heat_travels_along, set_up, tear_down)
{
    struct copy *copy = *test_state;
    struct tiers_position position = {0};
    for (int i = 0; i < 9; i++) {
        heat_touch(copy->from->tiers->heat, 12345);
    }
    write_tape(copy);
    assert_int_equal(install(copy, &position), 0);
    fixture_open(copy->to, false);
    assert_int_equal(heat_estimate(copy->to->tiers->heat, 12345),
                     heat_estimate(copy->from->tiers->heat, 12345));
    assert_true(heat_estimate(copy->to->tiers->heat, 12345) >= 4);
    fixture_reopen(copy->to, false);
    assert_int_equal(heat_estimate(copy->to->tiers->heat, 12345),
                     heat_estimate(copy->from->tiers->heat, 12345));
}

IN_BOTH(a_copy_that_was_interrupted_goes_on_anywhere)
{
    struct copy *copy = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    struct tiers_position position;
    struct tape *tape = &copy->tape;
    assert_int_equal(tiers_checkpoint_open(copy->from->tiers, &checkpoint), 0);
    assert_int_equal(tiers_checkpoint_write_again(checkpoint, 0, tape_write, tape), 0);
    for (int i = 0; i <= 20; i++) {
        struct tape rest = {0};
        size_t skip = tape->n / 20 * (size_t)i;
        for (int k = 0; k < 9; k++) {
            heat_touch(copy->from->tiers->heat, 12345 + (uint64_t)i);
        }
        assert_int_equal(tiers_checkpoint_write_again(checkpoint, skip, tape_write, &rest), 0);
        assert_int_equal(rest.n, tape->n - skip);
        assert_memory_equal(rest.bytes, tape->bytes + skip, rest.n);
        free(rest.bytes);
    }
    tiers_checkpoint_close(checkpoint);
    assert_int_equal(install(copy, &position), 0);
    fixture_open(copy->to, false);
    model_expect_all(copy->model, copy->to->tiers);
}

TEST_WITH(an_empty_state_can_be_copied, set_up, tear_down)
{
    struct copy *copy = *test_state;
    struct fixture *empty = fixture_new();
    struct tiers_checkpoint *checkpoint = NULL;
    struct tiers_position position;
    fixture_open(empty, false);
    assert_int_equal(tiers_checkpoint_open(empty->tiers, &checkpoint), 0);
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &copy->tape), 0);
    tiers_checkpoint_close(checkpoint);
    assert_int_equal(install(copy, &position), 0);
    assert_int_equal(position.index, 0);
    fixture_free(empty);
}

TEST_WITH(what_is_written_meanwhile_is_not_in_the_copy, set_up, tear_down)
{
    struct copy *copy = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    struct tiers_position before = {0};
    struct tiers_position position = {0};
    tiers_position_durable(copy->from->tiers, &before);
    assert_int_equal(tiers_checkpoint_open(copy->from->tiers, &checkpoint), 0);
    /* All is overwritten, so that every segment is dead; and still the copy reads them. */
    struct model *later = model_new(KEYS);
    later->index = copy->model->index;
    later->revision = copy->model->revision;
    for (size_t i = 0; i < KEYS; i++) {
        model_put_group(copy->from->tiers, later, i, 10);
    }
    assert_int_equal(tiers_flush(copy->from->tiers), 0);
    copy->from->clock_ms += 60000;
    fixture_settle(copy->from);
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &copy->tape), 0);
    tiers_checkpoint_close(checkpoint);
    assert_int_equal(install(copy, &position), 0);
    assert_int_equal(position.index, before.index);
    assert_true(position.state_hash == before.state_hash);
    fixture_open(copy->to, false);
    model_expect_all(copy->model, copy->to->tiers);
    /* Now the dead segments go. */
    uint64_t segments = fixture_stats(copy->from).cold_segments;
    copy->from->clock_ms += 60000;
    fixture_settle(copy->from);
    assert_true(fixture_stats(copy->from).cold_segments < segments);
    model_free(later);
}

TEST_WITH(a_stream_that_breaks_off_anywhere_is_refused, set_up, tear_down)
{
    struct copy *copy = *test_state;
    struct tiers_position position;
    write_tape(copy);
    size_t n = copy->tape.n;
    for (size_t cut = 0; cut < n; cut += 1 + n / 60) {
        copy->tape.n = cut;
        assert_int_not_equal(install(copy, &position), 0);
        empty_target(copy);
    }
    copy->tape.n = n;
    assert_int_equal(install(copy, &position), 0);
}

TEST_WITH(a_bit_that_flips_anywhere_is_noticed, set_up, tear_down)
{
    struct copy *copy = *test_state;
    struct tiers_position position;
    uint64_t random = 20261123;
    print_message("seed %llu\n", (unsigned long long)random);
    write_tape(copy);
    for (int i = 0; i < 100; i++) {
        /* Beginning and end are looked at more closely than chance would. */
        size_t at = i < 40   ? (size_t)i
                    : i < 60 ? copy->tape.n - 1 - (size_t)(i - 40)
                             : (size_t)(random_mix(&random) % copy->tape.n);
        unsigned char bit = (unsigned char)(1u << (random_mix(&random) % 8));
        copy->tape.bytes[at] ^= bit;
        int error = install(copy, &position);
        if (error == 0) {
            fail_msg("bit %u of byte %zu of %zu", bit, at, copy->tape.n);
        }
        copy->tape.bytes[at] ^= bit;
        empty_target(copy);
    }
}

TEST_WITH(a_sink_that_refuses_ends_the_writing, set_up, tear_down)
{
    struct copy *copy = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    copy->tape.end_max = 300000;
    assert_int_equal(tiers_checkpoint_open(copy->from->tiers, &checkpoint), 0);
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &copy->tape), -100);
    copy->tape.end_max = 0;
    copy->tape.n = 0;
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &copy->tape), 0);
    tiers_checkpoint_close(checkpoint);
    struct tiers_position position;
    assert_int_equal(install(copy, &position), 0);
}

TEST_WITH(a_target_that_is_in_use_is_not_touched, set_up, tear_down)
{
    struct copy *copy = *test_state;
    struct tiers_position position;
    write_tape(copy);
    assert_int_equal(install(copy, &position), 0);
    fixture_open(copy->to, false);
    assert_int_equal(install(copy, &position), TIERS_LOCKED);
    model_expect_all(copy->model, copy->to->tiers);
}

/* ---- Layouts ---- */

/* Installs the tape. The copy has the newest format, whatever the sender has. */
static void tape_expect(struct copy *copy, uint64_t version)
{
    struct tiers_position position;
    assert_int_equal(
        bytes_little_endian_get(copy->tape.bytes + CHECKPOINT_FRAME_HEADER_BYTES + 8, 8), version);
    assert_int_equal(install(copy, &position), 0);
    fixture_open(copy->to, false);
    const struct tiers_stats stats = fixture_stats(copy->to);
    assert_int_equal(copy->to->tiers->warm->format, WARM_FORMAT_DENSE);
    assert_int_equal(stats.warm_runs, 1);
    assert_int_equal(stats.warm_unmigrated_keys, 0);
    assert_int_equal(stats.warm_garbage_bytes, 0);
    model_expect_all(copy->model, copy->to->tiers);
    fixture_close(copy->to);
    empty_target(copy);
}

static void copy_expect(struct copy *copy)
{
    assert_int_equal(tiers_flush(copy->from->tiers), 0);
    write_tape(copy);
    tape_expect(copy, CHECKPOINT_VERSION_UNSHARED);
}

/* Key 9 is long. */
static size_t key_make(size_t number, char *ret_key)
{
    return number == 9 ? (size_t)sprintf(ret_key, "%0600d", 9) : model_key_text(number, ret_key);
}

TEST(each_format_of_rows_is_sent_in_the_newest_version)
{
    struct copy copy = {.from = fixture_new(), .to = fixture_new()};
    copy.model = fixture_model(copy.from, 10);
    copy.model->key_make = key_make;
    fixture_open(copy.from, false);
    model_put_group(copy.from->tiers, copy.model, 0, VALUE_BYTES);
    assert_int_equal(rows_use(&copy), WARM_FORMAT_PLAIN);
    copy_expect(&copy);
    model_put_group(copy.from->tiers, copy.model, 5, 100);
    assert_int_equal(rows_use(&copy), WARM_FORMAT_CLAIMS);
    copy_expect(&copy);
    model_text_revision = copy.model->revision;
    model_put_group(copy.from->tiers, copy.model, 1, VALUE_BYTES);
    assert_int_equal(rows_use(&copy), WARM_FORMAT_FRAMES);
    copy_expect(&copy);
    model_put_group(copy.from->tiers, copy.model, 9, 100);
    assert_int_equal(rows_use(&copy), WARM_FORMAT_LONG_KEYS);
    copy_expect(&copy);
    model_text_revision = UINT64_MAX;
    fixture_free(copy.from);
    fixture_free(copy.to);
    free(copy.tape.bytes);
}

/* The parts of a stream. Each is a sequence of frames. */
enum part { PART_BEGIN, PART_DICTIONARIES, PART_ROWS, PART_REST };

static enum part part_of(const struct checkpoint_reader *reader)
{
    if (reader->type != CHECKPOINT_FRAME_ROWS) {
        return reader->type == CHECKPOINT_FRAME_BEGIN ? PART_BEGIN : PART_REST;
    }
    const uint64_t table = bytes_little_endian_get(reader->payload, CHECKPOINT_ROWS_PREFIX_BYTES);
    return table == WARM_COPY_DICTIONARIES ? PART_DICTIONARIES : PART_ROWS;
}

static void part_copy(struct tape *from, enum part part, uint64_t version,
                      struct checkpoint_writer *writer)
{
    struct checkpoint_reader reader = {.source = tape_read, .context = from};
    for (from->at = 0; from->at < from->n;) {
        assert_int_equal(checkpoint_frame_read(&reader), 0);
        if (reader.type == CHECKPOINT_FRAME_BEGIN) {
            bytes_little_endian_put(reader.payload + 8, version, 8);
        }
        if (part_of(&reader) == part) {
            assert_int_equal(checkpoint_frame_write(writer, reader.type, reader.payload, reader.n),
                             0);
        }
    }
    checkpoint_reader_free(&reader);
}

/* Writes the tape as a sender of this version does. */
static void write_tape_as(struct copy *copy, uint64_t version)
{
    const bool is_late = version < CHECKPOINT_VERSION_DICTIONARIES_FIRST;
    struct tape rewritten = {0};
    struct checkpoint_writer writer = {.sink = tape_write, .context = &rewritten};
    write_tape(copy);
    part_copy(&copy->tape, PART_BEGIN, version, &writer);
    part_copy(&copy->tape, is_late ? PART_ROWS : PART_DICTIONARIES, version, &writer);
    part_copy(&copy->tape, is_late ? PART_DICTIONARIES : PART_ROWS, version, &writer);
    part_copy(&copy->tape, PART_REST, version, &writer);
    free(copy->tape.bytes);
    copy->tape = rewritten;
}

TEST(each_version_is_installed_in_the_newest_format)
{
    struct copy copy = {.from = fixture_new(), .to = fixture_new()};
    struct tiers_position position;
    copy.model = fixture_model(copy.from, KEYS);
    model_text_revision = 0;
    fixture_open(copy.from, false);
    fixture_fill(copy.from, copy.model, 0, KEYS, VALUE_BYTES);
    fixture_settle(copy.from);
    assert_int_equal(copy.from->tiers->warm->dictionaries.n, 1);
    for (uint64_t version = 1; version <= CHECKPOINT_VERSION; version++) {
        write_tape_as(&copy, version);
        tape_expect(&copy, version);
    }
    write_tape_as(&copy, CHECKPOINT_VERSION + 1);
    assert_int_equal(install(&copy, &position), TIERS_VERSION);
    model_text_revision = UINT64_MAX;
    fixture_free(copy.from);
    fixture_free(copy.to);
    free(copy.tape.bytes);
}

static void changes_flush(struct copy *copy, struct model *model, size_t first)
{
    for (size_t i = first; i < KEYS; i += 11) {
        if (i % 3 == 0) {
            model_delete_group(copy->from->tiers, model, i);
        } else {
            model_put_group(copy->from->tiers, model, i, i % 3 == 1 ? 1000 : VALUE_BYTES);
        }
    }
    assert_int_equal(tiers_flush(copy->from->tiers), 0);
}

IN_ROWS(a_copy_is_whole_at_each_step_of_the_migration)
{
    struct copy *copy = *test_state;
    unsigned steps = 0;
    copy_expect(copy);
    for (bool is_last = false; !is_last; steps++) {
        changes_flush(copy, copy->model, steps % 11);
        assert_int_equal(warm_major_step(copy->from->tiers->warm, 192u << 10, &is_last), 0);
        assert_int_equal(fixture_stats(copy->from).warm_unmigrated_keys == 0, is_last);
        copy_expect(copy);
    }
    assert_true(steps >= 3);
}

/* The snapshot has the layout of its beginning, and its pages are neither used again nor punched. */
IN_BOTH(merges_do_not_change_a_copy_that_is_open)
{
    struct copy *copy = *test_state;
    struct fixture *from = copy->from;
    struct tiers_checkpoint *checkpoint = NULL;
    struct model *later = model_new(KEYS);
    struct model_key *keys = later->keys;
    bool is_last = false;
    const bool has_rows = fixture_stats(from).warm_runs == 0;
    for (size_t i = 0; i < 5 && !has_rows; i++) {
        changes_flush(copy, copy->model, i);
    }
    assert_int_equal(warm_minor_step(from->tiers->warm, 0, 1), 0);
    assert_int_equal(fixture_stats(from).warm_runs == 0, has_rows);
    assert_int_equal(tiers_checkpoint_open(from->tiers, &checkpoint), 0);
    *later = *copy->model;
    later->keys = memcpy(keys, copy->model->keys, KEYS * sizeof(*keys));
    assert_int_equal(warm_major_step(from->tiers->warm, UINT64_MAX, &is_last), 0);
    for (size_t i = 0; i < 3; i++) {
        changes_flush(copy, later, i);
        mover_merge_all(from->tiers->mover);
        fixture_settle(from);
    }
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &copy->tape), 0);
    tiers_checkpoint_close(checkpoint);
    tape_expect(copy, CHECKPOINT_VERSION_UNSHARED);
    fixture_settle(from);
    assert_int_equal(mover_merge_all_status(from->tiers->mover), 0);
    model_expect_all(later, from->tiers);
    model_free(later);
}
