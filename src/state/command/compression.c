/* Compresses and decompresses whole log entries. compression.h has the format. */
#include "state/command/compression.h"

#include "base/bytes.h"
#include "state/command/codec.h"

#include <lz4.h>
#include <stdlib.h>
#include <zstd.h>

#define MAGIC_ZSTD UINT32_C(0x5a564b54) /* "TKVZ" */
#define MAGIC_LZ4  UINT32_C(0x4c564b54) /* "TKVL" */
#define HEAD_BYTES 16
#define ALIGNMENT  8

/* How fast LZ4 skips bytes without a match. On JSON, 2 saves a tenth of the time of 1, for 1 % more
 * bytes. */
#define LZ4_ACCELERATION 2
/* An entry must shrink by a quarter, or it stays uncompressed. A smaller saving costs more
 * processor time than it gains elsewhere. For example, entries with random values of 256 bytes
 * shrink by a sixth, only through their headers and keys. */
#define SAVING_DIVISOR 4
/* After an entry that did not shrink, the compressor backs off: it skips up to this many entries.
 */
#define SKIPPED_MAX 64u

struct command_compressor {
    size_t saving_divisor; /* An entry must shrink by this part of its size */
    unsigned char *bytes;
    size_t capacity;
    unsigned n_skip;    /* Number of entries still to be skipped */
    unsigned n_skipped; /* Length of the last series of skipped entries */
};

struct command_decompressor {
    ZSTD_DCtx *context;
    unsigned char *bytes;
    size_t capacity;
};

struct command_compressor *command_compressor_new(void)
{
    struct command_compressor *compressor = calloc(1, sizeof(*compressor));
    if (compressor == NULL) {
        return NULL;
    }
    compressor->saving_divisor = SAVING_DIVISOR;
    return compressor;
}

void command_compressor_free(struct command_compressor *compressor)
{
    if (compressor == NULL) {
        return;
    }
    free(compressor->bytes);
    free(compressor);
}

struct command_decompressor *command_decompressor_new(void)
{
    struct command_decompressor *decompressor = calloc(1, sizeof(*decompressor));
    if (decompressor == NULL) {
        return NULL;
    }
    decompressor->context = ZSTD_createDCtx();
    if (decompressor->context == NULL) {
        free(decompressor);
        return NULL;
    }
    return decompressor;
}

void command_decompressor_free(struct command_decompressor *decompressor)
{
    if (decompressor == NULL) {
        return;
    }
    ZSTD_freeDCtx(decompressor->context);
    free(decompressor->bytes);
    free(decompressor);
}

/* Makes room for `wanted` bytes. Does not keep the old contents. */
static bool reserve(unsigned char **bytes, size_t *capacity, size_t wanted)
{
    if (wanted <= *capacity) {
        return true;
    }
    unsigned char *fresh = malloc(wanted);
    if (fresh == NULL) {
        return false;
    }
    free(*bytes);
    *bytes = fresh;
    *capacity = wanted;
    return true;
}

