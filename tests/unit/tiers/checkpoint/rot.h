/* A state with warm and cold values whose bytes can be found, in its files and in its stream. */
#ifndef TIERKV_TESTS_TIERS_ROT_H
#define TIERKV_TESTS_TIERS_ROT_H

#include "unit/tiers/engine_fixture.h"

#include "base/bytes.h"
#include "tiers/checkpoint.h"
#include "tiers/cold/record.h"
#include "unit/tiers/checkpoint/tape.h"

#include <unistd.h>
#include <xxhash.h>

#define KEYS        400
#define VALUE_BYTES 4000
#define MARK_BYTES  32

struct rot {
    struct fixture *from, *to;
    struct model *model;
    struct tape tape;
    char named[256]; /* The keys of all reports, each with a space behind it */
};

static inline int rot_set_up(void **state)
{
    struct rot *rot = *state = calloc(1, sizeof(*rot));
    rot->from = fixture_new();
    rot->to = fixture_new();
    rot->from->options.now_ms = fixture_clock;
    rot->from->options.scrub_interval_ms = 0;
    rot->to->options.repairs = true;
    fixture_open(rot->from, false);
    rot->model = fixture_model(rot->from, KEYS);
    fixture_fill(rot->from, rot->model, 0, KEYS, VALUE_BYTES);
    fixture_settle(rot->from);
    fixture_reopen(rot->from, false);
    return 0;
}

static inline int rot_tear_down(void **state)
{
    struct rot *rot = *state;
    fixture_free(rot->from);
    fixture_free(rot->to);
    free(rot->tape.bytes);
    free(rot);
    return 0;
}

#define ROT_TEST(name) TEST_WITH(name, rot_set_up, rot_tear_down)

static inline int rot_name(void *context, const struct tiers_damaged *damaged)
{
    struct rot *rot = context;
    const size_t at = strlen(rot->named);
    snprintf(rot->named + at, sizeof(rot->named) - at, "%.*s ", (int)damaged->key_len,
             (const char *)damaged->key);
    return 0;
}

/* Also forgets the reports. */
static inline void rot_expect_named(struct rot *rot, size_t number)
{
    char key[32];
    strcpy(key + model_key_text(number, key), " ");
    assert_string_equal(rot->named, key);
    rot->named[0] = '\0';
}

/* The first key from `number` on that is in that tier. */
static inline size_t rot_key(struct rot *rot, size_t number, bool cold, struct warm_item *ret_item)
{
    struct warm_read *read = NULL;
    char key[32];
    assert_int_equal(warm_read_open(rot->from->tiers->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    for (;; number++) {
        const size_t key_len = model_key_text(number, key);
        assert_int_equal(warm_get(read, TIERS_SPACE_USER, key, key_len, ret_item), 0);
        if (ret_item->cold == cold) {
            warm_read_close(read);
            return number;
        }
    }
}

/* Valid until the model is used. */
static inline const unsigned char *rot_value(struct rot *rot, size_t number)
{
    model_value_fill(number, rot->model->keys[number].meta.mod_revision, rot->model->value,
                     VALUE_BYTES);
    return rot->model->value;
}

static inline unsigned char *rot_find(struct rot *rot, size_t number, void *bytes, size_t n)
{
    return memmem(bytes, n, rot_value(rot, number), MARK_BYTES);
}

/* Gives a damaged record a right checksum, as a demotion without a check does. */
static inline void rot_record_seal(unsigned char *value, const struct warm_item *item)
{
    char key[32];
    unsigned char *record = value - model_key_text(0, key) - COLD_RECORD_HEADER_BYTES;
    bytes_little_endian_put(record + 64,
                            XXH3_64bits_withSeed(record + COLD_RECORD_HEADER_BYTES,
                                                 item->location.bytes - COLD_RECORD_HEADER_BYTES,
                                                 XXH3_64bits(record, 64)),
                            8);
}

static inline int rot_write(struct rot *rot, bool allows_lost)
{
    struct tiers_checkpoint *checkpoint = NULL;
    rot->tape.n = 0;
    int error = tiers_checkpoint_open(rot->from->tiers, &checkpoint);
    if (error == 0) {
        if (allows_lost) {
            tiers_checkpoint_allow_lost(checkpoint);
        }
        tiers_checkpoint_observe_lost(checkpoint, rot_name, rot);
        error = tiers_checkpoint_write(checkpoint, tape_write, &rot->tape);
        tiers_checkpoint_close(checkpoint);
    }
    return error;
}

static inline void rot_rewind(struct rot *rot)
{
    if (access(rot->to->warm_dir, F_OK) == 0) {
        temp_folder_remove(rot->to->warm_dir);
        temp_folder_remove(rot->to->cold_dir);
    }
    rot->tape.at = 0;
}

static inline int rot_read(void *rot, void *bytes, size_t n)
{
    return tape_read(&((struct rot *)rot)->tape, bytes, n);
}

static inline int rot_install(struct rot *rot, tiers_checkpoint_report lost)
{
    struct fixture *to = rot->to;
    struct tiers_position position;
    rot_rewind(rot);
    const struct tiers_checkpoint_choices choices = {.lost = lost};
    return tiers_checkpoint_install(to->warm_dir, to->cold_dir, rot_read, rot, &choices, &position,
                                    to->text, sizeof(to->text));
}

/* Opens the copy, in which this key fails, and no other. KEYS: none. */
static inline void rot_expect_copy(struct rot *rot, size_t failing)
{
    struct tiers_reader *reader = NULL;
    const struct tiers_record *record = NULL;
    char key[32];
    fixture_open(rot->to, false);
    assert_int_equal(tiers_reader_open(rot->to->tiers, &reader), 0);
    for (size_t i = 0; i < KEYS; i++) {
        if (i != failing) {
            model_expect(rot->model, reader, i);
        } else {
            assert_int_equal(tiers_reader_get_wait(reader, TIERS_SPACE_USER, key,
                                                   model_key_text(i, key), &record),
                             TIERS_CORRUPT);
        }
    }
    tiers_reader_close(reader);
    fixture_close(rot->to);
}

#endif
