/* Writes answers in the protocol buffers of etcd. Each function appends fields to a message, in which the
 * header comes first. No I/O. */
#ifndef TIERKV_API_ETCD_PROTO_WRITE_H
#define TIERKV_API_ETCD_PROTO_WRITE_H

#include "api/etcd/proto.h"

void proto_write_header(struct text *text, const struct etcd_header *header);
/* One key and value as that field. */
void proto_write_kv(struct text *text, unsigned field, const struct kv_row *kv);
/* For kv_list.encode. */
void proto_write_listed(struct text *text, const struct kv_row *row, bool is_first);
/* What follows the keys of a range. */
void proto_write_range_end(struct text *text, const struct kv_result *answer);
void proto_write_op(struct text *text, const struct kv_result *answer);
void proto_write_txn(struct text *text, bool succeeded, const struct kv_result *answers, size_t n);
void proto_write_lease(struct text *text, const struct etcd_lease_answer *lease);
void proto_write_leases(struct text *text, const struct kv_lease *leases, size_t n);
void proto_write_auth(struct text *text, const struct etcd_auth *auth);

#endif
