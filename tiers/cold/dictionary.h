/* zstd dictionaries for small values: they store once what many values have in common.
 *
 * The cold tier trains a dictionary from values on their way to the disk, and keeps it only if it
 * saves enough. Every segment begun while the dictionary is current has a copy behind its header
 * (cold/header.h). So a segment can be read, moved to another node and deleted on its own. Records
 * name their dictionary by its id. The warm tier trains its dictionaries in the same way.
 *
 * Memory holds one copy, shared by reference counts. No I/O. Dictionaries: any thread. Samples: the
 * mover.
 */
#ifndef TIERS_COLD_DICTIONARY_H
#define TIERS_COLD_DICTIONARY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define COLD_DICTIONARY_BYTES_MAX (16u << 10)

/* Longer values repeat enough within themselves. */
#define COLD_DICTIONARY_VALUE_MAX (8u << 10)

/* An origin is a u8 length and the key of a sample. Of a longer key it has only this many bytes. */
#define COLD_ORIGIN_BYTES_MAX 127

struct cold_dictionary {
    _Atomic unsigned references;
    uint32_t id;       /* Never 0; follows from the checksum */
    uint64_t checksum; /* XXH3-64 of the bytes */
    uint32_t n_bytes;
    unsigned char *bytes;
    struct ZSTD_CDict_s *compressor;
    struct ZSTD_DDict_s *decompressor;
    /* Those of the samples that have trained it (warm/purge.h). NULL: it was loaded */
    unsigned char *origins;
    size_t origins_bytes;
};

uint32_t cold_dictionary_id(uint64_t checksum);

/* Copies the bytes. The caller owns the only reference. 0, TIERS_NO_MEMORY. */
int cold_dictionary_new(const void *bytes, size_t n_bytes, struct cold_dictionary **ret_dictionary);
void cold_dictionary_retain(struct cold_dictionary *dictionary);
void cold_dictionary_release(struct cold_dictionary *dictionary); /* NULL is ignored */

/* ---- Samples ---- */

struct cold_samples;

/* NULL: out of memory. Uses little memory until sampling begins. */
struct cold_samples *cold_samples_new(void);
void cold_samples_free(struct cold_samples *samples);

/* Shows a value to the sampler, which may copy it. */
void cold_samples_add(struct cold_samples *samples, const void *key, size_t key_len,
                      const void *value, size_t value_len);

/* The same, but the sampler leaves no value out while it has room. */
void cold_samples_take(struct cold_samples *samples, const void *key, size_t key_len,
                       const void *value, size_t value_len);

/* Drops the samples. With `soon`, new ones are taken at once. */
void cold_samples_drop(struct cold_samples *samples, bool soon);

/* Whether there are enough samples to train. */
bool cold_samples_ready(const struct cold_samples *samples);

/* Trains a dictionary from the samples, and drops them. Takes a fraction of a second.
 *
 * 0: *ret_dictionary saves at least COLD_DICTIONARY_SAVES_PERCENT compared with `current` (NULL: no
 * dictionary), measured on samples that did not train it. TIERS_NOT_FOUND: it does not pay.
 * TIERS_NO_MEMORY. In all cases the next sampling begins only after many more values. */
#define COLD_DICTIONARY_SAVES_PERCENT 10
int cold_samples_train(struct cold_samples *samples, const struct cold_dictionary *current,
                       struct cold_dictionary **ret_dictionary, unsigned *ret_saved_percent);

#endif
