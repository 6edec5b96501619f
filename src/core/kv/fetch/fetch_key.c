/* Reads one key, at the current or at an earlier revision (fetch_key() in fetch.h). The steps are:
 *
 * - Look the key up in the storage engine. Most keys have not changed since the wanted revision, so
 *   this is usually the result.
 * - If the server itself chose the revision a moment ago, ask for the key's next change. That
 *   change is usually in memory, together with the version that it replaced.
 * - Otherwise ask the history for the version. The history has it if it covers the revision, or if
 *   the key rarely changes.
 * - If the history has no version, use the key's next change to decide whether the key was absent.
 *   If that cannot be decided, set fetch->is_lost.
 *
 * If the key's value is damaged, a range read still returns its metadata. With `avoids_value`, the
 * result is that metadata with an empty value and `is_unreadable`. A read at a named revision asks
 * the history, which has its own copy of the value.
 */
#include "core/kv/call.h"
#include "core/kv/secret.h"
#include "tiers/description.h"

#include <assert.h>

static enum kv_step key_end(struct kv_call *call, bool is_lost)
{
    call->fetch.is_lost = is_lost;
    return kv_go(call, call->fetch.found, KV_STEP_AGAIN);
}

static void record_drop(struct kv_call *call)
{
    kv_record_drop(call);
    call->fetch.is_unreadable = false;
}

static enum kv_step history_failed(struct kv_call *call)
{
    if (!rebase_lacks_history(call)) {
        return kv_fail(call, KV_REPLICA);
    }
    return key_end(call, true);
}

/* Makes the result from an earlier version. If the read needs no value, that is a description. */
static enum kv_step record_make(struct kv_call *call, struct kv_bytes value,
                                const struct tiers_meta *meta, const struct tiers_claims *claims)
{
    const struct kv_bytes key = call->fetch.span.from;

    if (!secret_permit(call, key, value.n)) {
        return KV_STEP_DONE;
    }
    if (!call->fetch.values) {
        call->record = tiers_description_make(key.at, key.n, value.n, meta, claims);
    } else if (budget_account_reserve(&call->account, value.n)) {
        call->record = tiers_record_make(key.at, key.n, value.at, value.n, meta, claims);
    }
    if (call->record == NULL) {
        return kv_fail_memory(call);
    }
    return key_end(call, false);
}

/* Asks the history for the key's first change after the wanted revision, and continues with
 * `taken`. */
static enum kv_step next_ask(struct kv_call *call, kv_resume *taken)
{
    const struct fetch *fetch = &call->fetch;
    const struct kv_span *span = &fetch->span;
    struct replica_operation *operation =
        replica_changes_new(span->from.at, span->from.n, span->to.at, span->to.n, fetch->at, 1);

    if (operation != NULL) {
        operation->changes->with_erased = true;
        operation->changes->is_of_present = fetch->is_at_own;
        operation->changes->detail = fetch->is_at_own ? HISTORY_VALUES : HISTORY_EXISTENCE;
    }
    return kv_submit(call, operation, taken);
}

/* Decides the result when the history has no version at or before the wanted revision. The key was
 * absent if the history reaches back to the first revision, if the next change created the key, or
 * if nothing has changed since. Otherwise the result is unknown. */
static enum kv_step next_taken(struct kv_call *call)
{
    if (call->status != 0) {
        return history_failed(call);
    }
    const struct history_changes *next = call->reply->changes;
    call->oldest = next->oldest > call->oldest ? next->oldest : call->oldest;
    return key_end(call, call->oldest > 1 && (next->oldest > call->fetch.at + 1 ||
                                              (next->n > 0 && next->changes[0].existed)));
}

/* Turns the version that the history has found into the result. */
static enum kv_step version_taken(struct kv_call *call)
{
    if (call->record != NULL) {
        /* The engine has the wanted version, but its value is damaged. Accept the history's copy
         * only if it has the same revision. */
        const uint64_t wanted = tiers_record_meta(call->record)->mod_revision;
        record_drop(call);
        if (call->status != 0 || call->reply->history->versions.n == 0 ||
            call->reply->history->versions.versions[0].revision != wanted) {
            return kv_fail_with(call, KV_TIERS, TIERS_CORRUPT);
        }
    }
    if (call->status != 0) {
        return history_failed(call);
    }
    const struct history_versions *found = &call->reply->history->versions;
    const struct history_version *version = found->versions;
    if (found->n == 0) {
        call->oldest = found->oldest;
        return next_ask(call, next_taken);
    }
    if (version->deleted) {
        return key_end(call, false);
    }
    const struct tiers_meta meta = {.create_revision = version->created,
                                    .mod_revision = version->revision,
                                    .version = version->version,
                                    .flags = version->flags,
                                    .expires_ms = version->expires_ms};
    return record_make(call, (struct kv_bytes){version->value, version->value_len}, &meta,
                       &version->claims);
}

