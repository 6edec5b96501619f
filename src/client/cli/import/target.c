/* See target.h. */
#include "client/cli/import/target.h"

#include <stdlib.h>
#include <string.h>

#define SPANS_MAX (1u << 20)
/* Skipped keys are named once, up to this number. */
#define NAMED_MAX 4096

void target_close(struct target *target)
{
    if (target != NULL) {
        free(target->skipped);
        free(target->written);
        leases_close(&target->leases);
        target->type->close(target);
    }
}

/* ---- Keys that the target does not take ---- */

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

void target_written_note(struct target *target, uint64_t revision)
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

/* ---- Keys with leases ---- */

static int lease_take(struct target *target, uint64_t lease, enum lease_finding *ret_finding)
{
    enum source_status status;
    if (lease == 0 || target->cli->dry_run) {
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
    return target->type->put(target, row, present);
}
