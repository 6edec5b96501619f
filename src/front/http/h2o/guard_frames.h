/* Examines what a client sends over HTTP/2, frame by frame, as far as the guard needs it. No
 * I/O. */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_FRAMES_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_FRAMES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GUARD_FRAME_HEAD_BYTES 9
/* The largest payload of a frame, as libh2o announces it. Header blocks have the same limit. */
#define GUARD_FRAME_PAYLOAD_MAX 16384
/* Limit for the fields of one header block. It is twice the endpoints' limit, so that a client with
 * a few fields too many gets a proper answer. libh2o needs some 70 bytes for each field until the
 * request ends; a client needs to send only one. */
#define GUARD_FIELDS_MAX 200

enum guard_kind {
    GUARD_PASS,   /* libh2o can take it as it is */
    GUARD_DROP,   /* It means nothing to this server */
    GUARD_JOIN,   /* A complete header block in several frames: call guard_join() */
    GUARD_WAIT,   /* An incomplete frame; libh2o itself waits for the rest */
    GUARD_HIDE,   /* An incomplete header block; libh2o must not see its beginning */
    GUARD_REFUSE, /* The connection must end */
};

/* The next frame, or a whole header block. */
struct guard_unit {
    enum guard_kind kind;
    size_t bytes;        /* Of all its frames */
    bool opens;          /* It may open the window of a stream */
    bool closes;         /* It may end a stream, or close its window */
    bool cancels;        /* The client cancels a request */
    int error;           /* For GUARD_REFUSE: the HTTP/2 error code */
    const char *refusal; /* For GUARD_REFUSE: the reason in words */
};

/* Whether a complete frame begins a request on a stream after `last`. Trailers on such a stream
 * count, too. */
bool guard_begins_after(const uint8_t *frame, uint32_t last);

/* Examines the next unit; `n` is at least 1. Replaces priorities in place by the default ones. */
struct guard_unit guard_look(uint8_t *bytes, size_t n);

/* Where the last field of a header block begins. Returns `n` if the block is malformed. */
size_t guard_last_field(const uint8_t *block, size_t n);

/* Rewrites a header block of `n` bytes as one HEADERS frame, which ends where the block ended.
 * Returns the beginning of that frame. */
size_t guard_join(uint8_t *block, size_t n);

#endif
