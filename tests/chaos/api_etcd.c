/* The operations of store.h by etcd's API, as JSON and as gRPC. */
#include "chaos/etcd_message.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static const struct etcd_method range = {"/v3/kv/range", "/etcdserverpb.KV/Range"},
                                put = {"/v3/kv/put", "/etcdserverpb.KV/Put"},
                                delete_range = {"/v3/kv/deleterange",
                                                "/etcdserverpb.KV/DeleteRange"},
                                txn = {"/v3/kv/txn", "/etcdserverpb.KV/Txn"};
static const struct etcd_method grant = {"/v3/lease/grant", "/etcdserverpb.Lease/LeaseGrant"},
                                keep_alive = {"/v3/lease/keepalive",
                                              "/etcdserverpb.Lease/LeaseKeepAlive"},
                                revoke = {"/v3/lease/revoke", "/etcdserverpb.Lease/LeaseRevoke"};
static const struct etcd_method lock_method = {"/v3/lock/lock", "/v3lockpb.Lock/Lock"},
                                unlock_method = {"/v3/lock/unlock", "/v3lockpb.Lock/Unlock"};

/* ---- Keys ---- */

static bool read_keys(struct client *client, const struct query *query, struct reading *reading)
{
    struct etcd_message response, key_value;

    if (!etcd_call(client, &range, &response,
                   "{%s, 'revision#4': %" PRIu64 ", 'serializable#7': %s}",
                   etcd_range(query->key, query->is_prefix).text, query->revision,
                   query->is_stale ? "true" : "false")) {
        return false;
    }
    reading->revision = query->revision > 0 ? query->revision : etcd_revision(response);
    for (size_t i = 0; etcd_exists(key_value = etcd_child(response, "kvs#2", i)); i++) {
        const struct etcd_pair pair = etcd_pair(key_value);
        reading_add(reading, pair.key, pair.revision, pair.value, pair.value_len);
        free(pair.value);
    }
    return true;
}

static void compare_print(FILE *out, const struct change *change)
{
    if (change->condition == CONDITION_VALUE) {
        fprintf(out, "{'target#2': 3, 'key#3': <%s>, 'value#7': <%s>}", change->key,
                change->expected);
    } else if (change->condition == CONDITION_LOCK) {
        fprintf(out, "{'target#2': 1, 'key#3': <%s>, 'create_revision#5': %" PRIu64 "}",
                change->lock->key, change->lock->token);
    } else {
        fprintf(out, "{'target#2': 2, 'key#3': <%s>, 'mod_revision#6': %" PRIu64 "}", change->key,
                change->revision);
    }
}

static bool transact(struct client *client, const struct change *changes, size_t n,
                     struct etcd_message *ret_response)
{
    char body[ETCD_BODY_BYTES] = "";
    FILE *out = fmemopen(body, sizeof(body), "w");

    for (size_t i = 0; i < n; i++) {
        fputs(i == 0 ? "'compare#1': [" : ",", out);
        compare_print(out, &changes[i]);
    }
    for (size_t i = 0; i < n; i++) {
        fprintf(out, "%s{'request_put#2': {'key#1': <%s>, 'value#2': <%s>}}",
                i == 0 ? "], 'success#2': [" : ",", changes[i].key, changes[i].value);
    }
    fclose(out);
    return etcd_call(client, &txn, ret_response, "{%s]}", body);
}

static enum outcome write_keys(struct client *client, const struct change *changes, size_t n,
                               uint64_t *ret_revision)
{
    const bool compares = changes->condition != CONDITION_NONE;
    struct etcd_message response;

    if (compares) {
        transact(client, changes, n, &response);
    } else if (changes->value == NULL) {
        etcd_call(client, &delete_range, &response, "{'key#1': <%s>}", changes->key);
    } else {
        etcd_call(client, &put, &response, "{'key#1': <%s>, 'value#2': <%s>, 'lease#3': %s}",
                  changes->key, changes->value, changes->lease != NULL ? changes->lease->id : "0");
    }
    if (!etcd_exists(response)) {
        return store_failure(client);
    }
    *ret_revision = etcd_revision(response);
    return !compares || etcd_number(response, "succeeded#2") != 0 ? OUTCOME_DONE : OUTCOME_REFUSED;
}

/* ---- Leases and locks ---- */

static bool lease_grant(struct client *client, struct lease *lease)
{
    struct etcd_message response;

    if (!etcd_call(client, &grant, &response, "{'TTL#1': %u}", lease->ttl_s)) {
        return false;
    }
    snprintf(lease->id, sizeof(lease->id), "%" PRIu64, etcd_number(response, "ID#2"));
    return true;
}

static enum outcome lease_renew(struct client *client, const struct lease *lease)
{
    struct etcd_message response;

    if (!etcd_call(client, &keep_alive, &response, "{'ID#1': %s}", lease->id)) {
        return OUTCOME_UNKNOWN;
    }
    return (int64_t)etcd_number(response, "TTL#3") > 0 ? OUTCOME_DONE : OUTCOME_REFUSED;
}

static bool lease_revoke(struct client *client, const struct lease *lease)
{
    struct etcd_message response;

    return etcd_call(client, &revoke, &response, "{'ID#1': %s}", lease->id);
}

/* The token is the revision that made the holder's key. */
static bool lock_take(struct client *client, struct lock *lock)
{
    struct etcd_message response;

    if (!etcd_call(client, &lock_method, &response, "{'name#1': <%s>, 'lease#2': %s}",
                   client->api->lock_key, lock->lease->id)) {
        return false;
    }
    etcd_key(response, "key#2", lock->key);
    etcd_call(client, &range, &response, "{'key#1': <%s>}", lock->key);
    lock->token = etcd_number(etcd_child(response, "kvs#2", 0), "create_revision#2");
    return lock->token > 0;
}

static void lock_release(struct client *client, const struct lock *lock)
{
    struct etcd_message response;

    etcd_call(client, &unlock_method, &response, "{'key#1': <%s>}", lock->key);
}

#define API_ETCD(api_name)                                                                         \
    {                                                                                              \
        .name = (api_name), .family = FAMILY_NATIVE_AND_ETCD, .lock_key = KEYS "lock/etcd",        \
        .read = read_keys, .write = write_keys, .lease_grant = lease_grant,                        \
        .lease_renew = lease_renew, .lease_revoke = lease_revoke, .lock = lock_take,               \
        .unlock = lock_release, .watch = etcd_watch_keys                                           \
    }

const struct api api_etcd_json = API_ETCD("etcd JSON"), api_etcd_grpc = API_ETCD("etcd gRPC");
