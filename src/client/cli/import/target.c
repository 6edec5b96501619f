/* See target.h. */
#include "client/cli/import/target.h"

#include "client/cli/rows.h"

#include "client/library/call.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define SPANS_MAX (1u << 20)
/* Skipped keys are named once, up to this number. */
#define NAMED_MAX 4096

void target_close(struct target *target)
{
    for (size_t i = 0; i < target->n; i++) {
        free((void *)(uintptr_t)target->operations[i].key);
    }
    target->n = 0;
    free(target->skipped);
    free(target->written);
    leases_close(&target->leases);
}

/* ---- Keys that the cluster does not take ---- */

static bool is_named(const struct target *target, uint64_t hash)
{
    for (size_t i = 0; i < target->n_skipped && i < NAMED_MAX; i++) {
        if (target->skipped[i] == hash) {
            return true;
        }
    }
    return false;
}

bool target_may_have_skipped(const struct target *target, const struct tierkv_row *row)
{
    return target->n_skipped > NAMED_MAX || is_named(target, source_hash(row->key, row->key_len));
}

static int key_skip(struct target *target, const void *key, size_t n, const char *why,
                    bool may_skip)
{
    const uint64_t hash = source_hash(key, n);
    if (is_named(target, hash)) {
        return CLI_OK;
    }
    if (target->n_skipped < NAMED_MAX) {
        fprintf(stderr, "tierkv: %sthe key ", may_skip ? "skipped: " : "");
        cli_write_line(stderr, key, n, 200);
        fprintf(stderr, " %s%s\n", why, may_skip ? "" : ". --skip leaves such keys out");
    }
    if (!may_skip) {
        return CLI_REFUSED;
    }
    if (target->skipped == NULL) {
        target->skipped = calloc(NAMED_MAX, sizeof(*target->skipped));
    }
    if (target->skipped == NULL) {
        return cli_no_memory();
    }
    if (target->n_skipped < NAMED_MAX) {
        target->skipped[target->n_skipped] = hash;
    }
    target->n_skipped++;
    return CLI_OK;
}

int target_refuse(struct target *target, const void *key, size_t n, const char *why)
{
    return key_skip(target, key, n, why, target->cli->skip);
}

int target_leave(struct target *target, const struct tierkv_row *row, const char *why)
{
    return key_skip(target, row->key, row->key_len, why, true);
}

/* ---- Revisions of this run ---- */

static void written_note(struct target *target, uint64_t revision)
{
    if (target->written == NULL) {
        target->written = calloc(SPANS_MAX, sizeof(*target->written));
    }
    if (target->written == NULL) {
        return;
    }
    size_t n = target->n_written;
    if (n > 0 && revision <= target->written[n - 1].last) { /* The cluster was restored */
        n = 0;
    }
    if (n > 0 && revision == target->written[n - 1].last + 1) {
        target->written[n - 1].last = revision;
    } else if (n < SPANS_MAX) {
        target->written[n++] = (struct span){revision, revision};
    }
    target->n_written = n;
}

static int span_compare(const void *key, const void *member)
{
    const uint64_t revision = *(const uint64_t *)key;
    const struct span *span = member;
    return revision < span->first ? -1 : revision > span->last;
}

bool target_has_written(const struct target *target, uint64_t revision)
{
    return target->n_written > 0 && bsearch(&revision, target->written, target->n_written,
                                            sizeof(*target->written), span_compare) != NULL;
}

/* ---- Writing ---- */

/* Repeats the transaction until the cluster has answered. A TIERKV_ code. */
static int operations_send(struct target *target, const struct tierkv_operation *operations,
                           size_t n, uint64_t *ret_revision)
{
    struct tierkv_client *client = target->cli->client;
    /* Only a transaction takes a lease whose id is negative in etcd. */
    bool alone =
        n == 1 && operations->change == TIERKV_CHANGE_PUT && operations->lease <= INT64_MAX;
    const struct tierkv_condition *conditions =
        &target->conditions[operations - target->operations];
    for (;;) {
        int status =
            alone ? changes_put_alone(client, operations, &conditions->number, 0, ret_revision)
                  : tierkv_txn(client, conditions, n, operations, n, ret_revision);
        if (!retry_helps(status)) {
            retry_reset(&target->retry);
            return status;
        }
        if (!retry_wait(&target->retry, tierkv_client_error_text(client))) {
            return status;
        }
        /* A first one that is still on its way does no harm later. */
        client->repeat = true;
    }
}

