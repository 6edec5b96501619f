/* Implements struct target for etcd, for an export. Puts and deletes are buffered, and sent as
 * conditional transactions.
 *
 * etcd does not record who wrote a key. A key in etcd counts as exported if this run has written
 * it, or if its value appears in the cluster's history.
 *
 * etcd has no TTLs for single keys. So a key with a TTL gets a lease that nobody renews, and whose
 * id encodes the expiry time.
 */
#include "client/cli/migrate/etcd_target.h"

#include "base/container.h"
#include "base/number.h"
#include "client/cli/migrate/origin.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* The limit for keys and values in one transaction. By default, etcd accepts requests of 1.5 MiB,
 * including its own overhead. */
#define BYTES_MAX ((size_t)1 << 20)
/* The size limit for the response to a lookup of several keys. Above it, the lookup is split. */
#define ANSWER_BYTES_MAX ((size_t)4 << 20)
/* The lease for keys with a TTL has an id made of TIMED_MARK and the expiry as Unix time in
 * seconds. */
#define TIMED_MARK    ((uint64_t)0x54746c << 40)
#define TIMED_SECONDS (((uint64_t)1 << 40) - 1)

/* ---- Sending requests to etcd, with retries ---- */

static bool says(const struct etcd_target *own, const char *text)
{
    return strstr(own->etcd->source.error, text) != NULL;
}

static bool was_too_large(const struct etcd_target *own)
{
    return says(own, "too large") || says(own, "larger than max") ||
           says(own, "too many operations");
}

/* Sends a request, retries while etcd is unavailable, and updates own->revision. If the response
 * exceeds a nonzero `bytes_max`, *ret_root stays NULL. */
static enum source_status ask(struct etcd_target *own, const char *path, const char *body,
                              size_t bytes_max, json_t **ret_root)
{
    enum source_status status;
    do {
        status = etcd_ask(own->etcd, path, body, bytes_max, ret_root);
        if (status == SOURCE_AGAIN && (was_too_large(own) || says(own, "space exceeded"))) {
            status = SOURCE_REFUSED;
        } else if (status == SOURCE_AGAIN && says(own, "lease not found")) {
            own->target.leases.n = own->timed = 0;
            status = SOURCE_ANEW;
        }
    } while (source_again(&own->etcd->source, &own->target.retry, status));
    const uint64_t revision = row_number(json_object_get(*ret_root, "header"), "revision");
    own->revision = revision > own->revision ? revision : own->revision;
    return status;
}

enum source_status etcd_target_ask(struct etcd_target *own, const char *path, const char *body,
                                   json_t **ret_root)
{
    json_t *root = NULL;
    const enum source_status status = ask(own, path, body, 0, ret_root != NULL ? ret_root : &root);
    json_decref(root);
    return status;
}

int etcd_target_report(struct etcd_target *own, enum source_status status)
{
    if (status != SOURCE_OK) {
        source_fail(own->target.source, status, "%s", own->etcd->source.error);
    }
    return source_report(own->target.source, status);
}

/* Sends `request` as a transaction, and releases it. A NULL request fails as out of memory. */
static enum source_status txn_ask(struct etcd_target *own, json_t *request, size_t bytes_max,
                                  json_t **ret_root)
{
    char *body = row_json_take(request);
    if (body == NULL) {
        return source_fail(&own->etcd->source, SOURCE_REFUSED, "out of memory");
    }
    const enum source_status status = ask(own, "kv/txn", body, bytes_max, ret_root);
    free(body);
    return status;
}

static json_t *number_pack(uint64_t number)
{
    return json_sprintf("%" PRId64, (int64_t)number);
}

/* ---- Reading etcd's keys ---- */

static bool is_tick(const struct etcd_target *own, const struct tierkv_row *row)
{
    return row->key_len == strlen(own->tick) && memcmp(row->key, own->tick, row->key_len) == 0;
}

