/* A rule can declare the keys of a prefix secret. This file hides the earlier values of such keys
 * from callers who lack GRANTS_RIGHT_ADMIN. */
#include "core/kv/secret.h"

#include "document/schema/secrecy.h"
#include "state/rules/change.h"

#include <string.h>

static const struct grants_scope cluster = {.shape = GRANTS_SCOPE_CLUSTER};

bool secret_hides(struct kv_call *call, struct kv_bytes key)
{
    return rules_is_secret(call->host->rules(call), key.at, key.n) &&
           !kv_has(call, GRANTS_RIGHT_ADMIN, cluster);
}

static bool prefix_overlaps(const void *context, const char *bytes, size_t n)
{
    const struct kv_span *span = context;
    const struct kv_bytes prefix = {bytes, n};
    const struct kv_bytes head = {span->from.at, span->from.n < prefix.n ? span->from.n : prefix.n};

    return kv_bytes_compare(head, prefix) <= 0 &&
           (span->to.n == 0 || kv_bytes_compare(prefix, span->to) < 0);
}

bool secret_hides_some(struct kv_call *call, const struct kv_span *span)
{
    const struct rules *rules = call->host->rules(call);

    for (size_t i = 0; (rules->kinds & RULE_SECRET) != 0 && i < rules->n; i++) {
        const struct rule *rule = rules->items[i];
        if (rule->is_secret &&
            secrecy_any_prefix(rule->prefix, rule->prefix_len, prefix_overlaps, span)) {
            return !kv_has(call, GRANTS_RIGHT_ADMIN, cluster);
        }
    }
    return false;
}

/* Returns whether a list with a separator folds this key into its subfolder's row, which shows no
 * value. */
static bool is_folded(const struct fetch *fetch, struct kv_bytes key)
{
    return fetch->separator.n > 0 && memmem(key.at + fetch->prefix_len, key.n - fetch->prefix_len,
                                            fetch->separator.at, fetch->separator.n) != NULL;
}

bool secret_permit(struct kv_call *call, struct kv_bytes key, size_t value_len)
{
    const struct fetch *fetch = &call->fetch;

    if (!fetch->is_past || value_len == 0 || is_folded(fetch, key) || !secret_hides(call, key)) {
        return true;
    }
    call->wants_secret = true;
    if (fetch->relists) {
        call->error = KV_COMPACTED;
        call->cause = 0;
        call->oldest = kv_applied(call);
        return false;
    }
    return kv_permit(call, GRANTS_RIGHT_ADMIN, cluster);
}