static size_t aligned(size_t bytes)
{
    return (bytes + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
}

void command_compressor_accept_less(struct command_compressor *compressor)
{
    compressor->saving_divisor = 2 * (size_t)SAVING_DIVISOR;
}

void command_compressor_resume(struct command_compressor *compressor)
{
    compressor->n_skip = 0;
}

/* Backs off after an entry that did not shrink: doubles the number of entries to skip. */
static void back_off(struct command_compressor *compressor)
{
    unsigned n = compressor->n_skipped > 0 ? 2 * compressor->n_skipped : 1;
    compressor->n_skipped = n < SKIPPED_MAX ? n : SKIPPED_MAX;
    compressor->n_skip = compressor->n_skipped;
}

size_t command_entry_compress(struct command_compressor *compressor, const void *entry,
                              size_t bytes, const void **ret_compressed)
{
    if (bytes < COMMAND_COMPRESS_BYTES_MIN || bytes > COMMAND_COMPRESS_BYTES_MAX) {
        return 0;
    }
    if (compressor->n_skip > 0) {
        compressor->n_skip--;
        return 0;
    }
    const size_t bound = LZ4_COMPRESSBOUND(bytes);
    if (!reserve(&compressor->bytes, &compressor->capacity, HEAD_BYTES + aligned(bound))) {
        return 0;
    }
    unsigned char *head = compressor->bytes;
    const size_t frame = (size_t)LZ4_compress_fast(entry, (char *)head + HEAD_BYTES, (int)bytes,
                                                   (int)bound, LZ4_ACCELERATION);
    size_t size = frame == 0 ? bytes : HEAD_BYTES + aligned(frame);
    if (size > bytes - bytes / compressor->saving_divisor) {
        back_off(compressor);
        return 0;
    }
    compressor->n_skipped = 0;
    bytes_little_endian_put(head, MAGIC_LZ4, 4);
    bytes_little_endian_put(head + 4, (uint32_t)bytes, 4);
    bytes_little_endian_put(head + 8, (uint32_t)frame, 4);
    bytes_little_endian_put(head + 12, 0, 4);
    memset(head + HEAD_BYTES + frame, 0, size - HEAD_BYTES - frame);
    *ret_compressed = head;
    return size;
}

static bool is_compressed(const void *entry, size_t bytes)
{
    if (bytes < HEAD_BYTES) {
        return false;
    }
    const uint64_t magic = bytes_little_endian_get(entry, 4);
    return magic == MAGIC_ZSTD || magic == MAGIC_LZ4;
}

size_t command_entry_bytes(const void *entry, size_t bytes)
{
    return is_compressed(entry, bytes)
               ? bytes_little_endian_get((const unsigned char *)entry + 4, 4)
               : bytes;
}

/* Decompresses the frame behind `head` into the decompressor's memory. Returns false unless that
 * gives exactly `inside` bytes. */
static bool frame_decode(struct command_decompressor *decompressor, const unsigned char *head,
                         size_t frame, size_t inside)
{
    if (bytes_little_endian_get(head, 4) == MAGIC_LZ4) {
        return LZ4_decompress_safe((const char *)head + HEAD_BYTES, (char *)decompressor->bytes,
                                   (int)frame, (int)inside) == (int)inside;
    }
    return ZSTD_decompressDCtx(decompressor->context, decompressor->bytes, inside,
                               head + HEAD_BYTES, frame) == inside;
}

int command_entry_decompress(struct command_decompressor *decompressor, const void *entry,
                             size_t bytes, const void **ret_entry, size_t *ret_bytes)
{
    const unsigned char *head = entry;
    if (!is_compressed(entry, bytes)) {
        *ret_entry = entry;
        *ret_bytes = bytes;
        return 0;
    }
    size_t inside = bytes_little_endian_get(head + 4, 4);
    size_t frame = bytes_little_endian_get(head + 8, 4);
    if (inside < COMMAND_COMPRESS_BYTES_MIN || inside > COMMAND_COMPRESS_BYTES_MAX ||
        frame > inside || frame > bytes - HEAD_BYTES || aligned(frame) != bytes - HEAD_BYTES ||
        !command_padding_valid(head + 12, 4) ||
        !command_padding_valid(head + HEAD_BYTES + frame, bytes - HEAD_BYTES - frame)) {
        return TIERS_CORRUPT;
    }
    if (!reserve(&decompressor->bytes, &decompressor->capacity, inside)) {
        return TIERS_NO_MEMORY;
    }
    if (!frame_decode(decompressor, head, frame, inside) ||
        bytes_little_endian_get(decompressor->bytes, 4) != COMMAND_ENTRY_MAGIC) {
        return TIERS_CORRUPT;
    }
    *ret_entry = decompressor->bytes;
    *ret_bytes = inside;
    return 0;
}

void *command_entry_expand(struct command_decompressor *decompressor, const void *entry,
                           size_t bytes)
{
    struct command_decompressor fresh = {.context = decompressor->context};
    if (command_entry_decompress(&fresh, entry, bytes, &entry, &bytes) != 0) {
        free(fresh.bytes);
        return NULL;
    }
    return fresh.bytes;
}
