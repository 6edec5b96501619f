/* Writes a row: a key with what is known of it, as members of a JSON object. All endpoints that
 * return keys use it. No I/O. */
#ifndef TIERKV_API_NATIVE_ROW_H
#define TIERKV_API_NATIVE_ROW_H

#include "base/text.h"
#include "core/kv/rows.h"

/* Writes "key":"…","value":"…","revision":1 and so on, without braces. A number that is 0 is left out. Bytes
 * that are not UTF-8 get the names key_base64 and value_base64. */
void row_write(struct text *text, const struct kv_row *row, bool with_value);

/* Adds "size", "tier" and "heat". */
void row_details_write(struct text *text, const struct kv_row *row);

/* By enum tiers_tier. */
extern const char *const row_tier_names[TIERS_TIER_COLD + 1];

/* Writes ,"created":1 and what follows it in a row: at most so many bytes. Returns their end. */
#define ROW_NUMBERS_BYTES 320
char *row_numbers_write(char *out, const struct kv_row *row);

#endif
