/* Encodes etcd's responses as protobuf. Each function appends fields to the message in `text`.
 * Callers write the response header first. No I/O.
 *
 * A row (struct kv_row) is a key with its value and metadata.
 */
#ifndef TIERKV_API_ETCD_PROTO_WRITE_H
#define TIERKV_API_ETCD_PROTO_WRITE_H

#include "api/etcd/proto.h"
#include "api/etcd/schema.h"

void proto_write_header(struct text *text, const struct etcd_header *header);
/* Appends the row as a KeyValue message with the field number `field`. */
void proto_write_kv(struct text *text, unsigned field, const struct kv_row *kv);
/* Appends one row of a Range response. This is a callback for kv_list.encode. */
void proto_write_listed(struct text *text, const struct kv_row *row, bool is_first);
/* Appends the fields of `object`, the struct that `type` describes. Does nothing if `type` is NULL.
 */
void proto_write(struct text *text, const struct etcd_message *type, const void *object);

#endif
