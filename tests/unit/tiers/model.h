/* A reference for the engine's tests: what a store of numbered keys must hold.
 *
 * The value of a key follows from its number and revision, so that the model remembers lengths only
 * and any value found anywhere can be checked alone. Functions assert through cmocka but for
 * model_value_check, which any thread or process may call.
 */
#ifndef TIERKV_TESTS_TIERS_MODEL_H
#define TIERKV_TESTS_TIERS_MODEL_H

#include "lib/test.h"

#include "lib/random.h"
#include "lib/shared_dictionary.h"
#include "record/record.h"
#include "tiers/tiers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MODEL_VALUE_BYTES_MAX (64u << 10)
#define MODEL_KEY_BYTES       (TIERS_LONG_KEY_BYTES_MAX + 1)

struct model_key {
    bool exists;
    uint32_t value_len;
    struct tiers_meta meta;
};

struct model {
    size_t n;
    struct model_key *keys;
    size_t (*key_make)(size_t number, char *ret_key); /* At first model_key_text */
    uint64_t index;
    uint64_t revision;
    unsigned char value[MODEL_VALUE_BYTES_MAX]; /* Scratch */
};

static inline size_t model_key_text(size_t number, char ret_key[32])
{
    return (size_t)snprintf(ret_key, 32, "key/%07zu", number);
}

static inline struct model *model_new(size_t n)
{
    struct model *model = calloc(1, sizeof(*model));
    if (model == NULL || (model->keys = calloc(n, sizeof(*model->keys))) == NULL) {
        abort();
    }
    model->n = n;
    model->key_make = model_key_text;
    return model;
}

static inline void model_free(struct model *model)
{
    free(model->keys);
    free(model);
}

/* Later revisions have text as their values, earlier ones random bytes. */
static uint64_t model_text_revision = UINT64_MAX;

/* Lines of a name and a number. Few names repeat within a short value, but all values share them. */
static inline void model_text_fill(uint64_t state, unsigned char *value, size_t value_len)
{
    for (size_t at = 0; at < value_len;) {
        char line[64];
        uint64_t random = random_mix(&state);
        size_t n = (size_t)snprintf(line, sizeof(line), "\"settings/%llx\": %u,\n",
                                    (unsigned long long)random_hash(random % 100),
                                    (unsigned)(random >> 54));
        n = n < value_len - at ? n : value_len - at;
        memcpy(value + at, line, n);
        at += n;
    }
}

/* Later revisions were put after tiers_shared_use, and so may have split digests. */
static uint64_t model_split_revision = UINT64_MAX;
/* If it is set, model_put makes frames with it where it can. */
static struct tiers_shared *model_shared;

/* Returns a dictionary that suits the text values. The caller releases it. */
static inline struct tiers_shared *model_shared_new(uint64_t seed)
{
    unsigned char text[4096];
    model_text_fill(seed, text, sizeof(text));
    return shared_dictionary_new(text, sizeof(text));
}

static inline void model_value_fill(size_t number, uint64_t revision, unsigned char *value,
                                    size_t value_len)
{
    if (revision > model_text_revision) {
        model_text_fill(number * 1000003 + revision, value, value_len);
    } else {
        random_mix_fill(number * 1000003 + revision, value, value_len);
    }
}

/* Some keys have claims, which also follow from number and revision. */
static inline struct tiers_claims model_claims(size_t number, uint64_t revision)
{
    uint64_t state = number * 7 + revision;
    if (number % 16 != 5 || revision % 4 == 0) {
        return (struct tiers_claims){0};
    }
    return (struct tiers_claims){.lease = random_mix(&state) >> 1,
                                 .holder = revision % 2,
                                 .lock_index = revision % 3,
                                 .lock_token = revision};
}

/* True if the record is some version of the key. */
static inline bool model_value_check(size_t number, const struct tiers_record *record,
                                     unsigned char *scratch)
{
    struct tiers_claims claims = model_claims(number, tiers_record_meta(record)->mod_revision);
    if (record->has_claims != (claims.lock_token != 0) ||
        (record->has_claims && memcmp(tiers_record_claims(record), &claims, sizeof(claims)) != 0)) {
        return false;
    }
    model_value_fill(number, tiers_record_meta(record)->mod_revision, scratch, record->value_len);
    return memcmp(scratch, tiers_record_value(record), record->value_len) == 0;
}

