/* Checks the steps of an undo, or of given changes (undo.h), against the quotas. The leader would
 * judge each step alone, by the present usage. So the cursor adds up the growth under each quota,
 * until the steps have passed its prefix.
 *
 * A quota that the whole undo would exceed refuses it. If only the state between two steps would
 * exceed it, the changes that free space are written first. Other writers may still fill a quota
 * meanwhile; the leader then refuses that step.
 *
 * Of given changes only the deletes can come first. So their peak is the total, plus what later puts
 * free again.
 */
#include "base/text.h"
#include "core/kv/undo/undo.h"
#include "state/rules/rules.h"

static int64_t charge_of(const struct kv_row *row, size_t key_len, size_t value_len)
{
    return row->mod_revision != 0 ? (int64_t)(key_len + value_len + RULE_QUOTA_INDEX_BYTES) : 0;
}

int64_t undo_quotas_growth(const struct undo_entry *entry)
{
    return charge_of(&entry->then, entry->key.n, entry->then.value.n) -
           charge_of(&entry->now, entry->key.n, entry->now.value_bytes);
}

static bool is_positive(uint64_t number)
{
    return (int64_t)number > 0;
}

static bool is_over(uint64_t amount, uint64_t limit)
{
    return limit != 0 && is_positive(amount) && amount > limit;
}

/* Returns the growth under the quota, up to the end of this step. */
static struct undo_growth growth_of(const struct kv_undo *undo, const struct replica_quota *quota)
{
    const struct rule *rule = quota->rule;
    const struct undo_findings own =
        undo_search_slice(&undo->findings, (struct kv_bytes){rule->prefix, rule->prefix_len});
    struct undo_growth before = {.rule = rule->version};

    for (size_t i = 0; i < undo->cursor.n_growths; i++) {
        if (undo->cursor.growths[i].rule == rule->version) {
            before = undo->cursor.growths[i];
        }
    }
    struct undo_growth growth = before;
    for (const struct undo_entry *entry = own.entries; entry < own.entries + own.n; entry++) {
        if (undo_entry_writes(entry) && rule_has_suffix(rule, entry->key.at, entry->key.n)) {
            const uint64_t bytes = (uint64_t)undo_quotas_growth(entry);
            growth.bytes += bytes;
            growth.keys +=
                (uint64_t)((entry->then.mod_revision != 0) - (entry->now.mod_revision != 0));
            growth.dip_bytes -= undo->scope == UNDO_GIVEN && entry->action == UNDO_PUT ? bytes : 0;
        }
    }
    growth.dip_bytes = is_positive(growth.dip_bytes) ? growth.dip_bytes : 0;
    growth.lacks_bytes |= quota->is_counted && is_positive(growth.bytes - before.bytes) &&
                          is_over(quota->bytes + growth.bytes, rule->bytes_max);
    growth.lacks_keys |= quota->is_counted && is_positive(growth.keys - before.keys) &&
                         is_over(quota->keys + growth.keys, rule->keys_max);
    return growth;
}

/* Returns whether the steps exceed one limit even in their best order, and notes that in the undo. */
static bool exceeds(struct kv_undo *undo, const char *unit, bool grows, uint64_t peak,
                    uint64_t limit)
{
    undo->excess = (typeof(undo->excess)){peak, limit, unit};
    return grows && is_over(peak, limit);
}

/* Returns false if the steps exceed the quota. */
static bool quota_check(struct kv_undo *undo, const struct replica_quota *quota)
{
    const struct rule *rule = quota->rule;
    const struct kv_bytes next = undo->findings.next;
    const struct undo_growth growth = growth_of(undo, quota);
    const bool is_short = (growth.lacks_bytes | growth.lacks_keys) != 0;

    undo->next.shrinks_first |= is_short;
    if (next.n == 0 || !text_begins(next.at, next.n, rule->prefix)) {
        return !quota->is_counted ||
               !(exceeds(undo, "bytes", growth.lacks_bytes != 0 || is_positive(growth.bytes),
                         quota->bytes + growth.bytes + growth.dip_bytes, rule->bytes_max) ||
                 exceeds(undo, "keys", growth.lacks_keys != 0 || is_positive(growth.keys),
                         quota->keys + growth.keys, rule->keys_max));
    }
    if ((is_short || (growth.bytes | growth.keys | growth.dip_bytes) != 0) &&
        undo->next.n_growths < UNDO_GROWTHS_MAX) {
        undo->next.growths[undo->next.n_growths++] = growth;
    }
    return true;
}

enum kv_step undo_quotas_check(struct kv_call *call, kv_resume *then)
{
    struct kv_undo *undo = call->context;
    bool fits = true;

    if ((call->host->rules(call)->kinds & RULE_QUOTA) == 0) {
        return then(call);
    }
    struct replica_quotas *quotas = arena_take(&call->work, sizeof(*quotas));
    if (quotas == NULL) {
        return kv_fail_memory(call);
    }
    replica_quotas((struct replica *)(uintptr_t)call->replica, quotas);
    for (size_t i = 0; i < quotas->n && fits; i++) {
        fits = quota_check(undo, &quotas->items[i]);
        if (!fits) {
            const char *name = quotas->items[i].rule->name;
            const char *copy = arena_copy(&call->arena, name, strlen(name));
            undo->culprit = (struct kv_bytes){copy, copy != NULL ? strlen(name) : 0};
        }
    }
    rules_release(quotas->rules);
    return fits ? then(call) : kv_fail(call, KV_TOO_LARGE);
}
