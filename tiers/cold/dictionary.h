/* zstd dictionaries for small values: they store once what many values have in common.
 *
 * The cold tier trains a dictionary from values on their way to the disk, and keeps it only if it
 * saves enough. Every segment begun while the dictionary is current has a copy after its header
 * (cold/header.h). So a segment can be read, moved to another node and deleted on its own. Records
 * name their dictionary by its id. The warm tier trains its dictionaries in the same way.
 *
 * Memory holds one reference-counted copy of a dictionary, which any thread may use. Samples belong
 * to the engine's background thread, the mover. No function here does I/O.
 */
#ifndef TIERS_COLD_DICTIONARY_H
#define TIERS_COLD_DICTIONARY_H

#include "record/ranges.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#define COLD_DICTIONARY_BYTES_MAX (16u << 10)

/* Longer values are compressed without a dictionary: they have enough repetition of their own. */
#define COLD_DICTIONARY_VALUE_MAX (8u << 10)

/* zstd's level for a pack (cold/pack.h). A higher one takes twice as long, and saves 3 %. */
#define COLD_DICTIONARY_PACK_LEVEL 1

/* A *sample key* records which key a sample came from: a length byte, followed by the key. Longer
 * keys are truncated to this many bytes. */
#define COLD_SAMPLE_KEY_BYTES_MAX 127

struct cold_dictionary {
    _Atomic unsigned references;
    uint32_t id;       /* The low 32 bits of `checksum`, or 1 if they are all 0. */
    uint64_t checksum; /* XXH3-64 of the bytes */
    uint32_t n_bytes;
    unsigned char *bytes;
    struct ZSTD_CDict_s *compressor;
    struct ZSTD_CDict_s *pack_compressor;
    struct ZSTD_DDict_s *decompressor;
    /* The keys of the training samples. A purge, which erases old values from disk, uses them to
     * tell whether the dictionary may contain parts of those values (warm/purge.h). NULL if the
     * dictionary was loaded from disk. */
    unsigned char *sample_keys;
    size_t sample_keys_bytes;
};

uint32_t cold_dictionary_id(uint64_t checksum);

/* Makes a dictionary from a copy of `bytes`. The caller owns the only reference. Returns 0 or
 * TIERS_NO_MEMORY. */
[[nodiscard]] int cold_dictionary_new(const void *bytes, size_t n_bytes,
                                      struct cold_dictionary **ret_dictionary);
void cold_dictionary_retain(struct cold_dictionary *dictionary);
void cold_dictionary_release(struct cold_dictionary *dictionary); /* NULL is ignored */

/* Whether a list of sample keys may contain one of `keys`. A damaged list may contain any key. */
bool cold_sample_keys_may_have(const unsigned char *sample_keys, size_t n_bytes,
                               const struct record_ranges *keys);

/* ---- Collecting sample values, and training a dictionary from them ---- */

struct cold_samples;

/* Creates an empty set of samples, which uses little memory until sampling begins. Returns NULL if
 * out of memory. */
struct cold_samples *cold_samples_new(void);
void cold_samples_free(struct cold_samples *samples);

/* Counts a value of this length, and returns whether it is one of the few that should be samples. */
bool cold_samples_want(struct cold_samples *samples, size_t value_len);

/* Copies a value as a sample, if there is room. */
void cold_samples_take(struct cold_samples *samples, const void *key, size_t key_len,
                       const void *value, size_t value_len);

/* Drops the samples. If `soon` is true, sampling resumes at once, without the pause that follows a
 * training. */
void cold_samples_drop(struct cold_samples *samples, bool soon);

/* Whether there are enough samples to train. */
bool cold_samples_ready(const struct cold_samples *samples);

/* cold_samples_train trains a dictionary from the samples, and drops the samples. It takes a
 * fraction of a second. In all cases the next sampling begins only after many more values.
 *
 * On success, *ret_dictionary saves at least COLD_DICTIONARY_SAVES_PERCENT compared with `current`
 * (NULL: no dictionary), measured on samples that did not train it. Returns TIERS_NOT_FOUND if it
 * would save less, or TIERS_NO_MEMORY.
 */
#define COLD_DICTIONARY_SAVES_PERCENT 10
[[nodiscard]] int cold_samples_train(struct cold_samples *samples,
                                     const struct cold_dictionary *current,
                                     struct cold_dictionary **ret_dictionary,
                                     unsigned *ret_saved_percent);

#endif
