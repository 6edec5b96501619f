/* Examines what a client sends over HTTP/2, frame by frame, as far as the guard needs it. No
 * I/O. */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_FRAMES_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_FRAMES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GUARD_FRAME_HEAD_BYTES 9
/* The largest payload of a frame, as libh2o announces it. A larger header block gets 431. */
#define GUARD_FRAME_PAYLOAD_MAX 16384
/* The size of header fields that the server announces. Up to twice as much, it reads a block to its end. */
#define GUARD_HEADER_LIST_BYTES_MAX (128u << 10)
/* Limit for the fields of one header block. libh2o needs some 70 bytes for each field until the request ends; a client needs to send only one. */
#define GUARD_FIELDS_MAX 256

enum guard_kind {
    GUARD_PASS, /* libh2o can take it as it is */
    GUARD_DROP, /* It means nothing to this server */
    GUARD_JOIN, /* A complete header block in several frames: call guard_join() */
    GUARD_EXCESS, /* A complete header block beyond the limits: call guard_gather() and guard_stand_in() */
    GUARD_ENDLESS, /* The first frame of a header block whose end is not worth waiting for */
    GUARD_LATE,    /* A header block of a stream that has begun before; guard.c finds these */
    GUARD_WAIT,    /* An incomplete frame; libh2o itself waits for the rest */
    GUARD_HIDE,    /* An incomplete header block; libh2o must not see its beginning */
    GUARD_REFUSE,  /* The client breaks the protocol, and the connection must end */
};

/* The next frame, or a whole header block. */
struct guard_unit {
    enum guard_kind kind;
    uint32_t stream;     /* 0 if the frame is incomplete */
    size_t bytes;        /* Of all its frames */
    bool opens;          /* It may open the window of a stream */
    bool closes;         /* It may end a stream, or close its window */
    bool cancels;        /* The client cancels a request, or makes the library visit all streams */
    bool has_fields;     /* It is a well-formed header block */
    const char *refusal; /* For GUARD_REFUSE and GUARD_ENDLESS: the reason in words */
};

/* Examines the next unit; `n` is at least 1. Replaces priorities in place by the default ones. */
struct guard_unit guard_look(uint8_t *bytes, size_t n);

/* Where the last field of a header block begins. Returns `n` if the block is malformed. */
size_t guard_last_field(const uint8_t *block, size_t n);

/* Finds the next field of a block that changes HPACK's table, from `*at` on, and moves `*at` past it. New sizes of
 * the table before a field belong to it. Returns its beginning; `end` if there is none; NULL if the block is malformed.
 * The first `skipped` fields are passed over. */
const uint8_t *guard_table_change(const uint8_t **at, const uint8_t *end, size_t skipped);

/* Moves the fields of a header block of `n` bytes together, behind the head of its first frame. Returns their size. */
size_t guard_gather(uint8_t *block, size_t n);

/* Writes a request that gets 431 over the end of a GUARD_EXCESS. Returns the beginning of its frame. */
size_t guard_stand_in(uint8_t *block, size_t n);

/* Rewrites a header block of `n` bytes as one HEADERS frame, which ends where the block ended.
 * Returns the beginning of that frame. */
size_t guard_join(uint8_t *block, size_t n);

#endif
