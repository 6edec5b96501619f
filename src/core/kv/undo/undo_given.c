/* Runs the checks of an undo's dry run (undo.h) on changes that the client gives. The changes take the
 * place of the findings of a search.
 *
 * The check of the quotas needs the present size of each key. So the keys are listed in small pages,
 * each of which begins at the first change that is still open.
 */
#include "base/number.h"
#include "core/kv/undo/undo.h"
#include "document/schema/marker.h"

#define PAGE_KEYS_MAX 256

/* ---- Reading the present sizes ---- */

static enum kv_step sizes_ask(struct kv_call *call);

static enum kv_step sizes_taken(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    const struct fetch *fetch = &call->fetch;

    for (; undo->given.n_sized < undo->findings.n; undo->given.n_sized++) {
        struct undo_entry *entry = &undo->findings.entries[undo->given.n_sized];
        if (fetch->next.n > 0 && kv_bytes_compare(entry->key, fetch->next) >= 0) {
            break;
        }
        const struct kv_row *row = kv_rows_find(fetch->rows.rows, fetch->rows.n, entry->key);
        if (row != NULL) {
            entry->now.mod_revision = row->mod_revision;
            entry->now.value_bytes = row->value_bytes;
        }
    }
    return kv_go(call, sizes_ask, KV_STEP_YIELD);
}

static enum kv_step sizes_ask(struct kv_call *call)
{
    const struct kv_undo *undo = call->context;
    const struct undo_findings *findings = &undo->findings;

    arena_clear(&call->work);
    arena_clear(&call->read);
    if (undo->given.n_sized == findings->n) {
        return undo_quotas_check(call, kv_done);
    }
    call->fetch =
        (struct fetch){.span.from = findings->entries[undo->given.n_sized].key,
                       .keep = number_min(PAGE_KEYS_MAX, findings->n - undo->given.n_sized),
                       .bytes_max = SIZE_MAX,
                       .peeks = true,
                       .ignores_changes = true,
                       .then = sizes_taken};
    if (!span_behind(&call->work, findings->entries[findings->n - 1].key, &call->fetch.span.to)) {
        return kv_fail_memory(call);
    }
    return fetch_begin(call);
}

/* ---- Turning the changes into findings ---- */

/* The check of the schemas does not read the key of a delete, and takes it for a field. */
static struct undo_entry entry_of(const struct kv_row *change)
{
    struct undo_entry entry = {.key = change->key,
                               .now = {.key = change->key, .flags = DOCUMENT_HINT_WIDE},
                               .then = *change,
                               .action = change->mod_revision != 0 ? UNDO_PUT : UNDO_DELETE};

    entry.then.mod_revision = entry.action == UNDO_PUT ? UNDO_GIVEN_REVISION : 0;
    return entry;
}

static enum kv_step attempt(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    const struct kv_rows *changes = &undo->given.changes;
    struct undo_findings *findings = &undo->findings;
    const unsigned rights =
        GRANTS_RIGHT_READ | (undo->given.is_for_quotas ? 0 : GRANTS_RIGHT_WRITE);

    kv_attempt(call, attempt);
    undo->given.n_sized = 0;
    undo->next = (struct undo_cursor){0};
    *findings = (struct undo_findings){
        .entries = arena_take(&call->kept, (changes->n + 1) * sizeof(*findings->entries))};
    if (findings->entries == NULL) {
        return kv_fail_memory(call);
    }
    for (; findings->n < changes->n; findings->n++) {
        const struct kv_row *change = &changes->rows[findings->n];
        if (!kv_permit(call, rights, grants_scope_key(change->key.at, change->key.n))) {
            return KV_STEP_DONE;
        }
        findings->entries[findings->n] = entry_of(change);
    }
    if (!undo->given.is_for_quotas) {
        return undo_schemas_check(call, kv_done);
    }
    if (undo->given.has_more && changes->n > 0) {
        findings->next = changes->rows[changes->n - 1].key;
    }
    return sizes_ask(call);
}

static enum kv_step begin(struct kv_call *call)
{
    return kv_fresh(call, attempt);
}

void kv_undo_check(struct kv_call *call, struct kv_undo *undo)
{
    undo->scope = UNDO_GIVEN;
    call->context = undo;
    call->peeks = true;
    call->resume = begin;
}
