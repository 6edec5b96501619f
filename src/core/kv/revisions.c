/* Lists the revisions that have changed keys under a prefix, by querying the history. The query
 * covers only the key ranges that the caller may read (its "view"). If users or roles change
 * meanwhile, the call starts again. */
#include "core/kv/revisions.h"

#include "core/kv/secret.h"
#include "core/kv/versions.h"

#include <stdlib.h>
#include <string.h>

/* Soft limit for the size of a response: once it is reached, no further revision is added. If 1/16
 * of the memory budget is less, that is the limit. */
#define BYTES_ENOUGH ((size_t)1 << 20)

/* Builds the history query. The query gets copies of the view's bounds, because it may outlive the
 * client's request. Returns NULL if out of memory. */
static struct replica_operation *operation_new(const struct kv_revisions *asked,
                                               const struct kv_view *view, size_t bytes_enough)
{
    size_t bytes = sizeof(struct history_revisions);

    for (size_t i = 0; i < view->n; i++) {
        bytes += sizeof(struct history_span) + view->parts[i].from.n + view->parts[i].to.n;
    }
    struct history_revisions *back = malloc(bytes);
    if (back == NULL) {
        return NULL;
    }
    struct replica_operation *operation = replica_changes_new("", 0, "", 0, 0, bytes_enough);
    if (operation == NULL) {
        free(back);
        return NULL;
    }
    *back = (struct history_revisions){.before = asked->before,
                                       .n_max = asked->author.n > 0 ? KV_AUTHOR_SEARCH_MAX
                                                                    : asked->limit,
                                       .with_values = asked->values,
                                       .n_spans = view->n};
    char *buffer = (char *)&back->spans[view->n];
    for (size_t i = 0; i < view->n; i++) {
        const struct kv_span part = span_copy(&view->parts[i], buffer);
        back->spans[i] = (struct history_span){part.from.at, part.to.at, part.from.n, part.to.n};
        buffer += part.from.n + part.to.n;
    }
    operation->changes->kind = HISTORY_REVISIONS;
    operation->changes->back = back;
    return operation;
}

static bool is_before_end(struct kv_bytes key, struct kv_bytes end)
{
    return end.n == 0 || kv_bytes_compare(key, end) < 0;
}

/* Removes the keys with this prefix from the view. Returns false if out of memory. */
static bool view_cut(struct arena *arena, struct kv_view *view, struct kv_bytes prefix)
{
    struct kv_span gap, *parts = arena_take(arena, (view->n + 1) * sizeof(*parts));
    size_t n = 0;

    if (parts == NULL || !span_of_prefix(arena, prefix, &gap)) {
        return false;
    }
    for (size_t i = 0; i < view->n; i++) {
        const struct kv_span *part = &view->parts[i];
        if (kv_bytes_compare(part->from, gap.from) < 0) {
            parts[n++] = (struct kv_span){
                .from = part->from, .to = is_before_end(gap.from, part->to) ? gap.from : part->to};
        }
        if (gap.to.n > 0 && is_before_end(gap.to, part->to)) {
            parts[n++] = (struct kv_span){
                .from = is_before_end(part->from, gap.to) ? gap.to : part->from, .to = part->to};
        }
    }
    *view = (struct kv_view){parts, n};
    return true;
}

static enum kv_step attempt(struct kv_call *call);

/* Removes all values of secret keys from `found`, unless the caller has GRANTS_RIGHT_ADMIN. Only a
 * secret key's earlier values need that right (secret.h). But `found` does not say which value is
 * the current one, so that value is removed as well. */
static void secrets_hide(struct kv_call *call, struct history_changes *found)
{
    for (size_t i = 0; i < found->n; i++) {
        struct history_change *change = &found->changes[i];
        if (!change->deleted &&
            secret_hides(call, (struct kv_bytes){change->key, change->key_len})) {
            change->is_secret = true;
            change->value_len = 0;
        }
    }
}

/* Keeps only the revisions of the wanted author, up to the limit. */
static void author_keep(const struct kv_revisions *asked, struct history_revisions *back)
{
    size_t n = 0;

    for (size_t i = 0; i < back->n; i++) {
        if (!history_authorship_is(&back->revisions[i].authorship, asked->author.at,
                                   asked->author.n)) {
            continue;
        }
        if (n == asked->limit) {
            back->next = back->revisions[n - 1].revision;
            break;
        }
        back->revisions[n++] = back->revisions[i];
    }
    back->n = n;
}

/* Encodes the history's reply into call->page.blob, or starts again if users or roles have changed.
 */
static enum kv_step replied(struct kv_call *call)
{
    const struct kv_revisions *asked = call->context;
    struct text text = {0};

    if (call->status != 0) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    if (kv_grants_changed(call)) {
        return kv_go(call, attempt, KV_STEP_AGAIN);
    }
    if (asked->author.n > 0) {
        author_keep(asked, call->reply->changes->back);
    }
    if (asked->values) {
        secrets_hide(call, call->reply->changes);
    }
    asked->encode(&text, call->reply->changes);
    if (!budget_account_reserve(&call->account, text.n)) {
        free(text.bytes);
        return kv_fail_memory(call);
    }
    call->page.blob = kv_call_blob(call, &text);
    if (call->page.blob == NULL) {
        return kv_fail_memory(call);
    }
    return KV_STEP_DONE;
}

/* Computes the ranges that the caller may read, reserves memory, and submits the query. */
static enum kv_step attempt(struct kv_call *call)
{
    const struct kv_revisions *asked = call->context;
    const size_t share = budget_max(call->account.budget) / 16;
    const size_t bytes = share < BYTES_ENOUGH ? share : BYTES_ENOUGH;
    struct kv_span span;
    struct kv_view view;

    kv_attempt(call, attempt);
    (void)kv_grants_changed(call);
    if (!span_of_prefix(&call->work, asked->prefix, &span)) {
        return kv_fail_memory(call);
    }
    if (asked->start.n > 0) {
        span.from = asked->start;
    }
    if (!view_make(&call->work, call->host->grants(call), call->identity, &span, &view)) {
        return kv_fail_memory(call);
    }
    if (view.n == 0 && !kv_permit_span(call, GRANTS_RIGHT_READ, &span)) {
        return KV_STEP_DONE;
    }
    if (asked->except.n > 0 && !view_cut(&call->work, &view, asked->except)) {
        return kv_fail_memory(call);
    }
    if (!budget_account_reserve(&call->account, 2 * bytes)) {
        return kv_fail_memory(call);
    }
    return kv_submit(call, operation_new(asked, &view, bytes), replied);
}

static enum kv_step begin(struct kv_call *call)
{
    return kv_fresh(call, attempt);
}

void kv_revisions(struct kv_call *call, struct kv_revisions *asked)
{
    call->context = asked;
    call->resume = begin;
}