/* Inside a group. */
static inline int model_put(struct tiers *tiers, struct model *model, size_t number,
                            size_t value_len)
{
    char key[MODEL_KEY_BYTES];
    size_t key_len = model->key_make(number, key);
    struct model_key *at = &model->keys[number];
    uint64_t revision = tiers_revision_next(tiers);
    model->revision = revision;
    at->meta.create_revision = at->exists ? at->meta.create_revision : revision;
    at->meta.version = at->exists ? at->meta.version + 1 : 1;
    at->meta.mod_revision = revision;
    at->meta.flags = number;
    at->value_len = (uint32_t)value_len;
    at->exists = true;
    struct tiers_claims claims = model_claims(number, revision);
    model_value_fill(number, revision, model->value, value_len);
    unsigned char room[TIERS_FRAME_VALUE_BYTES_MAX];
    struct tiers_frame frame;
    if (model_shared != NULL &&
        tiers_frame_make(model_shared, model->value, value_len, room, &frame)) {
        return tiers_put_frame(tiers, key, key_len, &frame, number, 0, &claims, revision);
    }
    return tiers_put_claimed(tiers, TIERS_SPACE_USER, key, key_len, model->value, value_len, number,
                             0, &claims, revision);
}

static inline int model_delete(struct tiers *tiers, struct model *model, size_t number)
{
    char key[MODEL_KEY_BYTES];
    size_t key_len = model->key_make(number, key);
    bool existed = false;
    uint64_t revision = tiers_revision_next(tiers);
    model->revision = revision;
    int error = tiers_delete(tiers, TIERS_SPACE_USER, key, key_len, revision, &existed);
    if (error == 0 && existed != model->keys[number].exists) {
        return TIERS_CORRUPT;
    }
    model->keys[number].exists = false;
    return error;
}

static inline uint64_t model_hash(struct model *model)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < model->n; i++) {
        const struct model_key *at = &model->keys[i];
        if (at->exists) {
            char key[MODEL_KEY_BYTES];
            size_t key_len = model->key_make(i, key);
            struct tiers_claims claims = model_claims(i, at->meta.mod_revision);
            model_value_fill(i, at->meta.mod_revision, model->value, at->value_len);
            if (at->meta.mod_revision > model_split_revision &&
                record_digest_may_split(TIERS_SPACE_USER, at->value_len)) {
                hash += record_digest_split(key, key_len,
                                            record_value_hash(model->value, at->value_len),
                                            at->value_len, &at->meta, &claims);
                continue;
            }
            hash += record_digest(TIERS_SPACE_USER, key, key_len, model->value, at->value_len,
                                  &at->meta, &claims);
        }
    }
    return hash;
}

static inline void model_expect(struct model *model, struct tiers_reader *reader, size_t number)
{
    char key[MODEL_KEY_BYTES];
    size_t key_len = model->key_make(number, key);
    const struct tiers_record *record = NULL;
    const struct model_key *at = &model->keys[number];
    int error = tiers_reader_get_wait(reader, TIERS_SPACE_USER, key, key_len, &record);
    if (!at->exists) {
        assert_int_equal(error, TIERS_NOT_FOUND);
        return;
    }
    if (error != 0) {
        print_error("%s: %s\n", key, tiers_strerror(error));
    }
    assert_int_equal(error, 0);
    assert_memory_equal(tiers_record_meta(record), &at->meta, sizeof(at->meta));
    assert_int_equal(record->value_len, at->value_len);
    assert_true(model_value_check(number, record, model->value));
    tiers_record_release(record);
}

static inline void model_expect_all(struct model *model, struct tiers *tiers)
{
    struct tiers_reader *reader = NULL;
    struct tiers_position position;
    assert_int_equal(tiers_reader_open(tiers, &reader), 0);
    for (size_t i = 0; i < model->n; i++) {
        model_expect(model, reader, i);
    }
    tiers_reader_close(reader);
    tiers_position_applied(tiers, &position);
    assert_int_equal(position.index, model->index);
    assert_int_equal(position.revision, model->revision);
    assert_int_equal(position.state_hash, model_hash(model));
}

/* One put in a group of its own. */
static inline void model_put_group(struct tiers *tiers, struct model *model, size_t number,
                                   size_t value_len)
{
    tiers_apply_begin(tiers, ++model->index);
    assert_int_equal(model_put(tiers, model, number, value_len), 0);
    tiers_apply_end(tiers);
}

/* Puts the keys [from, to) in one group. */
static inline void model_put_range(struct tiers *tiers, struct model *model, size_t from, size_t to,
                                   size_t value_len)
{
    tiers_apply_begin(tiers, ++model->index);
    for (size_t i = from; i < to; i++) {
        assert_int_equal(model_put(tiers, model, i, value_len), 0);
    }
    tiers_apply_end(tiers);
}

static inline void model_delete_group(struct tiers *tiers, struct model *model, size_t number)
{
    tiers_apply_begin(tiers, ++model->index);
    assert_int_equal(model_delete(tiers, model, number), 0);
    tiers_apply_end(tiers);
}

/* Deletes the keys of which the remainder by three is not 0. */
static inline void model_delete_most(struct tiers *tiers, struct model *model)
{
    for (size_t i = 0; i < model->n; i++) {
        if (i % 3 != 0) {
            model_delete_group(tiers, model, i);
        }
    }
    assert_int_equal(tiers_flush(tiers), 0);
}

#endif
