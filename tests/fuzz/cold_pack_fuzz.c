/* Any bytes either are refused or decode to a pack whose members can be found and blanked; and any members survive.
 *
 * The first byte chooses how the rest is taken: as a pack as it stands; as the list and the values of a pack whose
 * frames and checksum are right, so that the decoder's other checks are reached; or as members. */
#include "base/bytes.h"
#include "cold/pack.h"
#include "cold/record.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include <zstd.h>

#define HEADER_BYTES 28

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct cold_pack *written, *decoded;
static struct cold_dictionary *dictionary;

static void check_equal(const struct cold_item *a, const struct cold_item *b)
{
    assert(a->key_len == b->key_len && memcmp(a->key, b->key, a->key_len) == 0);
    assert(memcmp(&a->meta, &b->meta, sizeof(a->meta)) == 0);
    assert(a->value_len == b->value_len && memcmp(a->value, b->value, a->value_len) == 0);
}

/* Decodes a copy that ends exactly at the end of its allocation. Blanks every other member. */
static void fuzz_decode(const unsigned char *bytes, size_t n_bytes)
{
    unsigned char *copy = malloc(n_bytes + (n_bytes == 0));
    assert(copy != NULL);
    memcpy(copy, bytes, n_bytes);
    cold_pack_clear(decoded);
    if (cold_pack_decode(decoded, copy, n_bytes, dictionary) == 0) {
        const size_t n = cold_pack_count(decoded);
        for (size_t i = 0; i < n; i++) {
            struct cold_item member, found;
            cold_pack_get(decoded, i, &member);
            assert(cold_pack_suits(&member));
            assert(cold_pack_find(decoded, member.key, member.key_len, &found));
            check_equal(&member, &found);
            if (i % 2 == 0) {
                cold_pack_mark(decoded, i);
            }
        }
        const bool is_blanked = cold_pack_blank(decoded, dictionary, copy) == 0;
        assert(cold_pack_decode(decoded, copy, n_bytes, dictionary) == 0);
        assert(cold_pack_count(decoded) == (is_blanked ? n / 2 : n));
    }
    free(copy);
}

static size_t frame_put(unsigned char *to, const void *plain, size_t n)
{
    static ZSTD_CCtx *context;
    if (context == NULL) {
        context = ZSTD_createCCtx();
    }
    const size_t bytes = ZSTD_compressCCtx(context, to, ZSTD_compressBound(n), plain, n, 1);
    assert(!ZSTD_isError(bytes));
    return bytes;
}

static void fuzz_content(struct bytes_reader in)
{
    static unsigned char pack[4 * COLD_PACK_BYTES_MAX];
    const size_t n_rows = 1 + bytes_get(&in, 1);
    const size_t values_bytes = bytes_get(&in, 2) % COLD_PACK_BYTES_MAX;
    const size_t bits_bytes = (n_rows + 7) / 8;
    const void *bits = bytes_take(&in, bits_bytes);
    if (in.failed) {
        return;
    }
    static const unsigned char values[COLD_PACK_BYTES_MAX];
    memset(pack, 0, sizeof(pack));
    unsigned char *list = mempcpy(pack + HEADER_BYTES, bits, bits_bytes);
    const size_t list_frame_bytes = frame_put(list, in.at, bytes_left(&in));
    const size_t values_frame_bytes = frame_put(list + list_frame_bytes, values, values_bytes);
    const size_t end = HEADER_BYTES + bits_bytes + list_frame_bytes + values_frame_bytes;
    const size_t n_bytes = end / COLD_RECORD_ALIGN * COLD_RECORD_ALIGN + COLD_PACK_BYTES_MIN;
    struct bytes_writer out = bytes_writer_of(pack, HEADER_BYTES);
    bytes_put(&out, COLD_RECORD_MAGIC, 4);
    bytes_put(&out, COLD_PACK_FORMAT, 2);
    bytes_put(&out, n_rows, 2);
    bytes_put(&out, n_bytes, 2);
    bytes_put(&out, 1 + values_bytes / 2, 2);
    bytes_put(&out, list_frame_bytes, 2);
    bytes_put(&out, values_frame_bytes, 2);
    bytes_put(&out, 0, 4);
    const uint64_t seed = XXH3_64bits(pack, HEADER_BYTES - 8);
    bytes_put(&out, XXH3_64bits_withSeed(pack + HEADER_BYTES, n_bytes - HEADER_BYTES, seed), 8);
    fuzz_decode(pack, n_bytes);
}

static void fuzz_members(struct bytes_reader in)
{
    static unsigned char pack[COLD_PACK_BYTES_MAX];
    cold_pack_clear(written);
    while (!in.failed) {
        struct cold_item item = {0};
        item.meta.create_revision = bytes_get_varint(&in);
        item.meta.mod_revision = bytes_get_varint(&in);
        item.meta.version = bytes_get_varint(&in);
        item.meta.flags = bytes_get_varint(&in);
        item.meta.expires_ms = bytes_get_varint(&in);
        item.key_len = bytes_get_varint(&in);
        item.value_len = bytes_get_varint(&in);
        item.key = bytes_take(&in, item.key_len);
        item.value = bytes_take(&in, item.value_len);
        if (!in.failed && cold_pack_suits(&item)) {
            (void)cold_pack_add(written, &item);
        }
    }
    if (cold_pack_count(written) == 0) {
        return;
    }
    size_t n_bytes = 0;
    assert(cold_pack_encode(written, dictionary, pack, &n_bytes) == 0);
    assert(cold_pack_decode(decoded, pack, n_bytes, dictionary) == 0);
    assert(cold_pack_count(decoded) == cold_pack_count(written));
    for (size_t i = 0; i < cold_pack_count(written); i++) {
        struct cold_item before, after;
        cold_pack_get(written, i, &before);
        cold_pack_get(decoded, i, &after);
        check_equal(&before, &after);
    }
    fuzz_decode(pack, n_bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char alike[] = "{\"service\":\"checkout\",\"address\":\"10.0.0.1\",\"port\":8080}";
    if (written == NULL) {
        written = cold_pack_new();
        decoded = cold_pack_new();
        assert(written != NULL && decoded != NULL);
        assert(cold_dictionary_new(alike, sizeof(alike), &dictionary) == 0);
    }
    if (size < 2 || size > 2 * COLD_PACK_BYTES_MAX) {
        return 0;
    }
    if (data[0] % 3 == 0) {
        fuzz_decode(data + 1, size - 1);
    } else if (data[0] % 3 == 1) {
        fuzz_content(bytes_reader_of(data + 1, size - 1));
    } else {
        fuzz_members(bytes_reader_of(data + 1, size - 1));
    }
    return 0;
}
