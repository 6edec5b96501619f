/* Encodes and decodes packs of cold records: see cold/pack.h for the layout.
 *
 * Decoding trusts nothing until the checksum matches, and checks all lengths even then. Where a
 * pack must have a given size, encoding tries ever higher levels of zstd until it fits.
 */
#include "cold/pack.h"

#include "base/bytes.h"
#include "base/key.h"
#include "base/number.h"
#include "cold/record.h"
#include "record/long_hash.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include <zstd.h>

#define CHECKSUM_OFFSET 20
#define HEADER_BYTES    28
#define BITS_BYTES_MAX  (COLD_PACK_MEMBERS_MAX / 8)

/* Limits of a pack's content. The plain size has room for eight values of a little over 1 KiB. */
#define PLAIN_BYTES_MAX   (9u << 10)
#define CONTENT_BYTES_MAX (11u << 10) /* List and values, before compression */
#define KEYS_BYTES_MAX    (24u << 10)

/* The room that a new pack leaves for blanking. */
#define SPARE_BYTES          16
#define SPARE_BYTES_A_MEMBER 2

static const int levels[] = {COLD_DICTIONARY_PACK_LEVEL, 3, 9, 15, 19};

enum column { SHARED, SUFFIX, VALUE_LEN, STEP, AGE, VERSION, FLAGS, EXPIRES, COLUMNS };

static_assert(HEADER_BYTES + BITS_BYTES_MAX + ZSTD_COMPRESSBOUND(CONTENT_BYTES_MAX) +
                      ZSTD_COMPRESSBOUND(0) + SPARE_BYTES +
                      SPARE_BYTES_A_MEMBER * COLD_PACK_MEMBERS_MAX <=
                  COLD_PACK_BYTES_MAX,
              "a pack fits even if nothing compresses");
static_assert(COLUMNS * BYTES_VARINT_MAX + TIERS_LONG_KEY_BYTES_MAX + COLD_PACK_VALUE_BYTES_MAX <=
                  CONTENT_BYTES_MAX,
              "an empty pack takes any record that suits");
static_assert(COLD_PACK_BYTES_MIN >= COLD_RECORD_HEADER_BYTES, "a scan loads a whole header");

struct member {
    struct tiers_meta meta;
    uint16_t key_at, key_len;
    uint16_t value_at, value_len;
    uint16_t row; /* Its position in the list, which also counts blank members */
    bool is_marked;
};

struct cold_pack {
    ZSTD_CCtx *compressor; /* Both are made at their first use */
    ZSTD_DCtx *decompressor;
    bool shows_blanks;
    bool is_decoded;
    uint64_t checksum; /* Of the decoded pack */
    bool has_marks;
    size_t n;
    uint32_t plain_bytes;
    size_t keys_bytes, values_bytes, list_bytes;

    struct member members[COLD_PACK_MEMBERS_MAX];
    uint64_t rows[COLD_PACK_MEMBERS_MAX][COLUMNS];
    unsigned char keys[KEYS_BYTES_MAX];
    unsigned char values[PLAIN_BYTES_MAX];
    unsigned char list[COLD_PACK_BYTES_MAX];
};

struct header {
    size_t n_rows;
    size_t bytes;
    uint32_t plain_bytes;
    size_t list_bytes, values_bytes; /* Of the two frames */
    uint32_t dictionary;
};

/* ---- The members in memory ---- */

struct cold_pack *cold_pack_new(void)
{
    /* The arrays stay untouched, so that a pack that is never used takes no memory. */
    struct cold_pack *pack = malloc(sizeof(*pack));
    if (pack != NULL) {
        memset(pack, 0, offsetof(struct cold_pack, members));
    }
    return pack;
}

void cold_pack_free(struct cold_pack *pack)
{
    if (pack == NULL) {
        return;
    }
    ZSTD_freeCCtx(pack->compressor);
    ZSTD_freeDCtx(pack->decompressor);
    free(pack);
}

void cold_pack_clear(struct cold_pack *pack)
{
    pack->is_decoded = false;
    pack->has_marks = false;
    pack->n = 0;
    pack->plain_bytes = 0;
    pack->keys_bytes = pack->values_bytes = pack->list_bytes = 0;
}

