/* Samples values, and trains zstd dictionaries from them: see cold/dictionary.h.
 *
 * 1. One value in SAMPLE_EVERY is copied, until there are enough samples.
 * 2. Three quarters of the samples train a candidate dictionary.
 * 3. The other samples are *held back* to test it. They are compressed both with the current
 *    dictionary and with the candidate. A value that does not shrink counts with its full size.
 *
 * After a success, the next samples are taken only after VALUE_BYTES_BEFORE bytes of values. Each
 * failure in a row doubles that number.
 */
#include "cold/dictionary.h"

#include "base/array.h"
#include "tiers/tiers.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include <zdict.h>
#include <zstd.h>

#define COMPRESSION   3
#define SAMPLES_BYTES (1u << 20)
#define SAMPLES_MAX   8192
#define SAMPLES_MIN   256 /* Fewer samples would not be representative */
/* A longer value is truncated to this size when it is sampled. */
#define SAMPLE_BYTES_MAX   (SAMPLES_BYTES / SAMPLES_MIN)
#define SAMPLE_EVERY       8
#define VALUE_MIN          32
#define HELD_BACK          4 /* One sample in this many is held back for the test */
#define VALUE_BYTES_BEFORE ((uint64_t)1 << 30)
#define WAIT_DOUBLINGS_MAX 8

struct cold_samples {
    unsigned char *bytes; /* The samples, back to back: SAMPLES_BYTES while sampling, else NULL */
    size_t n_bytes;
    size_t sizes[SAMPLES_MAX];
    size_t n;
    /* Each sample's key, cut to COLD_SAMPLE_KEY_BYTES_MAX: a length byte, then the bytes. */
    unsigned char *sample_keys;
    size_t sample_keys_bytes, sample_keys_capacity;
    uint64_t seen;        /* Number of values that were eligible for sampling */
    uint64_t seen_bytes;  /* Total size of the values offered since the last training */
    uint64_t begin_bytes; /* Sampling begins once `seen_bytes` reaches this value. */
    unsigned failures;    /* Number of consecutive trainings that gave no dictionary */
};

/* ---- Creating and releasing a dictionary ---- */

uint32_t cold_dictionary_id(uint64_t checksum)
{
    uint32_t id = (uint32_t)checksum;
    return id != 0 ? id : 1;
}

static void dictionary_free(struct cold_dictionary *dictionary)
{
    ZSTD_freeCDict(dictionary->compressor);
    ZSTD_freeCDict(dictionary->pack_compressor);
    ZSTD_freeDDict(dictionary->decompressor);
    free(dictionary->bytes);
    free(dictionary->sample_keys);
    free(dictionary);
}

int cold_dictionary_new(const void *bytes, size_t n_bytes, struct cold_dictionary **ret_dictionary)
{
    assert(n_bytes > 0 && n_bytes <= COLD_DICTIONARY_BYTES_MAX);
    struct cold_dictionary *dictionary = calloc(1, sizeof(*dictionary));
    if (dictionary == NULL) {
        return TIERS_NO_MEMORY;
    }
    atomic_init(&dictionary->references, 1);
    dictionary->n_bytes = (uint32_t)n_bytes;
    dictionary->checksum = XXH3_64bits(bytes, n_bytes);
    dictionary->id = cold_dictionary_id(dictionary->checksum);
    dictionary->bytes = malloc(n_bytes);
    if (dictionary->bytes != NULL) {
        memcpy(dictionary->bytes, bytes, n_bytes);
        dictionary->compressor = ZSTD_createCDict(bytes, n_bytes, COMPRESSION);
        dictionary->pack_compressor = ZSTD_createCDict(bytes, n_bytes, COLD_DICTIONARY_PACK_LEVEL);
        dictionary->decompressor = ZSTD_createDDict(bytes, n_bytes);
    }
    if (dictionary->compressor == NULL || dictionary->pack_compressor == NULL ||
        dictionary->decompressor == NULL) {
        dictionary_free(dictionary);
        return TIERS_NO_MEMORY;
    }
    *ret_dictionary = dictionary;
    return 0;
}

void cold_dictionary_retain(struct cold_dictionary *dictionary)
{
    atomic_fetch_add(&dictionary->references, 1);
}

void cold_dictionary_release(struct cold_dictionary *dictionary)
{
    if (dictionary != NULL && atomic_fetch_sub(&dictionary->references, 1) == 1) {
        dictionary_free(dictionary);
    }
}

bool cold_sample_keys_may_have(const unsigned char *sample_keys, size_t n_bytes,
                               const struct record_ranges *keys)
{
    for (size_t at = 0; at < n_bytes; at += 1u + sample_keys[at]) {
        const size_t len = sample_keys[at];
        if (len >= n_bytes - at ||
            record_ranges_have(keys, sample_keys + at + 1, len, len == COLD_SAMPLE_KEY_BYTES_MAX)) {
            return true;
        }
    }
    return false;
}

/* ---- Collecting sample values, and training a dictionary from them ---- */

struct cold_samples *cold_samples_new(void)
{
    return calloc(1, sizeof(struct cold_samples));
}

void cold_samples_drop(struct cold_samples *samples, bool soon)
{
    free(samples->sample_keys);
    samples->sample_keys = NULL;
    samples->sample_keys_bytes = samples->sample_keys_capacity = 0;
    free(samples->bytes);
    samples->bytes = NULL;
    samples->n_bytes = 0;
    samples->n = 0;
    samples->begin_bytes = soon ? 0 : samples->begin_bytes;
}

void cold_samples_free(struct cold_samples *samples)
{
    if (samples == NULL) {
        return;
    }
    cold_samples_drop(samples, false);
    free(samples);
}

