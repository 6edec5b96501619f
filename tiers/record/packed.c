/* Allocates packed versions and their dictionaries, and decompresses such versions. See
 * include/tiers/packed.h. */
#include "record/packed.h"

#include "base/container.h"
#include "record/record.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include <zstd.h>

/* The public structs come first in these two, so that a pointer to them names the allocation. */
struct dictionary {
    struct tiers_dictionary shown;
    atomic_size_t references;
    ZSTD_DDict *decompressor;
    unsigned char bytes[];
};

struct packed {
    struct tiers_packed shown;
    atomic_size_t references;
    unsigned char frame[];
};

struct tiers_unpacker {
    ZSTD_DCtx *context;
};

/* ---- Dictionaries ---- */

static struct dictionary *dictionary_of(const struct tiers_dictionary *shown)
{
    return container_of((struct tiers_dictionary *)(uintptr_t)shown, struct dictionary, shown);
}

const struct tiers_dictionary *tiers_dictionary_new(const void *bytes, size_t n_bytes)
{
    struct dictionary *dictionary = malloc(sizeof(*dictionary) + n_bytes);
    if (dictionary == NULL) {
        return NULL;
    }
    dictionary->decompressor = ZSTD_createDDict(bytes, n_bytes);
    if (dictionary->decompressor == NULL) {
        free(dictionary);
        return NULL;
    }
    memcpy(dictionary->bytes, bytes, n_bytes);
    dictionary->shown = (struct tiers_dictionary){
        .id = XXH3_64bits(bytes, n_bytes), .bytes = dictionary->bytes, .n_bytes = n_bytes};
    atomic_init(&dictionary->references, 1);
    return &dictionary->shown;
}

void tiers_dictionary_retain(const struct tiers_dictionary *dictionary)
{
    atomic_fetch_add(&dictionary_of(dictionary)->references, 1);
}

void tiers_dictionary_release(const struct tiers_dictionary *dictionary)
{
    struct dictionary *whole = dictionary != NULL ? dictionary_of(dictionary) : NULL;
    if (whole == NULL || atomic_fetch_sub(&whole->references, 1) > 1) {
        return;
    }
    ZSTD_freeDDict(whole->decompressor);
    free(whole);
}

const ZSTD_DDict *packed_decompressor(const struct tiers_dictionary *dictionary)
{
    return dictionary != NULL ? dictionary_of(dictionary)->decompressor : NULL;
}

/* ---- Versions ---- */

static struct packed *packed_of(const struct tiers_packed *shown)
{
    return container_of((struct tiers_packed *)(uintptr_t)shown, struct packed, shown);
}

const struct tiers_packed *packed_copy(const struct tiers_packed *version)
{
    struct packed *packed = malloc(sizeof(*packed) + version->frame_len);
    if (packed == NULL) {
        return NULL;
    }
    memcpy(packed->frame, version->frame, version->frame_len);
    packed->shown = *version;
    packed->shown.frame = packed->frame;
    atomic_init(&packed->references, 1);
    if (version->dictionary != NULL) {
        tiers_dictionary_retain(version->dictionary);
    }
    return &packed->shown;
}

void tiers_packed_retain(const struct tiers_packed *version)
{
    atomic_fetch_add(&packed_of(version)->references, 1);
}

void tiers_packed_release(const struct tiers_packed *version)
{
    struct packed *whole = version != NULL ? packed_of(version) : NULL;
    if (whole == NULL || atomic_fetch_sub(&whole->references, 1) > 1) {
        return;
    }
    tiers_dictionary_release(version->dictionary);
    free(whole);
}

/* ---- Decompressing ---- */

struct tiers_unpacker *tiers_unpacker_new(void)
{
    struct tiers_unpacker *unpacker = malloc(sizeof(*unpacker));
    if (unpacker == NULL) {
        return NULL;
    }
    unpacker->context = ZSTD_createDCtx();
    if (unpacker->context == NULL) {
        free(unpacker);
        return NULL;
    }
    return unpacker;
}

void tiers_unpacker_free(struct tiers_unpacker *unpacker)
{
    if (unpacker == NULL) {
        return;
    }
    ZSTD_freeDCtx(unpacker->context);
    free(unpacker);
}

int tiers_unpack(struct tiers_unpacker *unpacker, const void *key, size_t key_len,
                 const struct tiers_packed *version, void *ret_value)
{
    const size_t n =
        ZSTD_decompress_usingDDict(unpacker->context, ret_value, version->value_len, version->frame,
                                   version->frame_len, packed_decompressor(version->dictionary));
    if (n != version->value_len) {
        return TIERS_CORRUPT;
    }
    const bool fits = record_digest_fits(version->digest, TIERS_SPACE_USER, key, key_len, ret_value,
                                         n, &version->meta, &version->claims);
    return fits ? 0 : TIERS_CORRUPT;
}
