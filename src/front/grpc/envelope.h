/* Messages of gRPC in the bytes of a stream: one byte that says whether the message is compressed, its length in
 * four bytes, and the message. They may come in any pieces. No I/O. */
#ifndef TIERKV_FRONT_GRPC_ENVELOPE_H
#define TIERKV_FRONT_GRPC_ENVELOPE_H

#include "base/text.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ENVELOPE_HEAD_BYTES 5

/* Begins as zeros; free(text.bytes) at the end. */
struct envelope {
    struct text text; /* What has come of the message */
    size_t length;    /* Of the whole message, once its head is complete */
    uint8_t head[ENVELOPE_HEAD_BYTES];
    uint8_t head_bytes; /* How many bytes of it have come */
};

enum envelope_event {
    ENVELOPE_MORE, /* All bytes were taken, and the message is not complete */
    ENVELOPE_COMPLETE,
    ENVELOPE_TOO_LARGE,
    ENVELOPE_NO_MEMORY,
};

/* Takes bytes up to the end of the message: *bytes and *n become what follows. After anything but ENVELOPE_MORE
 * the next message begins with envelope_next(). */
enum envelope_event envelope_take(struct envelope *envelope, const uint8_t **bytes, size_t *n,
                                  size_t length_max);
void envelope_next(struct envelope *envelope);
/* Whether a message has begun and is not complete. */
bool envelope_is_partial(const struct envelope *envelope);
bool envelope_is_complete(const struct envelope *envelope);
/* Of a complete message. */
bool envelope_is_compressed(const struct envelope *envelope);

/* Writes the head of a message that is not compressed. */
void envelope_head_write(char *out, size_t length);

#endif
