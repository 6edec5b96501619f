/* Encodes responses in the JSON of etcd's gateway. 64-bit numbers are strings, bytes are base64,
 * and fields that are 0, false or empty are omitted. Does no I/O. */
#ifndef TIERKV_API_ETCD_JSON_WRITE_H
#define TIERKV_API_ETCD_JSON_WRITE_H

#include "api/etcd/schema.h"
#include "document/json/writer.h"

/* Opens a response's object, and writes its field "header". `name` is the object's own field name,
 * or NULL if it has none. */
void json_write_header(struct text *text, const char *name, const struct etcd_header *header);
/* Writes the fields of `object`, the struct that `type` describes, without braces. Writes nothing
 * if `type` is NULL. */
void json_write(struct text *text, const struct etcd_message *type, const void *object);
/* Writes one complete message of a streaming response: {"result":{…}} */
void json_write_result(struct text *text, const struct etcd_header *header,
                       const struct etcd_message *type, const void *object);
void json_write_kv(struct text *text, const char *name, const struct kv_row *kv);
/* Appends one key with its value and metadata to the array "kvs" of a Range response. This is a
 * callback for kv_list.encode. For the first key it also opens the array, which the caller must
 * close. */
void json_write_listed(struct text *text, const struct kv_row *row, bool is_first);

/* Writes an error as a complete JSON object. Some fields are redundant, because older and newer
 * clients read different ones. `stream` selects the format for streaming responses, which may have
 * begun already. */
void json_write_error(struct text *text, int code, const char *message, bool stream);
/* Returns the HTTP status for a gRPC status code. */
int json_http_status(int code);

#endif
