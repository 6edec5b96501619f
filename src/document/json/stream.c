/* Encodes a value as a JSON string, piece by piece. See stream.h.
 *
 * As much of the value as is certain to fit is encoded straight into the caller's buffer. If little
 * room is left there, the next part is encoded into the stream's own buffer, and copied from it.
 */
#include "document/json/stream.h"

#include "base/base64.h"

#include <string.h>

void json_stream_open(struct json_stream *stream, const char *head, size_t head_len,
                      const char *value, size_t value_len, const char *tail)
{
    size_t size = 0;

    stream->is_base64 = !json_text_measure(value, value_len, &size);
    if (stream->is_base64) {
        size = BASE64_BYTES(value_len);
    }
    stream->tail = tail;
    stream->tail_len = strlen(tail);
    stream->left = head_len + size + stream->tail_len;
    stream->value = value;
    stream->value_left = value_len;
    stream->ready = head;
    stream->ready_left = head_len;
}

/* Encodes as many of the value's remaining bytes as are certain to fit in `capacity`. Returns the
 * number of bytes written. */
static size_t write_value(struct json_stream *stream, char *out, size_t capacity)
{
    const char *value = stream->value;
    size_t n;

    if (!stream->is_base64) {
        return json_text_fill(out, capacity, &stream->value, &stream->value_left);
    }
    n = capacity / 4 * 3;
    n = n < stream->value_left ? n : stream->value_left;
    stream->value += n;
    stream->value_left -= n;
    return base64_encode(out, value, n);
}

/* Points `ready` at the next output: a part of the value, encoded into the stream's own buffer, or
 * finally the tail. */
static void part_prepare(struct json_stream *stream)
{
    if (stream->value_left == 0) {
        stream->ready_left = stream->tail_len;
        stream->ready = stream->tail;
        return;
    }
    stream->ready_left = write_value(stream, stream->part, sizeof(stream->part));
    stream->ready = stream->part;
}

size_t json_stream_read(struct json_stream *stream, char *out, size_t capacity)
{
    size_t done = 0, n;

    while (done < capacity && stream->left > 0) {
        if (stream->ready_left == 0 && stream->value_left > 0 &&
            capacity - done >= JSON_PART_BYTES) {
            n = write_value(stream, out + done, capacity - done);
        } else {
            if (stream->ready_left == 0) {
                part_prepare(stream);
            }
            n = stream->ready_left < capacity - done ? stream->ready_left : capacity - done;
            memcpy(out + done, stream->ready, n);
            stream->ready += n;
            stream->ready_left -= n;
        }
        done += n;
        stream->left -= n;
    }
    return done;
}
