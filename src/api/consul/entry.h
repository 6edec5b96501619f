/* Writes a key as an entry of Consul's store. No I/O. */
#ifndef TIERKV_API_CONSUL_ENTRY_H
#define TIERKV_API_CONSUL_ENTRY_H

#include "base/text.h"
#include "core/kv/rows.h"

/* Of the rows in an answer: see ROW_OVERHEAD_BYTES. */
#define CONSUL_ANSWER_BYTES_MAX (96u << 20)

/* Whether the key exists, and no session has ever held it. */
static inline bool entry_is_data(const struct kv_row *row)
{
    return row->mod_revision != 0 && row->claims.lock_index == 0;
}

/* An empty value is null. */
void entry_write(struct text *json, const struct kv_row *row);
/* Writes a key with its quotes. Bytes that are not UTF-8 become U+FFFD, as in Consul. */
void entry_write_key(struct text *json, const char *key, size_t key_len);

#endif