static void expiry_read(struct tierkv_row *row)
{
    if ((row->lease & ~TIMED_SECONDS) == TIMED_MARK) {
        row->expires_ms = (row->lease & TIMED_SECONDS) * 1000;
        row->lease = 0;
    }
}

static int keys_scan(struct target *target)
{
    struct etcd_target *own = container_of(target, struct etcd_target, target);
    enum source_status status;
    do {
        status = source_scan(&own->etcd->source);
    } while (source_again(&own->etcd->source, &own->target.retry, status));
    target->scanned = own->revision = own->etcd->source.revision;
    return etcd_target_report(own, status);
}

static int key_next(struct target *target, const struct tierkv_row **ret_row)
{
    struct etcd_target *own = container_of(target, struct etcd_target, target);
    const struct tierkv_row *row = NULL;
    enum source_status status;
    do {
        status = source_next(&own->etcd->source, &row);
    } while (source_again(&own->etcd->source, &own->target.retry, status) ||
             (status == SOURCE_OK && row != NULL && is_tick(own, row)));
    *ret_row = NULL;
    if (status == SOURCE_OK && row != NULL) {
        own->row = *row;
        expiry_read(&own->row);
        *ret_row = &own->row;
    }
    return etcd_target_report(own, status);
}

static enum source_status stored_read(struct etcd_target *own, const json_t *root,
                                      struct tierkv_row *stored, size_t n)
{
    const json_t *responses = json_object_get(root, "responses");
    if (json_array_size(responses) != n) {
        return source_fail(&own->etcd->source, SOURCE_REFUSED, "etcd's answer lacks the keys");
    }
    enum source_status status = SOURCE_OK;
    for (size_t i = 0; i < n && status == SOURCE_OK; i++) {
        const json_t *range = json_object_get(json_array_get(responses, i), "response_range");
        const json_t *key = json_array_get(json_object_get(range, "kvs"), 0);
        if (key != NULL) {
            status = etcd_row_read(own->etcd, key, &stored[i]);
        }
        expiry_read(&stored[i]);
    }
    return status;
}

static int keys_look_up(struct target *target, const struct tierkv_row *changes,
                        struct tierkv_row *stored, size_t *n)
{
    struct etcd_target *own = container_of(target, struct etcd_target, target);
    for (*n = number_min(*n, ETCD_OPERATIONS_MAX);; *n /= 2) {
        json_t *ranges = json_array(), *root = NULL;
        for (size_t i = 0; i < *n; i++) {
            json_array_append_new(ranges,
                                  json_pack("{s{so}}", "request_range", "key",
                                            row_base64_pack(changes[i].key, changes[i].key_len)));
        }
        enum source_status status = txn_ask(own, json_pack("{so}", "success", ranges),
                                            *n > 1 ? ANSWER_BYTES_MAX : 0, &root);
        if (*n > 1 && root == NULL &&
            (status == SOURCE_OK || (status == SOURCE_REFUSED && was_too_large(own)))) {
            continue;
        }
        if (status == SOURCE_OK) {
            status = stored_read(own, root, stored, *n);
        }
        json_decref(root);
        return etcd_target_report(own, status);
    }
}

static int find_origin(struct target *target, const struct tierkv_row *row,
                       enum target_origin *ret_origin)
{
    bool is_own =
        target->cli->delete || row->expires_ms != 0 || target_has_written(target, row->revision);
    int code = CLI_OK;
    if (!is_own) {
        code = origin_in_history(target, row, 0, &is_own);
    }
    *ret_origin = is_own ? TARGET_ORIGIN_OWN : TARGET_ORIGIN_UNKNOWN;
    return code;
}

