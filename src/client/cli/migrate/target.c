/* The code that both targets of an import or export (the cluster and etcd) share. It reports
 * skipped keys, tracks the revisions that this run has written, and copies a key's lease before the
 * key. */
#include "client/cli/migrate/target.h"

#include "base/progress.h"

#include <stdlib.h>
#include <string.h>

#define SPANS_MAX (1u << 20)
/* At most this many skipped keys are printed, each only once. */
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

/* ---- Reporting and remembering keys that are not copied ---- */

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
        fprintf(stderr, "tierkv: %sthe key %s %s%s\n", may_skip ? "skipped: " : "",
                cli_line(key, n, 200).text, why, may_skip ? "" : ". --skip leaves such keys out");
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
    return key_skip(target, key, n, why, cli_copy_options.skip);
}

int target_leave(struct target *target, const struct tierkv_row *row, const char *why)
{
    return key_skip(target, row->key, row->key_len, why, true);
}

/* ---- Revisions that this run has written ---- */

void target_written_note(struct target *target, uint64_t revision)
{
    if (target->written == NULL) {
        target->written = calloc(SPANS_MAX, sizeof(*target->written));
    }
    if (target->written == NULL) {
        return;
    }
    size_t n = target->n_written;
    if (n > 0 && revision <= target->written[n - 1].last) {
        /* The target's revision is not above the last recorded one, as after a restore from a
         * backup. The recorded revisions are then invalid, so forget them. */
        n = 0;
    }
    if (n > 0 && revision == target->written[n - 1].last + 1) {
        target->written[n - 1].last = revision;
    } else if (n < SPANS_MAX) {
        target->written[n++] = (struct target_span){revision, revision};
    }
    target->n_written = n;
}

static int span_compare(const void *key, const void *member)
{
    const uint64_t revision = *(const uint64_t *)key;
    const struct target_span *span = member;
    return revision < span->first ? -1 : revision > span->last;
}

bool target_has_written(const struct target *target, uint64_t revision)
{
    return target->n_written > 0 && bsearch(&revision, target->written, target->n_written,
                                            sizeof(*target->written), span_compare) != NULL;
}

bool target_has_written_all(const struct target *target, uint64_t since)
{
    const struct target_span *last =
        target->n_written > 0 ? &target->written[target->n_written - 1] : NULL;
    return since == target->scanned ||
           (last != NULL && last->first <= since + 1 && last->last == target->scanned);
}

/* ---- Copying and renewing the source's leases ---- */

int target_leases_take(struct target *target, uint64_t *ids, size_t n)
{
    enum source_status status;
    do {
        status = leases_take(&target->leases, ids, n);
    } while (source_again(target->source, &target->lease_retry, status));
    return source_report(target->source, status);
}

int target_leases_tend(struct target *target, bool is_last)
{
    enum source_status status = SOURCE_OK;
    do {
        if (!target->source->is_gone) {
            status = leases_tend(&target->leases, is_last);
        }
    } while (is_last && source_again(target->source, &target->lease_retry, status));
    if (status == SOURCE_AGAIN && !is_last) {
        return CLI_OK;
    }
    return source_report(target->source, status);
}

/* ---- Passing puts and deletes to the target store ---- */

static void dry_tell(const struct target *target, const char *verb, const struct tierkv_row *row)
{
    if (target->cli->dry_run && !target->cli->json) {
        progress_clear();
        printf("would %s %s\n", verb, cli_line(row->key, row->key_len, SIZE_MAX).text);
    }
}

int target_put(struct target *target, const struct tierkv_row *row, uint64_t present)
{
    if (row->key_len > TIERKV_LONG_KEY_BYTES_MAX) {
        char text[64];
        snprintf(text, sizeof(text), "has %zu bytes, and at most %d are possible", row->key_len,
                 TIERKV_LONG_KEY_BYTES_MAX);
        return target_refuse(target, row->key, row->key_len, text);
    }
    if (row->lease != 0) {
        uint64_t lease = row->lease;
        const int code = target_leases_take(target, &lease, 1);
        if (code != CLI_OK || leases_find(&target->leases, row->lease) == LEASE_OVER) {
            /* Skip the put after an error, or if the key's lease has ended. In the second case the
             * source store has deleted the key, and will report that deletion later. */
            return code;
        }
    }
    dry_tell(target, "set", row);
    return target->type->put(target, row, present);
}

int target_delete(struct target *target, const struct tierkv_row *row, uint64_t present)
{
    dry_tell(target, "delete", row);
    return target->type->delete (target, row, present);
}
