/* Decides whether an import or export writes, deletes or skips a key in the target store. This
 * covers a *comparison* (a scan of all keys of both stores), and the source's later changes under
 * --follow. These changes wait in a buffer, the *backlog*.
 *
 * `there` is a key's row (its value and attributes) in the source, and `here` is its row in the
 * target. A row is NULL if that store lacks the key. A *transient* key has a lease, a lock or a
 * TTL.
 */
#include "client/cli/migrate/copy.h"

#include "base/number.h"
#include "client/cli/migrate/origin.h"
#include "client/cli/rows.h"
#include "client/library/row.h"

#include <assert.h>
#include <string.h>

/* ---- Deciding about one key ---- */

static bool is_equal(const struct copy *copy, const struct tierkv_row *a,
                     const struct tierkv_row *b)
{
    return a->value_len == b->value_len && memcmp(a->value, b->value, a->value_len) == 0 &&
           a->flags == b->flags && a->lease == b->lease && a->expires_ms == b->expires_ms &&
           (!copy->target->keeps_revisions || a->revision == b->revision);
}

/* Finds out whether a transient key in the target was copied from the source, and so may be
 * replaced or deleted. If its author is unknown, it counts as copied if the source has its lease.
 */
static int transient_is_copied(struct copy *copy, const struct tierkv_row *here, bool *ret_is)
{
    struct target *target = copy->target;
    *ret_is = cli_copy_options.replace_transient ||
              (here->expires_ms != 0 && target->type->copies_expiry);
    if (*ret_is || here->holder != 0 || here->expires_ms != 0 || target->leases.pool == NULL) {
        return CLI_OK;
    }
    enum target_origin origin = TARGET_ORIGIN_UNKNOWN;
    const int code = target->type->origin_find(target, here, &origin);
    *ret_is = origin == TARGET_ORIGIN_OWN;
    if (code != CLI_OK || *ret_is || origin == TARGET_ORIGIN_OTHER) {
        return code;
    }
    enum source_status status;
    do {
        status = leases_ask(&target->leases, here->lease, ret_is);
    } while (copy_source_again(copy, status));
    return source_report(copy->source, status);
}

static void change_forecast(struct copy *copy, const struct tierkv_row *row,
                            enum tierkv_change change)
{
    const struct tierkv_operation operation = {
        .change = change,
        .key = row->key,
        .key_len = row->key_len,
        .value_len = change == TIERKV_CHANGE_PUT ? row->value_len : 0};
    if (copy->cli->dry_run && cli_copy_options.to_etcd == NULL) {
        server_check_quotas_add(copy->cli, &copy->forecast, &operation);
    }
}

/* Skips a key because of its state in the target. The printed reason has the target's name between
 * `before` and `after`. If `may_stay` is false, the run fails unless the user has passed --skip. */
static int transient_skip(struct target *target, const struct tierkv_row *here, const char *before,
                          const char *after, bool may_stay)
{
    char why[160];
    snprintf(why, sizeof(why), "%s in %s%s", before, target->type->name, after);
    if (may_stay) {
        return target_leave(target, here, why);
    }
    return target_refuse(target, here->key, here->key_len, why);
}

/* Decides whether a key that the source lacks may be deleted from the target. Returns CLI_REFUSED
 * if that would undo a client's write. */
static int check_delete(struct copy *copy, const struct tierkv_row *here, bool *ret_may)
{
    struct target *target = copy->target;
    bool is_own = true;
    int code = CLI_OK;
    if (transient_kind(here) != NULL) {
        code = transient_is_copied(copy, here, &is_own);
    } else if (here->revision > copy->cleared ||
               (copy->cleared != UINT64_MAX && target_may_have_skipped(target, here))) {
        enum target_origin origin = TARGET_ORIGIN_UNKNOWN;
        code = target->type->origin_find(target, here, &origin);
        is_own = origin == TARGET_ORIGIN_OWN;
    }
    *ret_may = is_own;
    if (code != CLI_OK || !is_own) {
        return code;
    }
    return baselines_judge(&copy->baselines, target, NULL, here, false);
}

/* Deletes a key that the source lacks from the target. If the key is not known to be a copy,
 * reports it as skipped instead. */