static int find_presence(struct target *target, const struct tierkv_row *row, uint64_t revision,
                         enum target_presence *ret_presence)
{
    struct etcd_target *own = container_of(target, struct etcd_target, target);
    json_t *root = NULL;
    const enum source_status status =
        txn_ask(own,
                json_pack("{s[{s{sososb}}]}", "success", "request_range", "key",
                          row_base64_pack(row->key, row->key_len), "revision",
                          number_pack(revision), "count_only", true),
                0, &root);
    const json_t *range =
        json_object_get(json_array_get(json_object_get(root, "responses"), 0), "response_range");
    *ret_presence = TARGET_PRESENCE_UNKNOWN;
    if (status == SOURCE_OK) {
        *ret_presence = row_number(range, "count") > 0 ? TARGET_PRESENCE_YES : TARGET_PRESENCE_NO;
    }
    json_decref(root);
    /* SOURCE_ANEW means that the revision was compacted, which is not an error here. */
    if (status == SOURCE_ANEW) {
        return CLI_OK;
    }
    return etcd_target_report(own, status);
}

/* ---- Writing puts and deletes to etcd ---- */

/* Builds a transaction that applies the changes if each key still has its expected revision. In a
 * dry run the conditions are always false, so etcd validates the request but writes nothing.
 * Returns NULL if out of memory. */
static json_t *request_make(const struct etcd_change *changes, size_t n, bool is_dry)
{
    json_t *conditions = json_array(), *operations = json_array();
    for (size_t i = 0; i < n; i++) {
        const struct tierkv_row *row = &changes[i].row;
        json_t *key = row_base64_pack(row->key, row->key_len);
        json_array_append_new(conditions,
                              json_pack("{sOssssso}", "key", key, "target", "MOD", "result",
                                        is_dry ? "LESS" : "EQUAL", "mod_revision",
                                        number_pack(is_dry ? 0 : changes[i].present)));
        json_t *operation;
        if (row->deleted) {
            operation = json_pack("{s{sO}}", "request_delete_range", "key", key);
        } else {
            operation = json_pack("{s{sOsoso}}", "request_put", "key", key, "value",
                                  row_base64_pack(row->value, row->value_len), "lease",
                                  number_pack(row->lease));
        }
        json_array_append_new(operations, operation);
        json_decref(key);
    }
    json_t *request = NULL;
    if (json_array_size(conditions) == n && json_array_size(operations) == n) {
        request = json_pack("{sOsO}", "compare", conditions, "success", operations);
    }
    json_decref(conditions);
    json_decref(operations);
    return request;
}

/* Writes the changes as one transaction, which is halved as long as etcd rejects its size. Returns
 * an exit code, or TARGET_ANEW if the export must compare all keys of the cluster and etcd again.
 */
static int changes_write(struct etcd_target *own, const struct etcd_change *changes, size_t n)
{
    struct target *target = &own->target;
    const bool is_dry = target->cli->dry_run;
    json_t *root = NULL;
    const enum source_status status = txn_ask(own, request_make(changes, n, is_dry), 0, &root);
    const bool has_succeeded = json_is_true(json_object_get(root, "succeeded"));
    const uint64_t revision = row_number(json_object_get(root, "header"), "revision");
    json_decref(root);
    if (status == SOURCE_REFUSED && was_too_large(own) && n > 1) {
        const int code = changes_write(own, changes, n / 2);
        if (code != CLI_OK) {
            return code;
        }
        return changes_write(own, changes + n / 2, n - n / 2);
    }
    if (status == SOURCE_REFUSED && was_too_large(own)) {
        char why[128];
        snprintf(why, sizeof(why), "has a value of %zu bytes, above etcd's --max-request-bytes",
                 changes->row.value_len);
        return target_refuse(target, changes->row.key, changes->row.key_len, why);
    }
    if (status != SOURCE_OK) {
        return etcd_target_report(own, status);
    }
    if (!has_succeeded && !is_dry) {
        /* A condition failed. Either another client has written a key, or an earlier attempt
         * succeeded and its response was lost. */
        source_fail(target->source, SOURCE_ANEW, "Other clients write these keys in etcd");
        return TARGET_ANEW;
    }
    if (has_succeeded) {
        target_written_note(target, revision);
    }
    for (size_t i = 0; i < n; i++) {
        target->n_set += !changes[i].row.deleted;
        target->n_deleted += changes[i].row.deleted != 0;
    }
    return CLI_OK;
}

