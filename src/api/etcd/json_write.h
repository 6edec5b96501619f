/* Writes answers in the JSON of etcd's gateway: 64-bit numbers are texts, bytes are base64, and what is 0,
 * false or empty is left out. No I/O. */
#ifndef TIERKV_API_ETCD_JSON_WRITE_H
#define TIERKV_API_ETCD_JSON_WRITE_H

#include "api/etcd/schema.h"
#include "base/json/writer.h"

/* Begins the object of a response, and writes its header. `name`: see json/writer.h. */
void json_write_header(struct text *text, const char *name, const struct etcd_header *header);
/* The members of a message, from its struct. A NULL type writes nothing. */
void json_write(struct text *text, const struct etcd_message *type, const void *object);
/* A whole response of a stream: {"result":{…}} */
void json_write_result(struct text *text, const struct etcd_header *header,
                       const struct etcd_message *type, const void *object);
void json_write_kv(struct text *text, const char *name, const struct kv_row *kv);
/* For kv_list.encode: the member with the keys of a range, after a comma and without its closing bracket. */
void json_write_listed(struct text *text, const struct kv_row *row, bool is_first);

/* A whole object. Older and newer clients look at different members. `stream`: of an answer that may have
 * begun. */
void json_write_error(struct text *text, int code, const char *message, bool stream);
/* The HTTP status for gRPC's code. */
int json_http_status(int code);

#endif