static int key_delete(struct copy *copy, const struct tierkv_row *here)
{
    struct target *target = copy->target;
    bool may = true;
    int code = check_delete(copy, here, &may);
    if (code != CLI_OK) {
        return code;
    }
    if (may) {
        change_forecast(copy, here, TIERKV_CHANGE_DELETE);
        return target_delete(target, here, here->revision);
    }
    if (transient_kind(here) != NULL) {
        return transient_skip(target, here, "has a lease, a lock or a TTL",
                              ", so it is not deleted", true);
    }
    target->n_extra++;
    return target_leave(target, here, ORIGIN_STAYS);
}

/* Decides whether the source's row may be written to the target. If not, reports the key as
 * skipped, or fails the run. */
static int check_put(struct copy *copy, const struct tierkv_row *there,
                     const struct tierkv_row *here, bool *ret_may)
{
    *ret_may = there->holder == 0;
    if (!*ret_may) {
        return target_leave(copy->target, there, "is the lock of a session, and ends with it");
    }
    if (here != NULL && transient_kind(here) != NULL &&
        (here->lease != there->lease || here->holder != 0 || here->expires_ms != 0)) {
        const int code = transient_is_copied(copy, here, ret_may);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (*ret_may) {
        change_forecast(copy, there, TIERKV_CHANGE_PUT);
        return CLI_OK;
    }
    if (row_equal(there, here, true)) {
        return transient_skip(copy->target, here,
                              "has the same value, and keeps its lease, lock or TTL", "", true);
    }
    return transient_skip(copy->target, here, "has a lease, a lock or a TTL", "", false);
}

int copy_mend_survey(struct copy *copy, const struct tierkv_row *there,
                     const struct tierkv_row *here)
{
    bool may;
    if (there == NULL) {
        if (!copy->deletes) {
            return CLI_OK;
        }
        return check_delete(copy, here, &may);
    }
    return baselines_judge(&copy->baselines, copy->target, there, here,
                           here != NULL && is_equal(copy, there, here));
}

/* Returns whether the last comparison, at the end of the run, must leave this key different in the
 * two stores, because a client has changed it in the target. This includes a copied key with a
 * lease that is now missing in the target: it may be a lock that a client has released. */
static bool is_spared(const struct copy *copy, const struct tierkv_row *there,
                      const struct tierkv_row *here)
{
    if (copy->spared == 0 || here == NULL) {
        return copy->spared != 0 && there->lease != 0 && there->revision <= copy->whole_revision;
    }
    return here->revision >= copy->spared && !target_has_written(copy->target, here->revision) &&
           (there == NULL || !is_equal(copy, there, here));
}

int copy_mend_key(struct copy *copy, const struct tierkv_row *there, const struct tierkv_row *here)
{
    struct target *target = copy->target;
    assert(there != NULL || here != NULL);
    if (is_spared(copy, there, here)) {
        target->n_extra += there == NULL && transient_kind(here) == NULL;
        return transient_skip(
            target, here != NULL ? here : there, "was changed by a client",
            there != NULL
                ? ", and stays so. For the source's value, repeat the copy with --overwrite"
                : ", and stays so",
            true);
    }
    if (there == NULL) {
        if (copy->deletes) {
            return key_delete(copy, here);
        }
        target->n_extra += transient_kind(here) == NULL;
        return CLI_OK;
    }
    const bool has_it = there->holder == 0 && here != NULL && is_equal(copy, there, here);
    if (!has_it) {
        bool may = true;
        const int code = check_put(copy, there, here, &may);
        if (code == CLI_OK && there->holder != 0 && here != NULL && copy->deletes) {
            /* The key was copied before it became a lock. That copy must not outlive the lock. */
            return key_delete(copy, here);
        }
        if (code != CLI_OK || !may) {
            return code;
        }
    }
    const int code = baselines_judge(&copy->baselines, target, there, here, has_it);
    if (code != CLI_OK) {
        return code;
    }
    if (there->lease != 0) {
        lock_contenders_note(&copy->contenders, there, here);
        return leased_add(&copy->leased, target, there, here, has_it);
    }
    if (has_it) {
        target->n_equal++;
        return CLI_OK;
    }
    return target_put(target, there, here != NULL ? here->revision : 0);
}

/* ---- Applying the source's changes under --follow ---- */

static int key_put(struct copy *copy, const struct tierkv_row *there, const struct tierkv_row *here)
{
    bool may = true;
    int code = check_put(copy, there, here, &may);
    if (code != CLI_OK || !may) {
        return code;
    }
    code = baselines_judge(&copy->baselines, copy->target, there, here, false);
    if (code != CLI_OK) {
        return code;
    }
    return target_put(copy->target, there, here != NULL ? here->revision : 0);
}

/* Passes the backlog's change number `i` to the target if it is allowed. Then frees the target's
 * row, whose value may be large. */
static int apply_change(struct copy *copy, size_t i)
{
    const struct tierkv_row *change = &copy->backlog.changes[i];
    struct tierkv_row *stored = &copy->backlog.stored[i];
    const struct tierkv_row *here = stored->revision != 0 ? stored : NULL;
    int code = CLI_OK;
    lock_contenders_note(&copy->contenders, change, here);
    if (!change->deleted) {
        code = key_put(copy, change, here);
    } else if (here != NULL) {
        code = key_delete(copy, here);
    }
    row_close(stored);
    *stored = (struct tierkv_row){0};
    return code;
}

/* Copies the leases that the backlog's changes need, reads the target's current rows, and passes
 * each allowed put or delete to the target. */
static int apply_backlog(struct copy *copy)
{
    struct backlog *backlog = &copy->backlog;
    struct target *target = copy->target;
    uint64_t ids[CHANGES_MAX];
    size_t n_ids = 0;
    for (size_t i = 0; i < backlog->n; i++) {
        ids[n_ids] = backlog->changes[i].lease;
        n_ids += ids[n_ids] != 0 && !backlog->changes[i].deleted;
    }
    if (n_ids > 0) {
        const int code = target_leases_take(target, ids, n_ids);
        if (code != CLI_OK) {
            return code;
        }
    }
    int code = CLI_OK;
    for (size_t first = 0, n = backlog->n; first < backlog->n && code == CLI_OK; first += n) {
        n = number_min(n, backlog->n - first);
        code = target->type->look_up(target, &backlog->changes[first], &backlog->stored[first], &n);
        for (size_t i = first; i < first + n && code == CLI_OK; i++) {
            code = apply_change(copy, i);
        }
    }
    return code;
}

int copy_mend_backlog(struct copy *copy)
{
    const int code = apply_backlog(copy);
    backlog_clear(&copy->backlog);
    if (code != CLI_OK) {
        return code;
    }
    return target_flush(copy->target);
}

/* Returns whether the backlog must be written before the revision that begins at `rows` is added.
 * etcd's clients queue for a lock by the creation revisions of their keys, which have leases. So a
 * new key with a lease needs a later transaction than any buffered change of the same key, and than
 * any buffered key with a lease. */
static bool needs_own_revision(const struct backlog *backlog, const struct tierkv_row *rows,
                               size_t n)
{
    for (size_t i = 0; i < n && rows[i].revision == rows->revision; i++) {
        if (rows[i].deleted || rows[i].lease == 0 || rows[i].created != rows[i].revision) {
            continue;
        }
        for (size_t j = 0; j < backlog->n; j++) {
            const struct tierkv_row *waiting = &backlog->changes[j];
            if ((waiting->lease != 0 && !waiting->deleted) || row_compare(waiting, &rows[i]) == 0) {
                return true;
            }
        }
    }
    return false;
}

static int backlog_end(struct copy *copy)
{
    const int code = copy_mend_backlog(copy);
    if (code != CLI_OK) {
        return code;
    }
    return target_leases_tend(copy->target, false);
}

int copy_mend_changes(struct copy *copy, const struct tierkv_row *rows, size_t n)
{
    struct backlog *backlog = &copy->backlog;
    int code = CLI_OK;
    for (size_t i = 0; i < n && code == CLI_OK; i++) {
        if (!copy->target->keeps_revisions &&
            (i == 0 || rows[i - 1].revision != rows[i].revision) &&
            needs_own_revision(backlog, &rows[i], n - i)) {
            code = backlog_end(copy);
            if (code != CLI_OK) {
                return code;
            }
        }
        if (rows[i].key_len <= TIERKV_LONG_KEY_BYTES_MAX) {
            code = backlog_add(backlog, &rows[i]);
        } else if (!rows[i].deleted) {
            /* The key is too long for the cluster, so it needs no lookup, and key_put() rejects it.
             */
            code = key_put(copy, &rows[i], NULL);
        }
        if (code != CLI_OK) {
            return code;
        }
        if (backlog_is_due(backlog, i + 1 == n || rows[i + 1].revision != rows[i].revision)) {
            code = backlog_end(copy);
        }
    }
    return code;
}
