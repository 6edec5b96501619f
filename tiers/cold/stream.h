/* Finds the intact records of a segment whose bytes the caller supplies in order. It does no I/O. A
 * stream belongs to one thread.
 *
 * After damage it looks for a record at every multiple of COLD_RECORD_ALIGN, as a scan does
 * (cold/scan.c). So it may also find a record inside a damaged record's value. Only the index tells
 * which records are live.
 */
#ifndef TIERS_COLD_STREAM_H
#define TIERS_COLD_STREAM_H

#include "cold/pack.h"
#include "cold/record.h"

/* The parser's state. Zero it, set `visit`, and then call cold_stream_begin. */
struct cold_stream {
    /* Called for each record with a valid checksum; the record may come without its value. Returns
     * 0, or a negative code that stops the parsing. */
    int (*visit)(void *context, const struct cold_item *record);
    /* Called after the visits of a record or a whole pack, if one of them has called
     * cold_stream_mark. Returns the same codes. May be NULL. */
    int (*marked)(void *context, uint64_t offset);
    void *context;

    uint64_t id;
    uint64_t offset;        /* File offset of the first byte that is not yet parsed */
    bool is_damaged;        /* Some bytes before `offset` are neither header, record nor padding */
    uint64_t damage_offset; /* File offset of the first damage, if is_damaged */

    /* The raw bytes of the current record or pack; valid only during the two callbacks. */
    const unsigned char *record;
    size_t record_bytes;
    bool is_marked;
    struct cold_pack *pack;
    size_t member; /* The member of `pack` that is being visited */
    struct cold_codec *codec;
    struct cold_dictionary *dictionary;
};

void cold_stream_begin(struct cold_stream *stream, uint64_t id);
void cold_stream_free(struct cold_stream *stream);

/* Parses all complete records in `bytes`, and advances stream->offset. `bytes` must begin at that
 * offset of the file. The next call must pass the unparsed rest again, followed by more bytes. Set
 * `is_end` if `bytes` reaches the end of the file.
 *
 * Returns 0, the error of `visit`, TIERS_VERSION or TIERS_NO_MEMORY.
 */
[[nodiscard]] int cold_stream_take(struct cold_stream *stream, const unsigned char *bytes, size_t n,
                                   bool is_end);

/* Decodes the current record's value. Call it only inside `visit`; the value is valid until `visit`
 * returns. Returns 0, TIERS_CORRUPT or TIERS_NO_MEMORY. */
[[nodiscard]] int cold_stream_value(struct cold_stream *stream, const void **ret_value);

/* Marks the current record for cold_stream_blank. Call it only inside `visit`. */
void cold_stream_mark(struct cold_stream *stream);
/* Marks the other members of the current pack too. Call it only inside `marked`. */
void cold_stream_mark_all(struct cold_stream *stream);
/* Removes the marked values from the current record or pack, which keeps its size. `bytes` is its
 * writable address. Call it only inside `marked`. Returns 0 or an error of cold_pack_blank. */
[[nodiscard]] int cold_stream_blank(struct cold_stream *stream, unsigned char *bytes);

#endif
