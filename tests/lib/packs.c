/* See packs.h. It knows the layouts of tiers/cold/header.h and tiers/cold/pack.h. */
#include "lib/packs.h"

#include "base/bytes.h"

#include <stdlib.h>
#include <zstd.h>

#define PACK_START       "TKVr\3"
#define PACK_START_BYTES (sizeof(PACK_START) - 1)

enum {
    SEGMENT_DICTIONARY_BYTES_AT = 32,
    SEGMENT_HEADER_BYTES = 4096,
    PACK_MEMBERS_AT = 6,
    PACK_BYTES_AT = 8,
    PACK_LIST_BYTES_AT = 12,
    PACK_VALUES_BYTES_AT = 14,
    PACK_DICTIONARY_AT = 16,
    PACK_HEADER_BYTES = 28,
    PACK_PLAIN_BYTES_MAX = 65536,
};

size_t packs_find(const void *bytes, size_t n, size_t *at)
{
    const unsigned char *begin = bytes;
    const unsigned char *pack = memmem(begin + *at, n - *at, PACK_START, PACK_START_BYTES);
    if (pack == NULL) {
        return 0;
    }
    *at = (size_t)(pack - begin);
    if (n - *at < PACK_HEADER_BYTES) {
        return 0;
    }
    const size_t size = bytes_little_endian_get(pack + PACK_BYTES_AT, 2);
    return size <= n - *at ? size : 0;
}

struct unfolding {
    ZSTD_DCtx *context;
    const unsigned char *dictionary; /* Of the last segment header */
    size_t dictionary_bytes;
    unsigned char *values;
    size_t n;
};

static void header_take(struct unfolding *unfolding, const unsigned char *header, size_t left)
{
    const size_t bytes = bytes_little_endian_get(header + SEGMENT_DICTIONARY_BYTES_AT, 4);
    if (SEGMENT_HEADER_BYTES + bytes <= left) {
        unfolding->dictionary = header + SEGMENT_HEADER_BYTES;
        unfolding->dictionary_bytes = bytes;
    }
}

static void pack_take(struct unfolding *unfolding, const unsigned char *pack, size_t left)
{
    const size_t frame_at = PACK_HEADER_BYTES +
                            (bytes_little_endian_get(pack + PACK_MEMBERS_AT, 2) + 7) / 8 +
                            bytes_little_endian_get(pack + PACK_LIST_BYTES_AT, 2);
    const size_t frame_bytes = bytes_little_endian_get(pack + PACK_VALUES_BYTES_AT, 2);
    const bool has_dictionary = bytes_little_endian_get(pack + PACK_DICTIONARY_AT, 4) != 0;
    if (frame_at + frame_bytes > left) {
        return;
    }
    unfolding->values = realloc(unfolding->values, unfolding->n + PACK_PLAIN_BYTES_MAX);
    if (unfolding->values == NULL) {
        abort();
    }
    const size_t n = ZSTD_decompress_usingDict(
        unfolding->context, unfolding->values + unfolding->n, PACK_PLAIN_BYTES_MAX, pack + frame_at,
        frame_bytes, unfolding->dictionary, has_dictionary ? unfolding->dictionary_bytes : 0);
    unfolding->n += ZSTD_isError(n) ? 0 : n;
}

unsigned char *packs_unfold(const void *bytes, size_t n, size_t *ret_n)
{
    struct unfolding unfolding = {.context = ZSTD_createDCtx(), .values = malloc(1)};
    if (unfolding.context == NULL || unfolding.values == NULL) {
        abort();
    }
    const unsigned char *at = bytes, *end = at + n;
    for (; (at = memmem(at, (size_t)(end - at), "TKV", 3)) != NULL; at++) {
        const size_t left = (size_t)(end - at);
        if (left >= SEGMENT_HEADER_BYTES && memcmp(at, "TKVcold", 8) == 0) {
            header_take(&unfolding, at, left);
        } else if (left >= PACK_HEADER_BYTES && memcmp(at, PACK_START, PACK_START_BYTES) == 0) {
            pack_take(&unfolding, at, left);
        }
    }
    ZSTD_freeDCtx(unfolding.context);
    *ret_n = unfolding.n;
    return unfolding.values;
}

bool packs_or_bytes_have(const void *bytes, size_t n, const void *piece, size_t piece_len)
{
    size_t n_values = 0;
    unsigned char *values = packs_unfold(bytes, n, &n_values);
    const bool have = memmem(bytes, n, piece, piece_len) != NULL ||
                      memmem(values, n_values, piece, piece_len) != NULL;
    free(values);
    return have;
}
