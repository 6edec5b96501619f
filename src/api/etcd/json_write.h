/* Writes answers in the JSON of etcd's gateway: 64-bit numbers are texts, bytes are base64, and what is 0,
 * false or empty is left out. No I/O. */
#ifndef TIERKV_API_ETCD_JSON_WRITE_H
#define TIERKV_API_ETCD_JSON_WRITE_H

#include "api/etcd/message.h"
#include "base/text.h"

/* Writes {"header":{…} without the closing brace. */
void json_write_header(struct text *text, const struct etcd_header *header);
/* The following write members, each after a comma. */
void json_write_number(struct text *text, const char *name, uint64_t number);
void json_write_signed(struct text *text, const char *name, int64_t number);
void json_write_flag(struct text *text, const char *name, bool flag);
/* Leaves empty bytes out. */
void json_write_bytes(struct text *text, const char *name, struct kv_bytes bytes);
/* Leaves an empty list out. */
void json_write_list(struct text *text, const char *name, const struct kv_bytes *items, size_t n);
/* The following write objects, without a comma. The first leaves the closing brace out. */
void json_write_object_begin(struct text *text, const char *name, uint64_t number);
void json_write_object(struct text *text, const char *name, int64_t number);
void json_write_kv(struct text *text, const struct kv_row *kv);
/* For kv_list.encode: the member with the keys of a range, without its closing bracket. */
void json_write_listed(struct text *text, const struct kv_row *row, bool is_first);
/* Members again, each after a comma. */
/* What follows the keys of a range. */
void json_write_range_end(struct text *text, const struct kv_result *answer);
void json_write_op(struct text *text, const struct kv_result *answer);
void json_write_txn(struct text *text, bool succeeded, const struct kv_result *answers, size_t n);

/* A whole object. Older and newer clients look at different members. `stream`: of an answer that may have
 * begun. */
void json_write_error(struct text *text, int code, const char *message, bool stream);
/* The HTTP status for gRPC's code. */
int json_http_status(int code);

#endif
