/* Reconstructs the rest of a damaged cold segment for a checkpoint's stream. See
 * checkpoint/remake.h.
 *
 * It lists the segment's live records from the index, sorted by offset. Each later call then
 * produces one piece: the header, a filler up to the next live record, or that record or its pack. The result
 * is TIERS_BUSY if a record has no good copy, or cannot be encoded in its old size.
 */
#include "checkpoint/remake.h"

#include "base/array.h"
#include "base/file.h"
#include "cold/header.h"
#include "record/record.h"
#include "warm/block/codec.h"

#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#define FILLER_BYTES_MIN (COLD_RECORD_HEADER_BYTES + COLD_RECORD_ALIGN)
#define FILLER_BYTES     COLD_BLOCK_BYTES
static_assert(COLD_PACK_BYTES_MIN >= FILLER_BYTES_MIN, "a filler can stand for any pack");

/* Adds to `places` each key of the space whose record lies in the segment, from `offset` on. */
static int places_list(struct checkpoint_remake *remake, enum tiers_space space, uint64_t offset)
{
    struct warm_read *read = warm_copy_read(remake->checkpoint->copy);
    const void *key = NULL;
    size_t key_len = 0;
    struct warm_item item;
    int error = 0;
    while (error == 0 &&
           (error = warm_next(read, space, key, key_len, &key, &key_len, &item)) == 0) {
        if (item.cold && item.location.segment == remake->segment.id &&
            item.location.offset >= offset) {
            const struct row_sorter_entry head = {.offset = item.location.offset,
                                                  .key_len = (uint16_t)key_len,
                                                  .space = (uint16_t)space};
            error = row_sorter_add(remake->places, &head, key, "");
        }
    }
    if (error == TIERS_NOT_FOUND) {
        return 0;
    }
    return checkpoint_index_result(remake->checkpoint, error);
}

int checkpoint_remake_begin(struct checkpoint_remake *remake, uint64_t offset)
{
    remake->places = row_sorter_new(NULL, SIZE_MAX);
    remake->codec = cold_codec_new();
    remake->old_pack = cold_pack_new();
    remake->new_pack = cold_pack_new();
    if (remake->places == NULL || remake->codec == NULL || remake->old_pack == NULL ||
        remake->new_pack == NULL) {
        return TIERS_NO_MEMORY;
    }
    int error = places_list(remake, TIERS_SPACE_USER, offset);
    if (error != 0) {
        return error;
    }
    error = places_list(remake, TIERS_SPACE_SYSTEM, offset);
    if (error != 0) {
        return error;
    }
    return row_sorter_sort(remake->places);
}

void checkpoint_remake_end(struct checkpoint_remake *remake)
{
    if (remake->places != NULL) {
        row_sorter_free(remake->places);
    }
    cold_codec_free(remake->codec);
    cold_pack_free(remake->old_pack);
    cold_pack_free(remake->new_pack);
    free(remake->bytes);
}

static bool bytes_read(struct checkpoint_remake *remake, uint64_t offset, size_t n)
{
    return array_reserve(&remake->bytes, &remake->capacity, n) &&
           file_read(remake->fd, remake->bytes, n, offset) == (ssize_t)n;
}

/* Puts the segment's header and dictionary into `bytes`, and returns their size. If they cannot be
 * read, makes a new header without a dictionary. */
static size_t header_make(struct checkpoint_remake *remake)
{
    struct cold_header header;
    if (bytes_read(remake, 0, COLD_BLOCK_BYTES) &&
        cold_header_read(remake->segment.id, remake->bytes, &header) == 0) {
        const size_t n = COLD_BLOCK_BYTES + cold_align_up(header.dictionary_bytes);
        if (bytes_read(remake, 0, n)) {
            return n;
        }
    }
    cold_header_write(remake->segment.id, &(struct cold_header){0}, remake->bytes);
    return COLD_BLOCK_BYTES;
}

/* Fills the first part of a gap between live records: puts a dummy record of zeros into
 * remake->bytes, and returns its size. A gap that is too short for a record was padding, and gets
 * plain zeros. */
static size_t filler_make(struct checkpoint_remake *remake, uint64_t gap_bytes)
{
    static const unsigned char zeros[FILLER_BYTES + FILLER_BYTES_MIN];
    const size_t n = gap_bytes < sizeof(zeros) ? gap_bytes : FILLER_BYTES;
    if (n < FILLER_BYTES_MIN) {
        memset(remake->bytes, 0, n);
        return n;
    }
    const struct cold_item filler = {
        .key = zeros, .key_len = 1, .value = zeros, .value_len = n - COLD_RECORD_HEADER_BYTES - 1};
    return cold_record_encode(NULL, &filler, NULL, remake->bytes);
}

