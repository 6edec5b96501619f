/* Appends compact JSON to a `struct text`, without using printf. No I/O; any thread.
 *
 * `name` is the name of an object's member, and must not need escaping. Pass NULL for an array
 * element or a top-level value. If memory runs out, text->failed is set and nothing more is
 * written.
 *
 * The writer has no state. It inserts a comma if the text so far ends like a value: with a quote, a
 * closing bracket, a lower-case letter or a digit. So the caller may use text_add() between two
 * calls.
 */
#ifndef TIERKV_DOCUMENT_JSON_WRITER_H
#define TIERKV_DOCUMENT_JSON_WRITER_H

#include "base/text.h"

#include <stdint.h>

void json_object_begin(struct text *text, const char *name);
void json_object_end(struct text *text);
void json_array_begin(struct text *text, const char *name);
void json_array_end(struct text *text);

/* Writes an escaped string. The string must be UTF-8. */
void json_put_string(struct text *text, const char *name, const char *string);
void json_put_stringn(struct text *text, const char *name, const char *string, size_t n);
void json_put_base64(struct text *text, const char *name, const void *bytes, size_t n);
/* Writes arbitrary bytes as the native API does: as the string member "NAME" if they are UTF-8, and
 * otherwise in Base64 as "NAME_base64". */
void json_put_bytes(struct text *text, const char *name, const void *bytes, size_t n);
void json_put_u64(struct text *text, const char *name, uint64_t number);
void json_put_bool(struct text *text, const char *name, bool value);
/* Writes a value that is already encoded as JSON, such as null. */
void json_put_raw(struct text *text, const char *name, const char *json, size_t n);

#endif
