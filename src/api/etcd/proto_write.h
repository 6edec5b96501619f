/* Writes answers in the protocol buffers of etcd. Each function appends fields to a message, in which the
 * header comes first. No I/O. */
#ifndef TIERKV_API_ETCD_PROTO_WRITE_H
#define TIERKV_API_ETCD_PROTO_WRITE_H

#include "api/etcd/proto.h"
#include "api/etcd/schema.h"

void proto_write_header(struct text *text, const struct etcd_header *header);
/* One key and value as that field. */
void proto_write_kv(struct text *text, unsigned field, const struct kv_row *kv);
/* For kv_list.encode. */
void proto_write_listed(struct text *text, const struct kv_row *row, bool is_first);
/* The fields of a message, from its struct. A NULL type writes nothing. */
void proto_write(struct text *text, const struct etcd_message *type, const void *object);

#endif
