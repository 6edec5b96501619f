/* Encodes and decodes a message with one function for both directions, so that the encoder and the
 * decoder cannot differ. Such a function passes each field of its "subject" to the calls below, and
 * stores their results in the field again.
 *
 * Encoding runs the function twice: first to measure the message, and then to write it. It cannot
 * fail, and leaves the subject's values as they are. Decoding needs an initialized subject. A
 * failure sets a flag in the coder, which is checked at the end.
 *
 * A `width` is the size of a little-endian number in bytes, or CODER_VARINT.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MESSAGES_CODER_H
#define TIERKV_CLUSTER_REPLICA_MESSAGES_CODER_H

#include "base/bytes.h"

#define CODER_VARINT 0

/* A zeroed coder measures. */
struct coder {
    bool reads;
    struct bytes_reader reader;
    struct bytes_writer writer; /* A zeroed buffer; writer.at is NULL while measuring */
    size_t n;                   /* The bytes measured or written so far */
};

typedef void (*coder_function)(struct coder *coder, void *subject);

static inline size_t coder_measure(coder_function code, void *subject)
{
    struct coder coder = {0};
    code(&coder, subject);
    return coder.n;
}

/* Writes the message into a zeroed buffer of `n` bytes, the result of coder_measure(). */
static inline void coder_write(coder_function code, void *subject, void *buffer, size_t n)
{
    code(&(struct coder){.writer = bytes_writer_of(buffer, n)}, subject);
}

/* Returns false if the message is malformed, or if out of memory. Ignores bytes after its end. */
bool coder_read(coder_function code, void *subject, const void *bytes, size_t n);

/* ---- For a coder_function ---- */

static inline bool coder_is_sound(const struct coder *coder)
{
    return !coder->reader.failed;
}

/* Makes decoding fail unless the condition holds. */
static inline void coder_require(struct coder *coder, bool holds)
{
    coder->reader.failed |= coder->reads && !holds;
}

/* Passes `n` bytes that have no length before them, and returns them. Decoded bytes point into the
 * message, and are NULL after a failure. With `bytes` NULL, zeros are written. */
static inline const void *coder_bytes(struct coder *coder, const void *bytes, size_t n)
{
    if (coder->reads) {
        return coder_is_sound(coder) ? bytes_take(&coder->reader, n) : NULL;
    }
    coder->n += n;
    if (coder->writer.at != NULL) {
        void *to = bytes_skip(&coder->writer, n);
        if (bytes != NULL) {
            memcpy(to, bytes, n);
        }
    }
    return bytes;
}

static inline uint64_t coder_number(struct coder *coder, uint64_t value, size_t width)
{
    unsigned char bytes[BYTES_VARINT_MAX];
    if (coder->reads) {
        return width == CODER_VARINT ? bytes_get_varint_strict(&coder->reader)
                                     : bytes_get(&coder->reader, width);
    }
    if (width == CODER_VARINT) {
        width = (size_t)((unsigned char *)bytes_varint_put(bytes, value) - bytes);
    } else {
        bytes_little_endian_put(bytes, value, width);
    }
    (void)coder_bytes(coder, bytes, width);
    return value;
}

/* Passes a field of any integer type. */
#define CODER_FIELD(coder, field, width) ((field) = coder_number(coder, field, width))

/* Passes a size. A decoded size must not exceed `max`, and is 0 after a failure. */
size_t coder_size(struct coder *coder, size_t value, size_t max, size_t width);

/* These three pass the length *n of a string and then its bytes. A decoded length must not exceed
 * `max`, and is 0 after a failure. They differ in where a decoded string is:
 *
 *   coder_string          in the message; never NULL
 *   coder_string_within   in `buffer`, which has at least `max` bytes
 *   coder_string_owned    in memory from malloc, with a NUL after it; NULL after a failure
 */
const void *coder_string(struct coder *coder, const void *bytes, size_t *n, size_t max,
                         size_t width);
void coder_string_within(struct coder *coder, void *buffer, size_t *n, size_t max, size_t width);
void *coder_string_owned(struct coder *coder, const void *bytes, size_t *n, size_t max,
                         size_t width);

/* Passes the length *n of an array, and returns the array. When decoding, it allocates a zeroed
 * array, for which the caller then passes the items. */
void *coder_array(struct coder *coder, void *array, size_t *n, size_t max, size_t item_bytes,
                  size_t width);

#endif