bool cold_samples_ready(const struct cold_samples *samples)
{
    return samples->n == SAMPLES_MAX ||
           (samples->n >= SAMPLES_MIN &&
            SAMPLES_BYTES - samples->n_bytes < COLD_DICTIONARY_VALUE_MAX);
}

bool cold_samples_want(struct cold_samples *samples, size_t value_len)
{
    samples->seen_bytes += value_len;
    return samples->seen_bytes >= samples->begin_bytes && value_len >= VALUE_MIN &&
           value_len <= COLD_DICTIONARY_VALUE_MAX && ++samples->seen % SAMPLE_EVERY == 0;
}

void cold_samples_take(struct cold_samples *samples, const void *key, size_t key_len,
                       const void *value, size_t value_len)
{
    value_len = value_len < SAMPLE_BYTES_MAX ? value_len : SAMPLE_BYTES_MAX;
    if (samples->n == SAMPLES_MAX || value_len > SAMPLES_BYTES - samples->n_bytes) {
        return;
    }
    if (samples->bytes == NULL) {
        samples->bytes = malloc(SAMPLES_BYTES);
    }
    /* Truncate a long key. Skip the sample if memory runs out. */
    key_len = key_len < COLD_SAMPLE_KEY_BYTES_MAX ? key_len : COLD_SAMPLE_KEY_BYTES_MAX;
    if (samples->bytes == NULL ||
        !array_reserve(&samples->sample_keys, &samples->sample_keys_capacity,
                       samples->sample_keys_bytes + 1 + key_len)) {
        return;
    }
    samples->sample_keys[samples->sample_keys_bytes] = (unsigned char)key_len;
    memcpy(samples->sample_keys + samples->sample_keys_bytes + 1, key, key_len);
    samples->sample_keys_bytes += 1 + key_len;
    memcpy(samples->bytes + samples->n_bytes, value, value_len);
    samples->n_bytes += value_len;
    samples->sizes[samples->n++] = value_len;
}

/* Returns the total size of the held-back samples after compression with `dictionary`, which may be
 * NULL. Returns 0 if out of memory. */
static uint64_t held_back_bytes(const struct cold_samples *samples, size_t first,
                                const unsigned char *bytes,
                                const struct cold_dictionary *dictionary)
{
    unsigned char *to = malloc(COLD_DICTIONARY_VALUE_MAX);
    ZSTD_CCtx *context = ZSTD_createCCtx();
    uint64_t total = 0;
    for (size_t i = first; i < samples->n && to != NULL && context != NULL; i++) {
        size_t size = samples->sizes[i];
        size_t n;
        if (dictionary != NULL) {
            n = ZSTD_compress_usingCDict(context, to, size - 1, bytes, size,
                                         dictionary->compressor);
        } else {
            n = ZSTD_compressCCtx(context, to, size - 1, bytes, size, COMPRESSION);
        }
        total += ZSTD_isError(n) ? size : n;
        bytes += size;
    }
    ZSTD_freeCCtx(context);
    free(to);
    return total;
}

/* Trains a candidate, and compares it with `current` on the held-back samples. Returns
 * TIERS_NOT_FOUND if the training fails or the candidate saves too little. */
static int dictionary_train(struct cold_samples *samples, const struct cold_dictionary *current,
                            struct cold_dictionary **ret_dictionary, unsigned *ret_saved_percent)
{
    size_t n_training = samples->n - samples->n / HELD_BACK;
    size_t training_bytes = 0, sample_keys_bytes = 0;
    for (size_t i = 0; i < n_training; i++) {
        training_bytes += samples->sizes[i];
        sample_keys_bytes += 1u + samples->sample_keys[sample_keys_bytes];
    }
    unsigned char *bytes = malloc(COLD_DICTIONARY_BYTES_MAX);
    if (bytes == NULL) {
        return TIERS_NO_MEMORY;
    }
    size_t n_bytes = ZDICT_trainFromBuffer(bytes, COLD_DICTIONARY_BYTES_MAX, samples->bytes,
                                           samples->sizes, (unsigned)n_training);
    struct cold_dictionary *dictionary = NULL;
    int status = TIERS_NOT_FOUND;
    if (!ZDICT_isError(n_bytes)) {
        status = cold_dictionary_new(bytes, n_bytes, &dictionary);
    }
    free(bytes);
    if (status != 0) {
        return status;
    }
    const unsigned char *held_back = samples->bytes + training_bytes;
    uint64_t before = held_back_bytes(samples, n_training, held_back, current);
    uint64_t after = held_back_bytes(samples, n_training, held_back, dictionary);
    if (before == 0 || after == 0 ||
        after > before - before * COLD_DICTIONARY_SAVES_PERCENT / 100) {
        cold_dictionary_release(dictionary);
        return before == 0 || after == 0 ? TIERS_NO_MEMORY : TIERS_NOT_FOUND;
    }
    dictionary->sample_keys = samples->sample_keys;
    dictionary->sample_keys_bytes = sample_keys_bytes;
    samples->sample_keys = NULL;
    *ret_saved_percent = (unsigned)((before - after) * 100 / before);
    *ret_dictionary = dictionary;
    return 0;
}

int cold_samples_train(struct cold_samples *samples, const struct cold_dictionary *current,
                       struct cold_dictionary **ret_dictionary, unsigned *ret_saved_percent)
{
    assert(cold_samples_ready(samples));
    int status = dictionary_train(samples, current, ret_dictionary, ret_saved_percent);
    samples->failures = status == 0 ? 0 : samples->failures + 1;
    unsigned doublings =
        samples->failures < WAIT_DOUBLINGS_MAX ? samples->failures : WAIT_DOUBLINGS_MAX;
    samples->begin_bytes = VALUE_BYTES_BEFORE << doublings;
    samples->seen_bytes = 0;
    cold_samples_drop(samples, false);
    return status;
}
