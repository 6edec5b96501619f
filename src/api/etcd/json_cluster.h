/* The cluster and its maintenance in the JSON of etcd's gateway. Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_JSON_CLUSTER_H
#define TIERKV_API_ETCD_JSON_CLUSTER_H

#include "api/etcd/run.h"

extern const struct run_type json_member_list, json_member_remove, json_member_promote,
    json_move_leader;

/* These answer the request at once. */
void json_status(h2o_req_t *req, struct loop *loop);
void json_alarm(h2o_req_t *req, struct loop *loop);
void json_hash(h2o_req_t *req, struct loop *loop);
void json_hash_kv(h2o_req_t *req, struct loop *loop);
/* For requests that have nothing to do here. */
void json_nothing(h2o_req_t *req, struct loop *loop);
/* For what etcd has and TierKV has not. */
void json_unimplemented(h2o_req_t *req, struct loop *loop);

#endif