/* Whether the stream can use this record, which the file has for the row. */
static bool is_usable(const struct checkpoint_remake *remake, enum tiers_space space,
                      const struct warm_copy_row *row, const struct cold_item *record)
{
    const struct warm_item *item = &row->item;
    return checkpoint_replaces(remake->checkpoint, item) ||
           record_digest_fits(item->digest, space, row->key, row->key_len, record->value,
                              record->value_len, &item->meta, &item->claims);
}

/* Reads the row's record from the file into `bytes`. Returns whether the stream can use it as it
 * is. */
static bool record_copy(struct checkpoint_remake *remake, const struct cold_stream *stream,
                        enum tiers_space space, const struct warm_copy_row *row)
{
    const struct warm_item *item = &row->item;
    struct cold_item record;
    return bytes_read(remake, item->location.offset, item->location.bytes) &&
           cold_record_decode(remake->codec, remake->bytes, item->location.bytes,
                              stream->dictionary, &record) == 0 &&
           is_usable(remake, space, row, &record);
}

/* Encodes the record, and compresses its value with the warm tier's settings. The damaged record
 * may have had this form, because a compressed value can move from the warm to the cold tier
 * without being compressed again. Returns the record's size, or 0 if compression fails or saves
 * nothing. */
static size_t warm_frame_encode(struct cold_item record, const struct cold_dictionary *dictionary,
                                unsigned char *to)
{
    dictionary = record.value_len <= COLD_DICTIONARY_VALUE_MAX ? dictionary : NULL;
    ZSTD_CCtx *context = ZSTD_createCCtx();
    ZSTD_CDict *compressor = NULL;
    if (dictionary != NULL) {
        compressor =
            ZSTD_createCDict(dictionary->bytes, dictionary->n_bytes, WARM_COMPRESSION_LEVEL);
    }
    const size_t capacity = record.value_len - 1;
    void *frame = malloc(record.value_len);
    size_t n = 0;
    if (context != NULL && frame != NULL) {
        record.frame = (struct cold_frame){.bytes = frame};
        size_t frame_bytes;
        if (compressor != NULL) {
            frame_bytes = ZSTD_compress_usingCDict(context, frame, capacity, record.value,
                                                   record.value_len, compressor);
            record.frame.dictionary = dictionary->id;
        } else {
            frame_bytes = ZSTD_compressCCtx(context, frame, capacity, record.value,
                                            record.value_len, WARM_COMPRESSION_LEVEL);
        }
        if (!ZSTD_isError(frame_bytes)) {
            record.frame.n_bytes = frame_bytes;
            n = cold_record_encode(NULL, &record, dictionary, to);
        }
    }
    free(frame);
    ZSTD_freeCDict(compressor);
    ZSTD_freeCCtx(context);
    return n;
}

/* Encodes the record in exactly `n` bytes, or returns false. Compression is deterministic, so one
 * of three ways should give the old size: uncompressed, or compressed as by the cold or the warm
 * tier. */
static bool record_fit(const struct cold_item *record, const struct cold_dictionary *dictionary,
                       unsigned char *to, size_t n)
{
    if (n == cold_record_bytes_max(record->key_len, record->value_len)) {
        return cold_record_encode(NULL, record, NULL, to) == n;
    }
    /* Use a new codec, because a codec that has seen other values may skip compression. */
    struct cold_codec *codec = cold_codec_new();
    const bool fits = cold_record_encode(codec, record, dictionary, to) == n;
    cold_codec_free(codec);
    return fits || warm_frame_encode(*record, dictionary, to) == n;
}

/* Gets a repaired copy of the row's value, and describes it as a record. The caller releases
 * *ret_copy, into which the record points. */
static int repaired_get(struct checkpoint_remake *remake, enum tiers_space space,
                        const struct warm_copy_row *row, const struct tiers_record **ret_copy,
                        struct cold_item *ret_record)
{
    const int error = checkpoint_copy_get(remake->checkpoint, space, row, ret_copy);
    if (error) {
        return error == TIERS_CORRUPT ? TIERS_BUSY : error;
    }
    *ret_record = (struct cold_item){.space = space,
                                     .key = row->key,
                                     .key_len = row->key_len,
                                     .meta = row->item.meta,
                                     .value = tiers_record_value(*ret_copy),
                                     .value_len = row->item.value_len};
    return 0;
}

/* Gets a repaired copy of the row's value, and encodes it into `bytes` with the size of the damaged
 * record. */
