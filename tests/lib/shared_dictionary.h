/* Makes shared dictionaries (tiers/frames.h) without a training, which would need a megabyte of values. */
#ifndef TIERKV_TESTS_SHARED_DICTIONARY_H
#define TIERKV_TESTS_SHARED_DICTIONARY_H

#include "base/bytes.h"
#include "tiers/frames.h"

#include <stdlib.h>
#include <string.h>

/* The only key that counts as a sample. */
#define SHARED_DICTIONARY_SAMPLE "sample"
#define SHARED_DICTIONARY_HEAD   (4 + (16 << 10))

/* Like the result of tiers_samples_train. */
struct shared_dictionary_row {
    unsigned char bytes[SHARED_DICTIONARY_HEAD + sizeof(SHARED_DICTIONARY_SAMPLE)];
};

static inline struct shared_dictionary_row shared_dictionary_row(const void *content, size_t n)
{
    struct shared_dictionary_row row = {0};
    const size_t key_len = strlen(SHARED_DICTIONARY_SAMPLE);
    bytes_little_endian_put(row.bytes, n, 4);
    memcpy(row.bytes + 4, content, n);
    row.bytes[SHARED_DICTIONARY_HEAD] = (unsigned char)key_len;
    memcpy(row.bytes + SHARED_DICTIONARY_HEAD + 1, SHARED_DICTIONARY_SAMPLE, key_len);
    return row;
}

/* The caller releases it. */
static inline struct tiers_shared *shared_dictionary_new(const void *content, size_t n)
{
    const struct shared_dictionary_row row = shared_dictionary_row(content, n);
    struct tiers_shared *shared = NULL;
    if (tiers_shared_load(row.bytes, sizeof(row.bytes), &shared) != 0) {
        abort();
    }
    return shared;
}

#endif
