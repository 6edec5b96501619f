/* Makes JSON of a value between two given texts, in parts of any size. So memory holds only the part
 * that the client takes next. A value that is not UTF-8 cannot stand in JSON, and is written in
 * base64. No I/O. */
#ifndef TIERKV_BASE_JSON_STREAM_H
#define TIERKV_BASE_JSON_STREAM_H

#include "base/json/text.h"

struct json_stream {
    bool is_base64;
    size_t left; /* Bytes still to come */
    const char *value;
    size_t value_left;
    const char *ready; /* Already made, but not taken yet */
    size_t ready_left;
    const char *tail;
    size_t tail_len;
    char part[JSON_PART_BYTES];
};

/* Reads the value once, to measure it. `head` is the text before the value, its opening quote
 * included; `tail` begins with the closing one. All three must stay where they are until the end. */
void json_stream_open(struct json_stream *stream, const char *head, size_t head_len,
                      const char *value, size_t value_len, const char *tail);

/* Writes `room` bytes to `out`, or fewer at the end. Returns the number written. It is fastest if
 * `room` exceeds the rest by JSON_PART_BYTES, because then nothing is copied twice. */
size_t json_stream_read(struct json_stream *stream, char *out, size_t room);

#endif