static int record_make(struct checkpoint_remake *remake, const struct cold_stream *stream,
                       enum tiers_space space, const struct warm_copy_row *row)
{
    const struct warm_item *item = &row->item;
    const size_t plain_bytes = cold_record_bytes_max(row->key_len, item->value_len);
    const struct tiers_record *copy = NULL;
    if (!array_reserve(&remake->bytes, &remake->capacity, plain_bytes)) {
        return TIERS_NO_MEMORY;
    }
    struct cold_item record;
    const int error = repaired_get(remake, space, row, &copy, &record);
    if (error) {
        return error;
    }
    const bool fits = record_fit(&record, stream->dictionary, remake->bytes, item->location.bytes);
    tiers_record_release(copy);
    return fits ? 0 : TIERS_BUSY;
}

/* Looks up the row of the first remaining place, of which there must be one. */
static int first_row_get(struct checkpoint_remake *remake, struct warm_copy_row *ret_row)
{
    const struct row_sorter_entry *place = row_sorter_first(remake->places);
    *ret_row = (struct warm_copy_row){.key = place->bytes, .key_len = place->key_len};
    return warm_get(warm_copy_read(remake->checkpoint->copy), (enum tiers_space)place->space,
                    ret_row->key, ret_row->key_len, &ret_row->item);
}

/* Adds the member of the first remaining place to the new pack, and drops the place. Clears
 * *is_intact if the old pack has no usable value for it. */
static int member_add(struct checkpoint_remake *remake, bool *is_intact)
{
    const struct tiers_record *copy = NULL;
    struct warm_copy_row row;
    struct cold_item member;
    int error = first_row_get(remake, &row);
    if (error != 0) {
        return error;
    }
    if (!cold_pack_find(remake->old_pack, row.key, row.key_len, &member) ||
        !is_usable(remake, TIERS_SPACE_USER, &row, &member)) {
        *is_intact = false;
        error = repaired_get(remake, TIERS_SPACE_USER, &row, &copy, &member);
    }
    if (error != 0) {
        return error;
    }
    const bool is_added = cold_pack_suits(&member) && cold_pack_add(remake->new_pack, &member);
    if (copy != NULL) {
        tiers_record_release(copy);
    }
    if (!is_added) {
        return TIERS_BUSY;
    }
    return row_sorter_drop(remake->places);
}

/* Puts the pack at `location` into `bytes`, and drops the places of its members. */
static int pack_make(struct checkpoint_remake *remake, const struct cold_stream *stream,
                     const struct cold_location *location)
{
    if (!array_reserve(&remake->bytes, &remake->capacity, COLD_PACK_BYTES_MAX)) {
        return TIERS_NO_MEMORY;
    }
    bool is_intact =
        bytes_read(remake, location->offset, location->bytes) &&
        cold_pack_decode(remake->old_pack, remake->bytes, location->bytes, stream->dictionary) == 0;
    if (!is_intact) {
        cold_pack_clear(remake->old_pack);
    }
    cold_pack_clear(remake->new_pack);
    const struct row_sorter_entry *place;
    while ((place = row_sorter_first(remake->places)) != NULL &&
           place->offset == location->offset) {
        const int error = member_add(remake, &is_intact);
        if (error != 0) {
            return error;
        }
    }
    if (is_intact) {
        return 0;
    }
    return cold_pack_encode_for(remake->new_pack, stream->dictionary, location, remake->bytes);
}

int checkpoint_remake_next(struct checkpoint_remake *remake, const struct cold_stream *stream,
                           size_t *ret_n)
{
    const struct row_sorter_entry *place = row_sorter_first(remake->places);
    const uint64_t offset = place != NULL ? place->offset : remake->segment.bytes;
    if (!array_reserve(&remake->bytes, &remake->capacity, FILLER_BYTES + FILLER_BYTES_MIN)) {
        return TIERS_NO_MEMORY;
    }
    if (stream->offset == 0) {
        *ret_n = header_make(remake);
        return 0;
    }
    if (stream->offset < offset) {
        *ret_n = filler_make(remake, offset - stream->offset);
        return 0;
    }
    if (place == NULL || stream->offset > offset) {
        return TIERS_BUSY;
    }
    const enum tiers_space space = (enum tiers_space)place->space;
    struct warm_copy_row row;
    int error = first_row_get(remake, &row);
    if (error != 0) {
        return error;
    }
    *ret_n = row.item.location.bytes;
    if (row.item.location.plain_bytes != 0) {
        return pack_make(remake, stream, &row.item.location);
    }
    if (!record_copy(remake, stream, space, &row)) {
        error = record_make(remake, stream, space, &row);
    }
    if (error != 0) {
        return error;
    }
    return row_sorter_drop(remake->places);
}