static int operations_write(struct target *target, const struct tierkv_operation *operations,
                            size_t n)
{
    uint64_t revision = 0;
    int status = operations_send(target, operations, n, &revision);
    const char *why = tierkv_client_error_text(target->cli->client);
    if (status == 0) {
        written_note(target, revision);
        for (size_t i = 0; i < n; i++) {
            bool is_put = operations[i].change == TIERKV_CHANGE_PUT;
            target->n_set += is_put;
            target->n_deleted += !is_put;
        }
        return CLI_OK;
    }
    if (status == TIERKV_CHANGED) {
        source_fail(target->source, SOURCE_ANEW, "Other clients write these keys in the cluster");
        return TARGET_ANEW;
    }
    if (status == TIERKV_NOT_FOUND) { /* A lease has ended */
        target->leases.n = 0;
        return TARGET_ANEW;
    }
    const long answer = tierkv_client_status(target->cli->client);
    if (answer != 413 && answer != 422) {
        return cli_report(target->cli, status);
    }
    if (n == 1) {
        char text[2048];
        snprintf(text, sizeof(text), "has a value of %zu bytes: %s", operations->value_len, why);
        return target_refuse(target, operations->key, operations->key_len, text);
    }
    int code = CLI_OK;
    for (size_t i = 0; i < n && code == CLI_OK; i++) { /* Which one is refused? */
        code = operations_write(target, &operations[i], 1);
    }
    return code;
}

int target_flush(struct target *target)
{
    int code = target->n > 0 ? operations_write(target, target->operations, target->n) : CLI_OK;
    for (size_t i = 0; i < target->n; i++) {
        free((void *)(uintptr_t)target->operations[i].key);
    }
    target->n = target->bytes = 0;
    return code;
}

/* ---- Collecting ---- */

static int operation_add(struct target *target, const struct tierkv_row *row,
                         const struct tierkv_operation *operation, uint64_t present)
{
    size_t bytes = row->key_len + operation->value_len;
    if (target->n == CHANGES_MAX || target->bytes + bytes > CHANGES_BYTES_MAX) {
        int code = target_flush(target);
        if (code != CLI_OK) {
            return code;
        }
    }
    char *copy = malloc(bytes + 1);
    if (copy == NULL) {
        return cli_no_memory();
    }
    memcpy(copy, row->key, row->key_len);
    if (operation->value_len > 0) {
        memcpy(copy + row->key_len, row->value, operation->value_len);
    }
    target->conditions[target->n] =
        (struct tierkv_condition){.key = copy, .key_len = row->key_len, .number = present};
    struct tierkv_operation *place = &target->operations[target->n++];
    *place = *operation;
    place->key = copy;
    place->key_len = row->key_len;
    place->value = copy + row->key_len;
    target->bytes += bytes;
    /* Such a value needs a request of its own. */
    return operation->value_len > CHANGES_BYTES_MAX ? target_flush(target) : CLI_OK;
}

int target_delete(struct target *target, const struct tierkv_row *row, uint64_t present)
{
    return operation_add(target, row, &(struct tierkv_operation){.change = TIERKV_CHANGE_DELETE},
                         present);
}

static int lease_take(struct target *target, uint64_t lease, enum lease_finding *ret_finding)
{
    enum source_status status;
    if (lease == 0) {
        *ret_finding = LEASE_KEPT;
        return CLI_OK;
    }
    do {
        status =
            leases_take(&target->leases, target->cli->client, target->source, lease, ret_finding);
    } while (status == SOURCE_AGAIN && retry_wait(&target->lease_retry, target->source->error));
    if (status != SOURCE_OK) {
        fprintf(stderr, "tierkv: %s\n", target->source->error);
        return status == SOURCE_AGAIN ? CLI_UNAVAILABLE : CLI_REFUSED;
    }
    retry_reset(&target->lease_retry);
    return CLI_OK;
}

int target_keep(struct target *target, const struct tierkv_row *row, uint64_t present)
{
    enum lease_finding finding;
    int code = lease_take(target, row->lease, &finding);
    return code == CLI_OK && finding == LEASE_NEW ? target_put(target, row, present) : code;
}

int target_put(struct target *target, const struct tierkv_row *row, uint64_t present)
{
    if (row->key_len > TIERKV_LONG_KEY_BYTES_MAX) {
        char text[64];
        snprintf(text, sizeof(text), "has %zu bytes, and at most %d are possible", row->key_len,
                 TIERKV_LONG_KEY_BYTES_MAX);
        return target_refuse(target, row->key, row->key_len, text);
    }
    enum lease_finding finding;
    int code = lease_take(target, row->lease, &finding);
    if (code != CLI_OK ||
        finding == LEASE_OVER) { /* So is the key: the source tells of that later */
        return code;
    }
    return operation_add(target, row,
                         &(struct tierkv_operation){
                             .value_len = row->value_len, .flags = row->flags, .lease = row->lease},
                         present);
}
