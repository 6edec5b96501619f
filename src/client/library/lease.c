/* The libtierkv functions that grant, renew, end and inspect leases. */
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static int lease_call(struct tierkv_client *client, const char *method, uint64_t lease)
{
    char target[40];
    snprintf(target, sizeof(target), "/lease/%" PRIu64, lease);
    /* A renewal is not marked as a write, since a duplicate that arrives late does no harm. So if a
     * node hangs, the client can retry the renewal on another node before the lease expires. */
    bool ends = strcmp(method, "DELETE") == 0;
    return call_write(client, &(struct call){.method = method, .target = target, .write = ends},
                      NULL);
}

int tierkv_lease_grant(struct tierkv_client *client, uint64_t ttl_ms, uint64_t *ret_lease)
{
    char body[64];
    json_t *root = NULL;
    int n = snprintf(body, sizeof(body), "{\"ttl\":\"%" PRIu64 "ms\"}", ttl_ms);
    int status = call_write(client,
                            &(struct call){.method = "POST",
                                           .target = "/lease",
                                           .body = body,
                                           .body_len = (size_t)n,
                                           .content_type = "application/json",
                                           .write = true,
                                           .once = true},
                            &root);
    uint64_t lease = row_number(root, "lease");
    json_decref(root);
    if (status == 0 && lease == 0) {
        return call_fail(client, TIERKV_PROTOCOL, "the answer names no lease");
    }
    if (status == 0) {
        *ret_lease = lease;
    }
    return status;
}

int tierkv_lease_renew(struct tierkv_client *client, uint64_t lease)
{
    return lease_call(client, "POST", lease);
}

int tierkv_lease_end(struct tierkv_client *client, uint64_t lease)
{
    return lease_call(client, "DELETE", lease);
}

int tierkv_lease_get(struct tierkv_client *client, uint64_t lease, char **ret_json)
{
    char target[40];
    snprintf(target, sizeof(target), "/lease/%" PRIu64, lease);
    return call_text(client, &(struct call){.method = "GET", .target = target}, ret_json);
}
