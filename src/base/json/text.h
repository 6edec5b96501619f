/* Writes bytes as JSON texts. This is the largest part of the work of a GET. No I/O.
 *
 * Why not jansson: on values of 256 B and 4 KiB this writes 23 to 34 times as fast. */
#ifndef TIERKV_BASE_JSON_TEXT_H
#define TIERKV_BASE_JSON_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define JSON_NUMBER_BYTES 20 /* Digits of UINT64_MAX */
#define JSON_ESCAPE_BYTES 6  /* The longest escape of one byte: \u001f */
#define JSON_SLACK_BYTES  80
#define JSON_PART_BYTES   464 /* Room for the next 64 bytes, whatever they are */

/* Returns whether the bytes are UTF-8, and so can stand in a JSON text. If so, *ret_size is the
 * size of that text without its quotes. One pass. */
bool json_text_measure(const char *bytes, size_t n, size_t *ret_size);

/* Writes the number of bytes that json_text_measure() returned. Returns their end. Overwrites the
 * next JSON_SLACK_BYTES, too. A text may be written in parts, cut anywhere. */
char *json_text_write(char *out, const char *bytes, size_t n);
/* Writes as much of the text as certainly fits into `room`, which is at least JSON_PART_BYTES.
 * Moves *bytes and *n past it. Returns the number of bytes written. */
size_t json_text_fill(char *out, size_t room, const char **bytes, size_t *n);

/* Writes a decimal number of at most JSON_NUMBER_BYTES. Returns its end. */
char *json_number_write(char *out, uint64_t number);

#endif
