/* Appends JSON to a `struct text`, without blanks and without printf. No I/O; any thread.
 *
 * `name` is the name of an object's member, and needs no escapes. NULL: the value is an element of
 * an array, or stands alone. If memory runs out, text->failed is set and nothing more is written.
 *
 * The writer has no state. It puts a comma first if the text ends as a value does: with a quote, a
 * closing bracket, a small letter or a digit. So text_add() may write between two calls. */
#ifndef TIERKV_BASE_JSON_WRITER_H
#define TIERKV_BASE_JSON_WRITER_H

#include "base/text.h"

#include <stdint.h>

void json_object_begin(struct text *text, const char *name);
void json_object_end(struct text *text);
void json_array_begin(struct text *text, const char *name);
void json_array_end(struct text *text);

/* The string must be UTF-8. */
void json_put_string(struct text *text, const char *name, const char *string);
void json_put_stringn(struct text *text, const char *name, const char *string, size_t n);
void json_put_base64(struct text *text, const char *name, const void *bytes, size_t n);
/* Bytes as the native API writes them: "NAME" if they are UTF-8, otherwise "NAME_base64". */
void json_put_bytes(struct text *text, const char *name, const void *bytes, size_t n);
void json_put_u64(struct text *text, const char *name, uint64_t number);
void json_put_bool(struct text *text, const char *name, bool value);
/* A value that is JSON already, such as null. */
void json_put_raw(struct text *text, const char *name, const char *json, size_t n);

#endif
