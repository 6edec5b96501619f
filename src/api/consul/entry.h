/* Writes a key as an entry of Consul's store. No I/O. */
#ifndef TIERKV_API_CONSUL_ENTRY_H
#define TIERKV_API_CONSUL_ENTRY_H

#include "base/text.h"
#include "tiers/tiers.h"

/* Borrows the record's bytes. */
struct tiers_row entry_of_record(const struct tiers_record *record);
/* Whether no session has ever held the key. */
bool entry_is_data(const struct tiers_record *record);
/* The order of keys, as memcmp tells it. */
int entry_keys_compare(const void *a, size_t a_len, const void *b, size_t b_len);

/* `value` NULL: the entry says null, as it does for an empty value. */
void entry_write(struct text *json, const struct tiers_row *entry);
/* Writes a key with its quotes. Bytes that are not UTF-8 become U+FFFD, as in Consul. */
void entry_write_key(struct text *json, const char *key, size_t key_len);

#endif