static enum kv_step version_ask(struct kv_call *call)
{
    const size_t bytes_max = call->fetch.values ? 1 : 0;

    return kv_submit(
        call, replica_history_new(call->key.at, call->key.n, call->fetch.at + 1, 1, bytes_max),
        version_taken);
}

/* Takes the result from the version that the key's next change has replaced. Falls back to
 * version_ask() if the reply lacks that version or its value. */
static enum kv_step recent_taken(struct kv_call *call)
{
    const struct history_changes *next = call->status == 0 ? call->reply->changes : NULL;

    if (next == NULL || next->upto <= next->after) {
        return version_ask(call);
    }
    if (next->n == 0 || !next->changes[0].existed) {
        return key_end(call, false);
    }
    const struct history_change *version = next->changes[0].previous;
    if (version == NULL) {
        return version_ask(call);
    }
    if (version->value == NULL) {
        /* The wanted value has been overwritten, and is not in memory. If this lookup is for a
         * sorted or filtered list, restart that list once: the query just made causes the engine to
         * keep overwritten values in memory for a while. Other reads ask the history. */
        if (call->fetch.search != NULL && call->fetch.asked_at == 0 && call->losses == 0) {
            return key_end(call, true);
        }
        return version_ask(call);
    }
    const struct tiers_meta meta = {.create_revision = version->created,
                                    .mod_revision = version->revision,
                                    .version = version->version,
                                    .flags = version->flags,
                                    .expires_ms = version->expires_ms};
    return record_make(call, (struct kv_bytes){version->value, version->value_len}, &meta,
                       &version->claims);
}

/* Decides whether the engine's current version of the key is the result, and asks the history if
 * not.
 *
 * A lookup can see a log entry that is still being applied, and so can be newer than
 * fetch->present. For an existing key, its mod_revision corrects `present`. An absent key has no
 * mod_revision, so `present` cannot be corrected for it.
 */
static enum kv_step present_judge(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    const uint64_t revision =
        call->record != NULL ? tiers_record_meta(call->record)->mod_revision : 0;

    fetch->present = revision > fetch->present ? revision : fetch->present;
    fetch->revision = fetch->at != 0 ? fetch->at : fetch->present;
    if (fetch->at == 0) {
        return key_end(call, false);
    }
    if (revision == 0 || revision > fetch->at) {
        record_drop(call);
    } else if (!fetch->is_unreadable || fetch->avoids_value) {
        return key_end(call, false);
    }
    if (fetch->is_at_own && call->record == NULL) {
        return next_ask(call, recent_taken);
    }
    return version_ask(call);
}

static enum kv_step row_taken(struct kv_call *call)
{
    const struct tiers_row *row = call->range.rows;

    if (call->status != 0) {
        return kv_fail_with(call, KV_TIERS, call->status);
    }
    call->fetch.is_unreadable = call->range.n > 0;
    if (call->range.n > 0) {
        call->record = tiers_record_make(row->key, row->key_len, "", 0, &row->meta, &row->claims);
        if (call->record == NULL) {
            return kv_fail_memory(call);
        }
    }
    return present_judge(call);
}

/* Handles the engine's lookup. If the value is damaged but the call may do without the engine's
 * copy, reads only the key's metadata. */
static enum kv_step present_taken(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    fetch->describes = false;
    fetch->is_unreadable = call->status != 0 && call->status != TIERS_NOT_FOUND;
    if (!fetch->is_unreadable || fetch->tolerates_damage) {
        return present_judge(call);
    }
    if (call->status != TIERS_CORRUPT || (fetch->at == 0 && !fetch->avoids_value)) {
        return kv_fail_with(call, KV_TIERS, call->status);
    }
    call->range = (struct tiers_range){.space = TIERS_SPACE_USER,
                                       .from = fetch->span.from.at,
                                       .from_len = fetch->span.from.n,
                                       .to = fetch->span.to.at,
                                       .to_len = fetch->span.to.n,
                                       .keys_max = 1,
                                       .bytes_max = TIERS_LONG_KEY_BYTES_MAX};
    return kv_go(call, row_taken, KV_STEP_READ);
}

enum kv_step fetch_key(struct kv_call *call, kv_resume *found)
{
    struct fetch *fetch = &call->fetch;

    assert(fetch->span.single && !fetch->span.empty && call->record == NULL);
    fetch->found = found;
    fetch->present = kv_applied(call);
    fetch->describes = !fetch->values;
    call->key = fetch->span.from;
    return kv_go(call, present_taken, KV_STEP_GET);
}
