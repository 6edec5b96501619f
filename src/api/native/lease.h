/* The endpoints of /lease, which grant, renew, show and revoke leases, and helpers for lease ids
 * and durations. A lease ends unless its client keeps renewing it. docs/reference/transactions.md
 * describes the endpoints. */
#ifndef TIERKV_API_NATIVE_LEASE_H
#define TIERKV_API_NATIVE_LEASE_H

#include "base/text.h"
#include "document/json/body_fields.h"
#include "front/http/write.h"

void lease_grant_endpoint(const struct write_request *write);
void lease_renew_endpoint(const struct write_request *write);
void lease_revoke_endpoint(const struct write_request *write);
/* Serves GET /lease/ID. `path` is the part after "/lease/". */
void lease_look_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);

/* ---- Limits and helpers for lease ids and durations, shared with other endpoints ---- */

#define LEASE_TTL_MS_MIN 1000
#define LEASE_TTL_MS_MAX (366 * UINT64_C(86400000))

/* Writes a lease's id as a JSON string, because JavaScript would round a number of 64 bits. */
void lease_id_write(struct text *text, const char *name, uint64_t id);
/* Writes a duration as a JSON field in seconds, without trailing zeros after the decimal point. */
void lease_seconds_write(struct text *text, const char *name, uint64_t ms);

/* The fields "lease" and "ttl" of a body, for the tables of /lease and /lock. */
#define LEASE_ID_FIELD(STRUCT, MEMBER)                                                             \
    BODY_FIELD("lease", BODY_AS_DIGITS, STRUCT, MEMBER), .min = 1, .max = INT64_MAX,               \
                                                         .allowed = "a number from 1 to 2^63-1",   \
                                                         .code = "invalid_lease"
#define LEASE_TTL_FIELD(STRUCT)                                                                    \
    BODY_FIELD("ttl", BODY_AS_DURATION, STRUCT, ttl_ms),                                           \
        .min = LEASE_TTL_MS_MIN, .max = LEASE_TTL_MS_MAX,                                          \
        .allowed = "a duration such as \"30s\", from 1 second to 366 days"
#define LEASE_BODY_EXAMPLE "{\"ttl\":\"30s\"}"

#endif
