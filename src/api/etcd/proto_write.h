/* Writes answers in the protocol buffers of etcd. Each function appends fields to a message, in which the
 * header comes first. No I/O. */
#ifndef TIERKV_API_ETCD_PROTO_WRITE_H
#define TIERKV_API_ETCD_PROTO_WRITE_H

#include "api/etcd/proto.h"

void proto_write_header(struct text *text, const struct etcd_header *header);
/* One key and value as that field. */
void proto_write_kv(struct text *text, unsigned field, const struct etcd_kv *kv);
/* The keys of a range from *next on, up to about so many bytes; moves *next. Call it until it returns
 * true. */
bool proto_write_kvs(struct text *text, const struct etcd_kvs *kvs, size_t *next, size_t bytes_max);
/* What follows the keys of a range. */
void proto_write_range_end(struct text *text, const struct etcd_op_answer *answer);
void proto_write_op(struct text *text, const struct etcd_op_answer *answer);
void proto_write_txn(struct text *text, bool succeeded, const struct etcd_op_answer *answers,
                     size_t n);
void proto_write_lease(struct text *text, const struct etcd_lease_answer *lease);
void proto_write_leases(struct text *text, const struct etcd_lease_answer *lease);
void proto_write_auth(struct text *text, const struct etcd_auth *auth);

/* About how many bytes proto_write_kvs() writes in all. Not less */
size_t proto_kvs_bytes(const struct etcd_kvs *kvs);

#endif
