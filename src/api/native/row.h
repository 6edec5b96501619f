/* Writes a row, which is a key with its value and metadata, as the fields of a JSON object. All
 * native endpoints that return keys use this format. No I/O. */
#ifndef TIERKV_API_NATIVE_ROW_H
#define TIERKV_API_NATIVE_ROW_H

#include "base/text.h"
#include "core/kv/rows.h"

/* Writes "key":"…","value":"…","revision":1 and so on, without braces. A number that is 0 is left
 * out. Bytes that are not UTF-8 get the names key_base64 and value_base64. */
void row_write(struct text *text, const struct kv_row *row, bool with_value);

/* Writes the fields of ?details: "size", and also "tier" and "heat" (recent reads) if the key still
 * exists. */
void row_details_write(struct text *text, const struct kv_row *row);

/* The names of the tiers, indexed by enum tiers_tier. */
extern const char *const row_tier_names[TIERS_TIER_COLD + 1];

/* row_numbers_write() writes the fields "created", "version", "flags", "expires_ms", "lease" and
 * "lock", each after a comma, and omits those that are 0. It writes at most ROW_NUMBERS_BYTES, and
 * returns the end of its output. */
#define ROW_NUMBERS_BYTES 320
char *row_numbers_write(char *out, const struct kv_row *row);

#endif
