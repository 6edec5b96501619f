/* /lease: leases that clients keep alive. docs/reference/api.md describes them. */
#ifndef TIERKV_API_NATIVE_LEASE_H
#define TIERKV_API_NATIVE_LEASE_H

#include "base/json/body_object.h"
#include "base/text.h"
#include "front/http/write.h"

void lease_grant_endpoint(const struct write_request *write);
void lease_renew_endpoint(const struct write_request *write);
void lease_revoke_endpoint(const struct write_request *write);
/* `path` is what follows "/lease/". */
void lease_look_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);

/* ---- For other endpoints ---- */

#define LEASE_TTL_MS_MIN 1000
#define LEASE_TTL_MS_MAX (366 * UINT64_C(86400000))
#define LEASE_ID_BYTES   24 /* Its text, with the NUL */

/* Ids are numbers in decimal. Those from 2^63 on are etcd's negative ones. 0: it is none. */
uint64_t lease_id_read(const char *text, size_t n);
void lease_id_print(uint64_t id, char ret_text[LEASE_ID_BYTES]);
/* Adds a member in seconds, with the decimals that it needs. */
void lease_seconds_write(struct text *text, const char *name, uint64_t ms);

/* Reads the body: nothing, or a JSON object with members of these names alone. false: the request was refused. Call
 * body_object_free() on it. */
bool lease_body_read(h2o_req_t *req, struct loop *loop, const char *const *names, size_t n,
                     struct body_object *ret_body);
/* Reads a duration, such as "30s" or 30 (seconds), or the id of a lease. If there is no such member, the
 * number stays. false: the request was refused. */
bool lease_duration_read(h2o_req_t *req, struct loop *loop, const struct body_object *body,
                         const char *name, uint64_t min_ms, uint64_t max_ms, uint64_t *ret_ms);
bool lease_id_member_read(h2o_req_t *req, struct loop *loop, const struct body_object *body,
                          uint64_t *ret_id);

#endif
