/* Streams a value as a JSON string between a fixed head and tail, in parts of any size. So the
 * encoded response never needs to be in memory as a whole. JSON cannot hold a value that is not
 * UTF-8, so such a value is written in Base64. No I/O. */
#ifndef TIERKV_DOCUMENT_JSON_STREAM_H
#define TIERKV_DOCUMENT_JSON_STREAM_H

#include "document/json/text.h"

struct json_stream {
    bool is_base64;
    size_t left; /* Output bytes that the caller has not read yet */
    const char *value;
    size_t value_left;
    const char *ready; /* Output that is prepared, but not yet copied to the caller */
    size_t ready_left;
    const char *tail;
    size_t tail_len;
    char part[JSON_PART_BYTES];
};

/* Starts a stream, and scans the value once to compute the output size. `head` is the text before
 * the value, including the opening quote; `tail` begins with the closing quote. `head`, `value` and
 * `tail` are not copied, and must stay valid until the stream ends. */
void json_stream_open(struct json_stream *stream, const char *head, size_t head_len,
                      const char *value, size_t value_len, const char *tail);

/* Writes the next `capacity` bytes to `out`, or fewer at the end. Returns the number written. The
 * call is fastest if `capacity` is at least stream->left + JSON_PART_BYTES, because then nothing is
 * copied twice. */
size_t json_stream_read(struct json_stream *stream, char *out, size_t capacity);

#endif
