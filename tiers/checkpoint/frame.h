/* Encodes and decodes the frames of a checkpoint. Its only I/O is the caller's sink and source.
 *
 * A frame, with little-endian integers:
 *
 *   bytes   field
 *   4       type
 *   4       size of the payload
 *   8       XXH3-64 of the payload, seeded with type and number of the frame
 *           payload
 *
 * Frames are numbered from 0. So the reader notices a lost, doubled or moved frame.
 */
#ifndef TIERS_CHECKPOINT_FRAME_H
#define TIERS_CHECKPOINT_FRAME_H

#include "tiers/checkpoint.h"

#define CHECKPOINT_FRAME_HEADER_BYTES 16

enum checkpoint_frame_type {
    CHECKPOINT_FRAME_BEGIN = 1, /* Magic, version, position */
    CHECKPOINT_FRAME_ROWS,      /* u32 table, then rows: u32 key bytes, u32 row bytes, key, row */
    CHECKPOINT_FRAME_SEGMENT,   /* u64 segment id, u64 offset, bytes of the file */
    /* A part of the table that counts reads of keys, as 64-bit words. The payload has the table's
     * total number of words (u64), the index of this frame's first word (u64), and then the words.
     */
    CHECKPOINT_FRAME_HEAT,
    CHECKPOINT_FRAME_END, /* u64 number of rows in the stream */
};

#define CHECKPOINT_MAGIC "TKVSTAT" /* 8 bytes, with the terminating zero */
/* All versions have the same frames and rows. Below CHECKPOINT_VERSION_DICTIONARIES_FIRST,
 * the compression dictionaries follow the values that need them. Above
 * CHECKPOINT_VERSION_UNSHARED, digests may be split (record/digest.h). Only an engine that shares
 * its dictionary writes that version, so that 0.9.0 can receive the others. */
#define CHECKPOINT_VERSION                    8
#define CHECKPOINT_VERSION_UNSHARED           7
#define CHECKPOINT_VERSION_DICTIONARIES_FIRST 5
#define CHECKPOINT_VERSION_OLDEST             1

#define CHECKPOINT_BEGIN_BYTES          40 /* Magic, u64 version, index, revision, state hash */
#define CHECKPOINT_ROWS_PREFIX_BYTES    4
#define CHECKPOINT_SEGMENT_PREFIX_BYTES 16
#define CHECKPOINT_ROW_BYTES            8 /* The two lengths before each key and its row */

/* The payload of an ordinary frame has at most this size. A larger row gets an oversized frame of
 * its own. */
#define CHECKPOINT_FRAME_BYTES 262144u
/* No frame is larger: room for a value of the largest size with its key and metadata. */
#define CHECKPOINT_FRAME_BYTES_MAX (TIERS_VALUE_BYTES_MAX + 65536u)

struct checkpoint_writer {
    tiers_checkpoint_sink sink;
    void *context;
    uint32_t number;
};
[[nodiscard]] int checkpoint_frame_write(struct checkpoint_writer *writer,
                                         enum checkpoint_frame_type type, const void *payload,
                                         size_t n);

/* Reads frames into its own buffer. Set `source` and `context`, and the rest to zero. */
struct checkpoint_reader {
    tiers_checkpoint_source source;
    void *context;
    uint32_t number;
    uint64_t offset; /* The offset of the next frame in the stream */
    uint32_t type;   /* Type of the last frame read */
    unsigned char *payload;
    size_t n;
    size_t capacity;
};
/* Reads and checks the next frame, and sets `type`, `payload` and `n`. Returns 0, the error of the
 * source, TIERS_CORRUPT or TIERS_NO_MEMORY. */
[[nodiscard]] int checkpoint_frame_read(struct checkpoint_reader *reader);
void checkpoint_reader_free(struct checkpoint_reader *reader);

#endif
