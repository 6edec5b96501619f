/* Writes a row: a key with what is known of it, as members of a JSON object. All endpoints that
 * return keys use it. No I/O. */
#ifndef TIERKV_API_NATIVE_ROW_H
#define TIERKV_API_NATIVE_ROW_H

#include "base/text.h"
#include "tiers/tiers.h"

struct row {
    const void *key, *value; /* value NULL: left out */
    size_t key_len, value_len;
    /* A number that is 0 is left out. */
    uint64_t revision, created, version, flags, expires_ms;
    const struct tiers_claims *claims; /* May be NULL */
};

/* Writes "key":"…","value":"…","revision":1 and so on, without braces. Bytes that are not UTF-8 get
 * the names key_base64 and value_base64. */
void row_write(struct text *text, const struct row *row);

/* Writes ,"created":1 and what follows it in a row: at most so many bytes. Returns their end. */
#define ROW_NUMBERS_BYTES 320
char *row_numbers_write(char *out, const struct row *row);

#endif
