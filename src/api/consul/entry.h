/* Encodes a key with its value and metadata as the JSON object ("entry") that Consul's /v1/kv
 * returns. Does no I/O. */
#ifndef TIERKV_API_CONSUL_ENTRY_H
#define TIERKV_API_CONSUL_ENTRY_H

#include "base/text.h"
#include "core/kv/rows.h"

/* The limit for the total size of the entries in one response. An entry counts with its key, its
 * value and ROW_OVERHEAD_BYTES. */
#define CONSUL_ANSWER_BYTES_MAX (96u << 20)

/* Whether the key is plain data: it exists, and no session has ever locked it. */
static inline bool entry_is_data(const struct kv_row *row)
{
    return row->mod_revision != 0 && row->claims.lock_index == 0;
}

/* Appends the row as a JSON object. An empty value is written as null. */
void entry_write(struct text *json, const struct kv_row *row);
/* Appends a key as a JSON string. Bytes that are not UTF-8 become U+FFFD, as in Consul. */
void entry_write_key(struct text *json, const char *key, size_t key_len);

#endif
