/* The endpoints of /lease, which grant, renew, show and revoke leases, and helpers for lease ids
 * and durations. A lease ends unless its client keeps renewing it. docs/reference/transactions.md
 * describes the endpoints. */
#ifndef TIERKV_API_NATIVE_LEASE_H
#define TIERKV_API_NATIVE_LEASE_H

#include "base/text.h"
#include "document/json/body_object.h"
#include "front/http/write.h"

void lease_grant_endpoint(const struct write_request *write);
void lease_renew_endpoint(const struct write_request *write);
void lease_revoke_endpoint(const struct write_request *write);
/* Serves GET /lease/ID. `path` is the part after "/lease/". */
void lease_look_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);

/* ---- Limits and helpers for lease ids and durations, shared with other endpoints ---- */

#define LEASE_TTL_MS_MIN 1000
#define LEASE_TTL_MS_MAX (366 * UINT64_C(86400000))
#define LEASE_ID_BYTES   24 /* Buffer size for a lease id in decimal, with the NUL */

/* Parses a decimal lease id. Returns 0 if the text is not a valid id. Values from 2^63 on stand for
 * etcd's negative ids. */
uint64_t lease_id_read(const char *text, size_t n);
void lease_id_print(uint64_t id, char ret_text[LEASE_ID_BYTES]);
/* Writes a duration as a JSON field in seconds, without trailing zeros after the decimal point. */
void lease_seconds_write(struct text *text, const char *name, uint64_t ms);

/* Parses the body, which must be empty or a JSON object with no other fields than `names`. After
 * success, free `ret_body` with body_object_free(). On failure, sends an error response and returns
 * false. */
bool lease_body_read(h2o_req_t *req, struct loop *loop, const char *const *names, size_t n,
                     struct body_object *ret_body);
/* These two functions parse one field of the body: a duration such as "30s" or 30 (seconds), or the
 * lease id. If the field is absent, the output stays unchanged. If it is invalid, they send 400 and
 * return false. */
bool lease_duration_read(h2o_req_t *req, struct loop *loop, const struct body_object *body,
                         const char *name, uint64_t min_ms, uint64_t max_ms, uint64_t *ret_ms);
bool lease_id_member_read(h2o_req_t *req, struct loop *loop, const struct body_object *body,
                          uint64_t *ret_id);

#endif
