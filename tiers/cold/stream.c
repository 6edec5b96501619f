/* Parses a segment file from a stream of bytes, and finds its intact records (cold/stream.h).
 *
 * Each step parses one element at stream->offset: the segment's header, a record, or padding. It
 * returns the element's size in *ret_taken. After damage, parsing is tried again COLD_RECORD_ALIGN
 * bytes later.
 */
#include "cold/stream.h"

#include "base/bytes.h"
#include "cold/header.h"

#include <string.h>
#include <xxhash.h>

/* Result of a parsing step whose input is incomplete. Otherwise a step returns 0 or a TIERS_ code.
 */
#define NEEDS_MORE 1

void cold_stream_begin(struct cold_stream *stream, uint64_t id)
{
    cold_dictionary_release(stream->dictionary);
    *stream = (struct cold_stream){.visit = stream->visit,
                                   .marked = stream->marked,
                                   .context = stream->context,
                                   .id = id,
                                   .codec = stream->codec,
                                   .pack = stream->pack};
}

void cold_stream_free(struct cold_stream *stream)
{
    cold_dictionary_release(stream->dictionary);
    cold_codec_free(stream->codec);
    cold_pack_free(stream->pack);
}

static int header_take(struct cold_stream *stream, const unsigned char *bytes, size_t n,
                       size_t *ret_taken)
{
    struct cold_header header;
    if (n < COLD_BLOCK_BYTES) {
        return NEEDS_MORE;
    }
    const int error = cold_header_read(stream->id, bytes, &header);
    if (error) {
        return error;
    }
    *ret_taken = COLD_BLOCK_BYTES + cold_align_up(header.dictionary_bytes);
    if (n < *ret_taken) {
        return NEEDS_MORE;
    }
    if (header.dictionary_bytes == 0) {
        return 0;
    }
    const unsigned char *dictionary = bytes + COLD_BLOCK_BYTES;
    if (XXH3_64bits(dictionary, header.dictionary_bytes) != header.dictionary_checksum) {
        return TIERS_CORRUPT;
    }
    return cold_dictionary_new(dictionary, header.dictionary_bytes, &stream->dictionary);
}

/* Parses padding, which must be zeros up to the next block boundary. */
static int padding_take(const struct cold_stream *stream, const unsigned char *bytes, size_t n,
                        size_t *ret_taken)
{
    static const unsigned char zeros[COLD_BLOCK_BYTES];
    *ret_taken = cold_align_up(stream->offset) - stream->offset;
    if (n < *ret_taken) {
        return NEEDS_MORE;
    }
    return *ret_taken > 0 && memcmp(bytes, zeros, *ret_taken) == 0 ? 0 : TIERS_CORRUPT;
}

static int pack_take(struct cold_stream *stream, const unsigned char *bytes, size_t n)
{
    if (stream->pack == NULL) {
        stream->pack = cold_pack_new();
    }
    if (stream->pack == NULL) {
        return TIERS_NO_MEMORY;
    }
    return cold_pack_decode(stream->pack, bytes, n, stream->dictionary);
}

static int record_take(struct cold_stream *stream, const unsigned char *bytes, size_t n,
                       size_t *ret_taken)
{
    if (n < COLD_RECORD_HEADER_BYTES) {
        return NEEDS_MORE;
    }
    const int error = cold_record_size(bytes, ret_taken);
    if (error != 0) {
        return error;
    }
    if (n < *ret_taken) {
        return NEEDS_MORE;
    }
    if (cold_pack_begins(bytes)) {
        return pack_take(stream, bytes, *ret_taken);
    }
    return cold_record_is_intact(bytes, *ret_taken) ? 0 : TIERS_CORRUPT;
}

static int record_visit(struct cold_stream *stream, const unsigned char *bytes, size_t n)
{
    struct cold_item record = {
        .location = {.segment = stream->id, .offset = stream->offset, .bytes = (uint32_t)n}};
    stream->record = bytes;
    stream->record_bytes = n;
    stream->is_marked = false;
    int status = 0;
    if (cold_pack_begins(bytes)) {
        for (size_t i = 0; i < cold_pack_count(stream->pack) && status == 0; i++) {
            stream->member = i;
            cold_pack_get(stream->pack, i, &record);
            status = stream->visit(stream->context, &record);
        }
    } else {
        cold_record_peek(bytes, &record);
        status = stream->visit(stream->context, &record);
    }
    if (status != 0 || !stream->is_marked || stream->marked == NULL) {
        return status;
    }
    return stream->marked(stream->context, stream->offset);
}

int cold_stream_take(struct cold_stream *stream, const unsigned char *bytes, size_t n, bool is_end)
{
    while (n > 0) {
        const bool is_header = stream->offset == 0;
        const bool is_record = !is_header && (n < 4 || bytes_little_endian_get(bytes, 4) != 0);
        size_t taken = 0;
        int status;
        if (is_header) {
            status = header_take(stream, bytes, n, &taken);
        } else if (is_record) {
            status = record_take(stream, bytes, n, &taken);
        } else {
            status = padding_take(stream, bytes, n, &taken);
        }
        if (status == NEEDS_MORE && (!is_end || n < COLD_RECORD_ALIGN)) {
            stream->is_damaged |= is_end;
            return 0;
        }
        if (status == NEEDS_MORE || status == TIERS_CORRUPT) {
            stream->damage_offset = stream->is_damaged ? stream->damage_offset : stream->offset;
            stream->is_damaged = true;
            if (n < COLD_RECORD_ALIGN) {
                return 0;
            }
            taken = COLD_RECORD_ALIGN;
        } else if (status != 0) {
            return status;
        } else if (is_record) {
            status = record_visit(stream, bytes, taken);
            if (status != 0) {
                return status;
            }
        }
        stream->offset += taken;
        bytes += taken;
        n -= taken;
    }
    return 0;
}

int cold_stream_value(struct cold_stream *stream, const void **ret_value)
{
    struct cold_item decoded;
    if (cold_pack_begins(stream->record)) {
        cold_pack_get(stream->pack, stream->member, &decoded);
        *ret_value = decoded.value;
        return 0;
    }
    if (stream->codec == NULL && (stream->codec = cold_codec_new()) == NULL) {
        return TIERS_NO_MEMORY;
    }
    const int error = cold_record_read(stream->codec, stream->record, stream->dictionary, &decoded);
    if (error == 0) {
        *ret_value = decoded.value;
    }
    return error;
}

void cold_stream_mark(struct cold_stream *stream)
{
    stream->is_marked = true;
    if (cold_pack_begins(stream->record)) {
        cold_pack_mark(stream->pack, stream->member);
    }
}

void cold_stream_mark_all(struct cold_stream *stream)
{
    if (!cold_pack_begins(stream->record)) {
        return;
    }
    for (size_t i = 0; i < cold_pack_count(stream->pack); i++) {
        cold_pack_mark(stream->pack, i);
    }
}

int cold_stream_blank(struct cold_stream *stream, unsigned char *bytes)
{
    if (cold_pack_begins(bytes)) {
        return cold_pack_blank(stream->pack, stream->dictionary, bytes);
    }
    cold_record_blank(bytes, stream->record_bytes);
    return 0;
}