static void changes_drop(struct etcd_target *own)
{
    for (size_t i = 0; i < own->n; i++) {
        free(own->changes[i].row.key);
    }
    own->n = own->bytes = 0;
}

static int changes_flush(struct target *target)
{
    struct etcd_target *own = container_of(target, struct etcd_target, target);
    int code = CLI_OK;
    if (own->n > 0) {
        code = changes_write(own, own->changes, own->n);
    }
    changes_drop(own);
    return code;
}

static int change_add(struct etcd_target *own, struct tierkv_row row, uint64_t present)
{
    /* The key is sent twice: in the condition and in the operation. */
    const size_t bytes = 2 * row.key_len + row.value_len;
    if (is_tick(own, &row)) {
        return CLI_OK;
    }
    if (own->n == ETCD_OPERATIONS_MAX || own->bytes + bytes > BYTES_MAX) {
        const int code = changes_flush(&own->target);
        if (code != CLI_OK) {
            return code;
        }
    }
    char *copy = cli_joined(row.key, row.key_len, row.value, row.value_len);
    if (copy == NULL) {
        return cli_no_memory();
    }
    row.key = copy;
    row.value = copy + row.key_len;
    own->changes[own->n++] = (struct etcd_change){row, present};
    own->bytes += bytes;
    return CLI_OK;
}

static int grant_ttl_lease(struct etcd_target *own, uint64_t lease, uint64_t left_ms)
{
    char body[80];
    if (lease == own->timed || own->target.cli->dry_run) {
        return CLI_OK;
    }
    snprintf(body, sizeof(body), "{\"ID\":\"%" PRIu64 "\",\"TTL\":\"%" PRIu64 "\"}", lease,
             (left_ms + 999) / 1000);
    const enum source_status status = etcd_target_ask(own, "lease/grant", body, NULL);
    if (status != SOURCE_OK && !says(own, "already exists")) {
        return etcd_target_report(own, status);
    }
    own->timed = lease;
    return CLI_OK;
}

static int key_delete(struct target *target, const struct tierkv_row *row, uint64_t present)
{
    return change_add(container_of(target, struct etcd_target, target),
                      (struct tierkv_row){.key = row->key, .key_len = row->key_len, .deleted = 1},
                      present);
}

static int key_put(struct target *target, const struct tierkv_row *row, uint64_t present)
{
    struct etcd_target *own = container_of(target, struct etcd_target, target);
    struct tierkv_row put = *row;
    if (row->expires_ms != 0) {
        put.lease = TIMED_MARK | (row->expires_ms / 1000 & TIMED_SECONDS);
        const int code = grant_ttl_lease(own, put.lease, transient_left_ms(row) + 1);
        if (code != CLI_OK) {
            return code;
        }
    }
    return change_add(own, put, present);
}

/* ---- Creating and freeing the struct target ---- */

static void own_close(struct target *target)
{
    struct etcd_target *own = container_of(target, struct etcd_target, target);
    changes_drop(own);
    free(own->tick);
    free(own);
}

static const struct target_type type = {.name = "etcd",
                                        .copies_expiry = true,
                                        .begin = etcd_advance_begin,
                                        .idle = etcd_advance_idle,
                                        .end = etcd_advance_end,
                                        .scan = keys_scan,
                                        .next = key_next,
                                        .look_up = keys_look_up,
                                        .origin_find = find_origin,
                                        .presence_find = find_presence,
                                        .put = key_put,
                                        .delete = key_delete,
                                        .flush = changes_flush,
                                        .close = own_close};

int target_etcd_open(struct source *etcd, struct target **ret_target)
{
    struct etcd_target *own = calloc(1, sizeof(*own));
    if (own == NULL || asprintf(&own->tick, "%s" ETCD_TICK_KEY, etcd->prefix) < 0) {
        free(own);
        return cli_no_memory();
    }
    own->target.type = &type;
    own->etcd = container_of(etcd, struct etcd, source);
    *ret_target = &own->target;
    return CLI_OK;
}
