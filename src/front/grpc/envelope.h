/* Reassembles gRPC messages from the bytes of a stream, which may arrive in pieces of any size.
 * Does no I/O.
 *
 * Each message has a prefix of five bytes, called its head here: one byte that says whether the
 * message is compressed, and the length in four bytes.
 */
#ifndef TIERKV_FRONT_GRPC_ENVELOPE_H
#define TIERKV_FRONT_GRPC_ENVELOPE_H

#include "base/text.h"

#include <stddef.h>
#include <stdint.h>

#define ENVELOPE_HEAD_BYTES 5

/* A message that is being received. Initialize the struct with zeros, and free text.bytes when
 * done. */
struct envelope {
    struct text text; /* The part of the message received so far */
    size_t length;    /* Length of the whole message, once `head` is complete */
    uint8_t head[ENVELOPE_HEAD_BYTES];
    uint8_t head_bytes; /* Bytes of `head` received so far */
};

enum envelope_event {
    ENVELOPE_MORE, /* All bytes were taken, and the message is not complete */
    ENVELOPE_COMPLETE,
    ENVELOPE_TOO_LARGE,
    ENVELOPE_NO_MEMORY,
};

/* Consumes input up to the end of the current message, and advances *bytes and *n past it. After
 * any result other than ENVELOPE_MORE, call envelope_next() to begin the next message. */
enum envelope_event envelope_take(struct envelope *envelope, const uint8_t **bytes, size_t *n,
                                  size_t length_max);
void envelope_next(struct envelope *envelope);
/* Whether a message has begun and is not complete. */
bool envelope_is_partial(const struct envelope *envelope);
bool envelope_is_complete(const struct envelope *envelope);
/* Whether the message is compressed. The message must be complete. */
bool envelope_is_compressed(const struct envelope *envelope);

/* Writes the five-byte prefix of an uncompressed message of `length` bytes. */
void envelope_head_write(char *out, size_t length);

#endif
