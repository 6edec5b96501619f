/* Classifies and rewrites a client's HTTP/2 frames for the guard (guard.h), which keeps harmful
 * input away from libh2o. Does no I/O. */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_FRAMES_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_FRAMES_H

#include <stddef.h>
#include <stdint.h>

#define GUARD_FRAME_HEAD_BYTES 9
/* The largest payload of a frame, as libh2o announces it. A larger header block gets 431. */
#define GUARD_FRAME_PAYLOAD_MAX 16384
/* The size limit of a request's headers that the server announces. The guard reads a header block
 * to its end only if it has at most twice this size. */
#define GUARD_HEADER_LIST_BYTES_MAX (128u << 10)
/* The most headers in one header block. libh2o keeps about 70 bytes for each header until the
 * request ends, while a client can send a header in one byte. */
#define GUARD_FIELDS_MAX 256

enum guard_kind {
    GUARD_PASS, /* Harmless input that libh2o gets unchanged */
    GUARD_DROP, /* A frame that this server ignores */
    GUARD_JOIN, /* A complete header block in several frames: call guard_join() */
    GUARD_EXCESS, /* A complete header block beyond the limits: call guard_gather() and guard_stand_in() */
    /* The first frame of a header block that is too large, or too fragmented, to wait for. */
    GUARD_ENDLESS,
    /* A header block for a stream that has already begun. Only guard.c sets this kind. */
    GUARD_LATE,
    GUARD_WAIT,   /* An incomplete frame; libh2o itself waits for the rest */
    GUARD_HIDE,   /* An incomplete header block; libh2o must not see its beginning */
    GUARD_REFUSE, /* The client violates the protocol, and the connection must end */
};

/* The unit of input that the guard examines: one frame, or a whole header block. */
struct guard_unit {
    enum guard_kind kind;
    uint32_t stream; /* The stream id; 0 if the frame is incomplete */
    size_t bytes;    /* Total size of the unit's frames */
    bool opens;      /* The unit may open a stream's flow-control window */
    bool closes;     /* The unit may end a stream, or close a stream's window */
    /* The unit counts against the rate limit for cancelled requests. It is RST_STREAM, or SETTINGS,
     * which is costly because libh2o then visits all streams. */
    bool cancels;
    bool has_fields;     /* The unit is a well-formed header block */
    const char *refusal; /* For GUARD_REFUSE and GUARD_ENDLESS: the reason in words */
};

/* Classifies the unit at the start of `bytes`. `n` must be at least 1. Overwrites the priority in a
 * HEADERS frame with the default priority. */
struct guard_unit guard_look(uint8_t *bytes, size_t n);

/* Returns the offset of the last header in a header block, or `n` if the block is malformed. */
size_t guard_last_field(const uint8_t *block, size_t n);

/* Finds the next header that changes HPACK's dynamic table, starting at *at, and advances *at past
 * it. The first `skipped` headers are ignored. Table size updates count as part of the header that
 * follows them. Returns the header's start, `end` if there is none, or NULL if the block is
 * malformed. */
const uint8_t *guard_table_change(const uint8_t **at, const uint8_t *end, size_t skipped);

/* Concatenates the header data from all frames of a block of `n` bytes, in place, after the first
 * frame header. Returns the size of that data. */
size_t guard_gather(uint8_t *block, size_t n);

/* Replaces a GUARD_EXCESS header block of `n` bytes by a small request that the server answers with
 * 431. The new frame ends where the block ended. Returns the frame's offset. */
size_t guard_stand_in(uint8_t *block, size_t n);

/* Rewrites a header block of `n` bytes as one HEADERS frame, which ends where the block ended.
 * Returns the offset of that frame. */
size_t guard_join(uint8_t *block, size_t n);

#endif