void cold_pack_show_blanks(struct cold_pack *pack)
{
    cold_pack_clear(pack);
    pack->shows_blanks = true;
}

size_t cold_pack_count(const struct cold_pack *pack)
{
    return pack->n;
}

uint32_t cold_pack_plain_bytes(const struct cold_pack *pack)
{
    return pack->plain_bytes;
}

void cold_pack_get(const struct cold_pack *pack, size_t i, struct cold_item *ret_item)
{
    assert(i < pack->n);
    const struct member *member = &pack->members[i];
    ret_item->location.plain_bytes = pack->plain_bytes;
    ret_item->space = TIERS_SPACE_USER;
    ret_item->key = pack->keys + member->key_at;
    ret_item->key_len = member->key_len;
    ret_item->meta = member->meta;
    ret_item->value = pack->values + member->value_at;
    ret_item->value_len = member->value_len;
    ret_item->frame = (struct cold_frame){0};
}

static int member_compare(const struct cold_pack *pack, size_t i, const void *key, size_t key_len)
{
    const struct member *member = &pack->members[i];
    return key_compare(pack->keys + member->key_at, member->key_len, key, key_len);
}

bool cold_pack_find(const struct cold_pack *pack, const void *key, size_t key_len,
                    struct cold_item *ret_item)
{
    size_t low = 0, high = pack->n;
    while (low < high) {
        const size_t middle = (low + high) / 2;
        const int order = member_compare(pack, middle, key, key_len);
        if (order == 0) {
            cold_pack_get(pack, middle, ret_item);
            return true;
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return false;
}

/* ---- The header ---- */

static size_t list_offset(const struct header *header)
{
    return HEADER_BYTES + (header->n_rows + 7) / 8;
}

static size_t values_offset(const struct header *header)
{
    return list_offset(header) + header->list_bytes;
}

static size_t zeros_offset(const struct header *header)
{
    return values_offset(header) + header->values_bytes;
}

static uint64_t checksum_of(const unsigned char *bytes, size_t n_bytes)
{
    return record_long_hash(bytes + HEADER_BYTES, n_bytes - HEADER_BYTES,
                            XXH3_64bits(bytes, CHECKSUM_OFFSET));
}

static struct header header_of(const unsigned char *bytes)
{
    return (struct header){.n_rows = bytes_little_endian_get(bytes + 6, 2),
                           .bytes = bytes_little_endian_get(bytes + 8, 2),
                           .plain_bytes = (uint32_t)bytes_little_endian_get(bytes + 10, 2),
                           .list_bytes = bytes_little_endian_get(bytes + 12, 2),
                           .values_bytes = bytes_little_endian_get(bytes + 14, 2),
                           .dictionary = (uint32_t)bytes_little_endian_get(bytes + 16, 4)};
}

/* Completes a pack whose bits and frames are in place: writes its header and its zeros. */
static void header_write(const struct header *header, unsigned char *bytes)
{
    assert(zeros_offset(header) <= header->bytes && header->bytes <= COLD_PACK_BYTES_MAX);
    memset(bytes + zeros_offset(header), 0, header->bytes - zeros_offset(header));
    bytes_little_endian_put(bytes, COLD_RECORD_MAGIC, 4);
    bytes_little_endian_put(bytes + 4, COLD_PACK_FORMAT, 2);
    bytes_little_endian_put(bytes + 6, header->n_rows, 2);
    bytes_little_endian_put(bytes + 8, header->bytes, 2);
    bytes_little_endian_put(bytes + 10, header->plain_bytes, 2);
    bytes_little_endian_put(bytes + 12, header->list_bytes, 2);
    bytes_little_endian_put(bytes + 14, header->values_bytes, 2);
    bytes_little_endian_put(bytes + 16, header->dictionary, 4);
    bytes_little_endian_put(bytes + CHECKSUM_OFFSET, checksum_of(bytes, header->bytes), 8);
}

bool cold_pack_begins(const unsigned char *header)
{
    return bytes_little_endian_get(header, 4) == COLD_RECORD_MAGIC && header[4] == COLD_PACK_FORMAT;
}

int cold_pack_size(const unsigned char *header, size_t *ret_bytes)
{
    const struct header fields = header_of(header);
    if (!cold_pack_begins(header) || fields.n_rows == 0 || fields.n_rows > COLD_PACK_MEMBERS_MAX) {
        return TIERS_CORRUPT;
    }
    if (fields.plain_bytes == 0 || fields.plain_bytes > PLAIN_BYTES_MAX) {
        return TIERS_CORRUPT;
    }
    if (fields.bytes < COLD_PACK_BYTES_MIN || fields.bytes > COLD_PACK_BYTES_MAX ||
        fields.bytes % COLD_RECORD_ALIGN != 0 || fields.bytes < zeros_offset(&fields)) {
        return TIERS_CORRUPT;
    }
    *ret_bytes = fields.bytes;
    return 0;
}

uint32_t cold_pack_dictionary(const unsigned char *header)
{
    size_t size = 0;
    return cold_pack_size(header, &size) == 0 ? header_of(header).dictionary : 0;
}

bool cold_pack_is_intact(const unsigned char *bytes, size_t n_bytes)
{
    size_t size = 0;
    return n_bytes >= COLD_PACK_BYTES_MIN && cold_pack_size(bytes, &size) == 0 && size == n_bytes &&
           bytes_little_endian_get(bytes + CHECKSUM_OFFSET, 8) == checksum_of(bytes, n_bytes);
}

/* ---- Encoding ---- */

bool cold_pack_suits(const struct cold_item *item)
{
    return item->space == TIERS_SPACE_USER && item->value_len <= COLD_PACK_VALUE_BYTES_MAX &&
           item->key_len >= 1 && item->key_len <= TIERS_LONG_KEY_BYTES_MAX;
}

/* Fills in the row of the list that `item` would get next. Returns the bytes that it adds there. */
static size_t row_make(const struct cold_pack *pack, const struct cold_item *item,
                       uint64_t row[COLUMNS])
{
    static const struct member none;
    const struct member *last = pack->n > 0 ? &pack->members[pack->n - 1] : &none;
    const uint64_t step = item->meta.mod_revision - last->meta.mod_revision;
    row[SHARED] =
        key_shared(pack->keys + last->key_at, item->key, number_min(last->key_len, item->key_len));
    row[SUFFIX] = item->key_len - row[SHARED];
    row[VALUE_LEN] = item->value_len;
    row[STEP] = (step << 1) ^ (0 - (step >> 63));
    row[AGE] = item->meta.mod_revision - item->meta.create_revision;
    row[VERSION] = item->meta.version;
    row[FLAGS] = item->meta.flags;
    row[EXPIRES] = item->meta.expires_ms;
    size_t bytes = row[SUFFIX];
    for (size_t column = 0; column < COLUMNS; column++) {
        bytes += bytes_varint_size(row[column]);
    }
    return bytes;
}

bool cold_pack_add(struct cold_pack *pack, const struct cold_item *item)
{
    assert(cold_pack_suits(item) && !pack->is_decoded);
    if (pack->n == COLD_PACK_MEMBERS_MAX || pack->keys_bytes + item->key_len > KEYS_BYTES_MAX ||
        pack->plain_bytes + cold_member_weight(item->value_len) > PLAIN_BYTES_MAX) {
        return false;
    }
    if (pack->n > 0 && member_compare(pack, pack->n - 1, item->key, item->key_len) >= 0) {
        return false;
    }
    const size_t list_bytes = pack->list_bytes + row_make(pack, item, pack->rows[pack->n]);
    if (list_bytes + pack->values_bytes + item->value_len > CONTENT_BYTES_MAX) {
        return false;
    }
    pack->members[pack->n++] = (struct member){.meta = item->meta,
                                               .key_at = (uint16_t)pack->keys_bytes,
                                               .key_len = (uint16_t)item->key_len,
                                               .value_at = (uint16_t)pack->values_bytes,
                                               .value_len = (uint16_t)item->value_len};
    memcpy(pack->keys + pack->keys_bytes, item->key, item->key_len);
    if (item->value_len > 0) {
        memcpy(pack->values + pack->values_bytes, item->value, item->value_len);
    }
    pack->keys_bytes += item->key_len;
    pack->values_bytes += item->value_len;
    pack->list_bytes = list_bytes;
    pack->plain_bytes += cold_member_weight(item->value_len);
    return true;
}

static void list_write(struct cold_pack *pack)
{
    struct bytes_writer out = bytes_writer_of(pack->list, pack->list_bytes);
    for (size_t column = 0; column < COLUMNS; column++) {
        for (size_t i = 0; i < pack->n; i++) {
            bytes_put_varint(&out, pack->rows[i][column]);
        }
    }
    for (size_t i = 0; i < pack->n; i++) {
        const uint64_t *row = pack->rows[i];
        bytes_put_string(&out, pack->keys + pack->members[i].key_at + row[SHARED], row[SUFFIX]);
    }
    assert(out.at == out.end); /* row_make has counted the same bytes */
}

/* Compresses `n` bytes into `to`, which has room for ZSTD_COMPRESSBOUND of them. */
static int frame_write(struct cold_pack *pack, const struct cold_dictionary *dictionary, int level,
                       const void *plain, size_t n, void *to, size_t *ret_bytes)
{
    if (pack->compressor == NULL) {
        pack->compressor = ZSTD_createCCtx();
    }
    if (pack->compressor == NULL) {
        return TIERS_NO_MEMORY;
    }
    const size_t capacity = ZSTD_COMPRESSBOUND(n);
    size_t bytes;
    if (dictionary == NULL) {
        bytes = ZSTD_compressCCtx(pack->compressor, to, capacity, plain, n, level);
    } else if (level == COLD_DICTIONARY_PACK_LEVEL) {
        bytes = ZSTD_compress_usingCDict(pack->compressor, to, capacity, plain, n,
                                         dictionary->pack_compressor);
    } else {
        bytes = ZSTD_compress_usingDict(pack->compressor, to, capacity, plain, n, dictionary->bytes,
                                        dictionary->n_bytes, level);
    }
    if (ZSTD_isError(bytes)) {
        return TIERS_NO_MEMORY;
    }
    *ret_bytes = bytes;
    return 0;
}

/* Writes the bits and both frames of the added members. Fills in the header, except for its size. */
static int content_write(struct cold_pack *pack, const struct cold_dictionary *dictionary,
                         int level, unsigned char *bytes, struct header *ret_header)
{
    assert(pack->n > 0 && !pack->is_decoded);
    *ret_header = (struct header){.n_rows = pack->n,
                                  .plain_bytes = pack->plain_bytes,
                                  .dictionary = dictionary != NULL ? dictionary->id : 0};
    memset(bytes, 0, list_offset(ret_header));
    list_write(pack);
    const int status = frame_write(pack, NULL, level, pack->list, pack->list_bytes,
                                   bytes + list_offset(ret_header), &ret_header->list_bytes);
    if (status != 0) {
        return status;
    }
    return frame_write(pack, dictionary, level, pack->values, pack->values_bytes,
                       bytes + values_offset(ret_header), &ret_header->values_bytes);
}

int cold_pack_encode(struct cold_pack *pack, const struct cold_dictionary *dictionary,
                     unsigned char *bytes, size_t *ret_bytes)
{
    struct header header;
    const int status = content_write(pack, dictionary, levels[0], bytes, &header);
    if (status != 0) {
        return status;
    }
    const size_t end = zeros_offset(&header) + SPARE_BYTES + SPARE_BYTES_A_MEMBER * pack->n;
    const size_t aligned = (end + COLD_RECORD_ALIGN - 1) / COLD_RECORD_ALIGN * COLD_RECORD_ALIGN;
    header.bytes = number_max(aligned, COLD_PACK_BYTES_MIN);
    header_write(&header, bytes);
    *ret_bytes = header.bytes;
    return 0;
}

int cold_pack_encode_for(struct cold_pack *pack, const struct cold_dictionary *dictionary,
                         const struct cold_location *place, unsigned char *bytes)
{
    if (place->bytes > COLD_PACK_BYTES_MAX) {
        return TIERS_BUSY;
    }
    for (size_t i = 0; i < sizeof(levels) / sizeof(*levels); i++) {
        struct header header;
        const int status = content_write(pack, dictionary, levels[i], bytes, &header);
        if (status != 0) {
            return status;
        }
        if (zeros_offset(&header) <= place->bytes) {
            header.bytes = place->bytes;
            header.plain_bytes = place->plain_bytes;
            header_write(&header, bytes);
            return 0;
        }
    }
    return TIERS_BUSY;
}

/* ---- Decoding ---- */

static int frame_read(struct cold_pack *pack, const struct cold_dictionary *dictionary,
                      const void *frame, size_t n, void *to, size_t capacity, size_t *ret_bytes)
{
    if (pack->decompressor == NULL) {
        pack->decompressor = ZSTD_createDCtx();
    }
    if (pack->decompressor == NULL) {
        return TIERS_NO_MEMORY;
    }
    const size_t bytes =
        ZSTD_decompress_usingDDict(pack->decompressor, to, capacity, frame, n,
                                   dictionary != NULL ? dictionary->decompressor : NULL);
    if (ZSTD_isError(bytes)) {
        return TIERS_CORRUPT;
    }
    *ret_bytes = bytes;
    return 0;
}

/* Appends the key of a row to pack->keys, which ends with the previous key of `last_len` bytes.
 * Returns false if the row is impossible, or its key does not ascend. */
static bool key_read(struct cold_pack *pack, const uint64_t row[COLUMNS], size_t last_len,
                     struct bytes_reader *suffixes)
{
    const uint64_t shared = row[SHARED];
    const unsigned char *suffix = bytes_take(suffixes, row[SUFFIX]);
    if (suffix == NULL || row[SUFFIX] == 0 || shared > last_len) {
        return false;
    }
    const size_t key_len = shared + row[SUFFIX];
    if (key_len > TIERS_LONG_KEY_BYTES_MAX || pack->keys_bytes + key_len > KEYS_BYTES_MAX) {
        return false;
    }
    unsigned char *key = pack->keys + pack->keys_bytes;
    const unsigned char *last = key - last_len;
    if (shared < last_len && suffix[0] <= last[shared]) {
        return false;
    }
    memcpy(key, last, shared);
    memcpy(key + shared, suffix, row[SUFFIX]);
    pack->keys_bytes += key_len;
    return true;
}

/* Makes the members from the decompressed list. Returns false if it does not fit the values. */
static bool list_read(struct cold_pack *pack, size_t n_rows, const unsigned char *blank_bits)
{
    struct bytes_reader in = bytes_reader_of(pack->list, pack->list_bytes);
    for (size_t column = 0; column < COLUMNS; column++) {
        for (size_t i = 0; i < n_rows; i++) {
            pack->rows[i][column] = bytes_get_varint_strict(&in);
        }
    }
    uint64_t revision = 0;
    size_t key_len = 0, value_at = 0;
    for (size_t i = 0; i < n_rows; i++) {
        const uint64_t *row = pack->rows[i];
        if (row[VALUE_LEN] > COLD_PACK_VALUE_BYTES_MAX || !key_read(pack, row, key_len, &in)) {
            return false;
        }
        key_len = row[SHARED] + row[SUFFIX];
        revision += (row[STEP] >> 1) ^ (0 - (row[STEP] & 1));
        const bool is_blank = (blank_bits[i / 8] >> i % 8 & 1) != 0;
        if (is_blank && !pack->shows_blanks) {
            continue;
        }
        const uint16_t value_len = is_blank ? 0 : (uint16_t)row[VALUE_LEN];
        pack->members[pack->n++] = (struct member){.meta = {.create_revision = revision - row[AGE],
                                                            .mod_revision = revision,
                                                            .version = row[VERSION],
                                                            .flags = row[FLAGS],
                                                            .expires_ms = row[EXPIRES]},
                                                   .key_at = (uint16_t)(pack->keys_bytes - key_len),
                                                   .key_len = (uint16_t)key_len,
                                                   .value_at = (uint16_t)value_at,
                                                   .value_len = value_len,
                                                   .row = (uint16_t)i};
        value_at += value_len;
    }
    return !in.failed && bytes_left(&in) == 0 && value_at == pack->values_bytes;
}

static int content_read(struct cold_pack *pack, const unsigned char *bytes,
                        const struct cold_dictionary *dictionary)
{
    const struct header header = header_of(bytes);
    if (header.dictionary == 0) {
        dictionary = NULL;
    } else if (dictionary == NULL || dictionary->id != header.dictionary) {
        return TIERS_CORRUPT;
    }
    int status = frame_read(pack, NULL, bytes + list_offset(&header), header.list_bytes, pack->list,
                            CONTENT_BYTES_MAX, &pack->list_bytes);
    if (status != 0) {
        return status;
    }
    status = frame_read(pack, dictionary, bytes + values_offset(&header), header.values_bytes,
                        pack->values, sizeof(pack->values), &pack->values_bytes);
    if (status != 0) {
        return status;
    }
    pack->plain_bytes = header.plain_bytes;
    return list_read(pack, header.n_rows, bytes + HEADER_BYTES) ? 0 : TIERS_CORRUPT;
}

int cold_pack_decode(struct cold_pack *pack, const unsigned char *bytes, size_t n_bytes,
                     const struct cold_dictionary *dictionary)
{
    if (!cold_pack_is_intact(bytes, n_bytes)) {
        return TIERS_CORRUPT;
    }
    const uint64_t checksum = bytes_little_endian_get(bytes + CHECKSUM_OFFSET, 8);
    if (pack->is_decoded && pack->checksum == checksum && !pack->has_marks) {
        return 0;
    }
    cold_pack_clear(pack);
    const int status = content_read(pack, bytes, dictionary);
    if (status != 0) {
        cold_pack_clear(pack);
        return status;
    }
    pack->is_decoded = true;
    pack->checksum = checksum;
    return 0;
}

/* ---- Blanking ---- */

void cold_pack_mark(struct cold_pack *pack, size_t i)
{
    assert(pack->is_decoded && i < pack->n);
    pack->members[i].is_marked = true;
    pack->has_marks = true;
}

/* Closes the gaps that the marked members leave in pack->values. Returns the bytes that remain. */
static size_t marked_values_remove(struct cold_pack *pack)
{
    size_t n = 0;
    for (size_t i = 0; i < pack->n; i++) {
        const struct member *member = &pack->members[i];
        if (!member->is_marked) {
            memmove(pack->values + n, pack->values + member->value_at, member->value_len);
            n += member->value_len;
        }
    }
    return n;
}

static int marked_blank(struct cold_pack *pack, const struct cold_dictionary *dictionary,
                        unsigned char *bytes)
{
    struct header header = header_of(bytes);
    const size_t n = marked_values_remove(pack);
    unsigned char *frame = pack->list;
    size_t level = 0;
    do {
        if (level == sizeof(levels) / sizeof(*levels)) {
            return TIERS_BUSY;
        }
        const int status =
            frame_write(pack, header.dictionary != 0 ? dictionary : NULL, levels[level++],
                        pack->values, n, frame, &header.values_bytes);
        if (status != 0) {
            return status;
        }
    } while (zeros_offset(&header) > header.bytes);

    for (size_t i = 0; i < pack->n; i++) {
        const struct member *member = &pack->members[i];
        bytes[HEADER_BYTES + member->row / 8] |= (unsigned)member->is_marked << member->row % 8;
    }
    memcpy(bytes + values_offset(&header), frame, header.values_bytes);
    header_write(&header, bytes);
    return 0;
}

int cold_pack_blank(struct cold_pack *pack, const struct cold_dictionary *dictionary,
                    unsigned char *bytes)
{
    assert(pack->is_decoded);
    const int status = marked_blank(pack, dictionary, bytes);
    cold_pack_clear(pack);
    return status;
}
