/* The rules by which an undo treats one key; undo_verdict.h states them. */
#include "core/kv/undo/undo_verdict.h"

#include <assert.h>

/* What makes a key transient. */
enum end { END_NONE, END_TTL, END_LEASE, END_LOCK, ENDS };

static const char *const has[ENDS] = {NULL, "has_ttl", "has_lease", "has_lock"};
static const char *const had[ENDS] = {NULL, "had_ttl", "had_lease", "had_lock"};
static const char *const keeps[ENDS] = {NULL, "keeps_ttl", "keeps_lease", "keeps_lock"};
/* No put releases a lock. */
static const char *const loses[ENDS] = {NULL, "loses_ttl", "loses_lease", "keeps_lock"};

static bool exists(const struct kv_row *row)
{
    return row->mod_revision != 0;
}

static enum end end_of(const struct kv_row *row)
{
    if (row->claims.holder != 0) {
        return END_LOCK;
    }
    if (row->claims.lease != 0) {
        return END_LEASE;
    }
    return row->expires_ms != 0 ? END_TTL : END_NONE;
}

static bool is_owned(const struct kv_row *row)
{
    return end_of(row) == END_LEASE || end_of(row) == END_LOCK;
}

static uint64_t left_ms_of(const struct undo_policy *policy, const struct kv_row *row)
{
    return row->expires_ms > policy->now_ms ? row->expires_ms - policy->now_ms : 0;
}

static bool has_ended(const struct undo_policy *policy, const struct kv_row *row)
{
    return is_owned(row) || (end_of(row) == END_TTL && left_ms_of(policy, row) == 0);
}

bool undo_verdict_is_restored(const struct undo_entry *entry)
{
    const struct kv_row *now = &entry->now, *then = &entry->then;

    if (entry->lacks_then || entry->is_damaged) {
        return false;
    }
    if (!exists(now) || !exists(then)) {
        return exists(now) == exists(then);
    }
    const bool has_new_ttl = end_of(now) == END_TTL && end_of(then) == END_NONE;
    return !has_new_ttl && now->flags == then->flags &&
           kv_bytes_compare(now->value, then->value) == 0;
}

static bool makes_permanent(const struct undo_policy *policy, const struct undo_entry *entry)
{
    return policy->includes_transient || (policy->revives && !exists(&entry->now));
}

/* A permanent key that has got a lease will end with it, so the wanted value alone does not restore
 * it. But a named key keeps its lease, and then no write would change anything. */
static bool has_unwanted_lease(const struct undo_policy *policy, const struct undo_entry *entry)
{
    return end_of(&entry->now) == END_LEASE && end_of(&entry->then) == END_NONE &&
           (policy->includes_transient || !policy->is_named);
}

/* Returns why the key is left out, or NULL if it is not. */
static const char *reason_to_leave(const struct undo_policy *policy, const struct undo_entry *entry)
{
    const struct kv_row *now = &entry->now, *then = &entry->then;

    if (makes_permanent(policy, entry) || (policy->is_named && exists(now))) {
        return NULL;
    }
    if (is_owned(now) || (end_of(now) == END_TTL && !exists(then))) {
        return has[end_of(now)];
    }
    return has_ended(policy, then) ? had[end_of(then)] : NULL;
}

/* Chooses when the key of a put ends. */
static void end_choose(const struct undo_policy *policy, struct undo_entry *entry)
{
    const struct kv_row *now = &entry->now, *then = &entry->then;
    const bool has_ttl = end_of(now) == END_TTL;

    if (makes_permanent(policy, entry) || (has_ttl && then->expires_ms == 0)) {
        entry->reason = loses[end_of(now)];
        return;
    }
    if (!exists(now) || (has_ttl && then->expires_ms > now->expires_ms)) {
        entry->ttl_ms = left_ms_of(policy, then);
    }
    if (entry->ttl_ms == 0) {
        entry->keeps_end = end_of(now) != END_NONE;
        entry->reason = keeps[end_of(now)];
    }
}

void undo_verdict_set(const struct undo_policy *policy, struct undo_entry *entry)
{
    assert(entry->is_overwritten || !entry->lacks_then);
    if (undo_verdict_is_restored(entry) && !has_unwanted_lease(policy, entry)) {
        entry->action = UNDO_NOTHING;
        return;
    }
    entry->reason = reason_to_leave(policy, entry);
    if (entry->reason != NULL) {
        entry->action = UNDO_LEAVE;
    } else if (entry->is_overwritten) {
        entry->action = UNDO_STAY;
        entry->reason = entry->is_unknown ? "unknown" : "changed";
    } else if (exists(&entry->then)) {
        entry->action = UNDO_PUT;
        end_choose(policy, entry);
    } else {
        entry->action = UNDO_DELETE;
    }
}

struct kv_change undo_verdict_change(const struct undo_entry *entry, uint64_t wall_ms)
{
    assert(undo_entry_writes(entry));
    if (entry->action == UNDO_DELETE) {
        return (struct kv_change){.type = KV_CHANGE_DELETE, .key = entry->key};
    }
    return (struct kv_change){.type = KV_CHANGE_PUT,
                              .key = entry->key,
                              .value = entry->then.value,
                              .flags = entry->then.flags,
                              .names_flags = true,
                              .keeps_lease = entry->keeps_end,
                              .keeps_expiry = entry->keeps_end,
                              .expires_ms = entry->ttl_ms != 0 ? wall_ms + entry->ttl_ms : 0};
}
