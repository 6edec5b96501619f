/* Finds the changes of an undo (undo.h) that add a violation of a rule. First each put is compared with
 * its key's present value. That check sees one key at a time, so it would miss a required field that
 * the undo deletes. So for each rule with a schema, of whose document the step may change a field:
 *
 * 1. Find all changes of the undo under the rule's prefix, also those of other steps.
 * 2. List the prefix, and apply these changes to the list.
 * 3. Send the keys to the threads that check rules. They assemble the document, and validate it.
 *
 * A document cannot be checked if it is too large, or if the caller may not read all of it. The
 * threads then refuse each change of a field.
 *
 * Given changes get only these three steps, since the dry run of a transaction checks their puts.
 */
#include "base/clock.h"
#include "base/number.h"
#include "core/kv/undo/undo.h"
#include "document/schema/rule.h"
#include "state/rules/rules.h"

#include <stdio.h>
#include <stdlib.h>

#define DOCUMENT_KEYS_MAX  65536
#define DOCUMENT_BYTES_MAX (8u << 20)
/* Reading and checking a document takes many times its size. So the limits shrink with the memory
 * that one request may have: otherwise even a forced undo would fail for lack of it. */
#define MEMORY_PER_DOCUMENT_BYTE   32
#define FINDINGS_PER_DOCUMENT_BYTE 12 /* The part of it for the changes of all steps */

struct undo_schemas {
    kv_resume *then;
    uint64_t version; /* Of the rules */
    size_t next;      /* The index of the next rule */

    char rule[RULE_NAME_BYTES_MAX + 1]; /* Empty while the puts are checked */
    struct kv_span span;                /* The rule's prefix */
    struct undo_findings own;           /* The step's findings in that span */
    struct undo_findings all;           /* The whole undo's findings in that span */
    struct kv_span unsearched;          /* Where `all` may lack findings */
};

static enum kv_step rule_next(struct kv_call *call);

static struct undo_schemas *schemas_of(struct kv_call *call)
{
    return ((struct kv_undo *)call->context)->schemas;
}

static size_t document_bytes_max(const struct kv_call *call)
{
    return number_min(DOCUMENT_BYTES_MAX,
                      budget_max(call->account.budget) / MEMORY_PER_DOCUMENT_BYTE);
}

static size_t document_keys_max(const struct kv_call *call)
{
    return document_bytes_max(call) / (DOCUMENT_BYTES_MAX / DOCUMENT_KEYS_MAX);
}

static const char *size_obstacle(const struct kv_call *call)
{
    return document_bytes_max(call) < DOCUMENT_BYTES_MAX
               ? "its prefix is too large for the memory-bytes of this node"
               : "its prefix has more than 65536 keys or 8 MiB";
}

static struct document_key key_of(const struct kv_row *row)
{
    return (struct document_key){.key = row->key.at,
                                 .key_len = row->key.n,
                                 .value = row->value.at,
                                 .value_len = row->value.n,
                                 .flags = row->flags,
                                 .lease = row->claims.lease,
                                 .holder = row->claims.holder};
}

/* Returns the version that the entry's change writes or deletes. */
static const struct kv_row *changed_row(const struct undo_entry *entry)
{
    return entry->action == UNDO_DELETE ? &entry->now : &entry->then;
}

/* ---- Sending a document ---- */

/* Returns whether the threads judge the entry's change. */
static bool is_asked(const struct undo_schemas *schemas, const struct undo_entry *entry)
{
    return !entry->is_written &&
           (*schemas->rule != '\0' ? undo_entry_writes(entry) : entry->action == UNDO_PUT);
}

/* Notes the refusal in the entry. Returns false if out of memory. */
static bool refusal_take(struct kv_call *call, const struct rule_refusal *refusal,
                         struct undo_entry *entry)
{
    struct kv_undo *undo = call->context;
    const struct document_fault *fault = &refusal->fault;
    char violation[sizeof(fault->pointer) + sizeof(fault->message) + 2];

    snprintf(violation, sizeof(violation), "%s%s%s", fault->pointer,
             *fault->pointer != '\0' ? ": " : "", fault->message);
    entry->rule = arena_copy(&call->kept, refusal->rule, strlen(refusal->rule) + 1);
    entry->violation = arena_copy(&call->kept, violation, strlen(violation) + 1);
    if (!undo->forces) {
        undo_search_hold(&undo->findings, entry, "rule");
    }
    return entry->rule != NULL && entry->violation != NULL;
}

static enum kv_step document_checked(struct kv_call *call)
{
    const struct kv_undo *undo = call->context;
    const struct undo_schemas *schemas = undo->schemas;

    if (call->status != 0 && !(call->status == REPLICA_BREAKS_RULE && undo->forces)) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    struct rule_refusal **refusal = call->reply->document->refusals;
    for (size_t i = 0; refusal != NULL && i < schemas->own.n; i++) {
        struct undo_entry *entry = &schemas->own.entries[i];
        if (!is_asked(schemas, entry)) {
            continue;
        }
        if (*refusal != NULL && !refusal_take(call, *refusal, entry)) {
            return kv_fail_memory(call);
        }
        refusal++;
    }
    return rule_next(call);
}

/* Copies the rows into one allocation. Returns NULL if out of memory. */
static struct rule_document *document_new(struct kv_call *call, const struct kv_rows *rows,
                                          size_t n_changed)
{
    const struct kv_undo *undo = call->context;
    const size_t head = sizeof(struct rule_document) + rows->n * sizeof(struct document_key) +
                        n_changed * sizeof(struct rule_refusal *);
    size_t bytes = head;

    for (size_t i = 0; i < rows->n; i++) {
        bytes += rows->rows[i].key.n + rows->rows[i].value.n;
    }
    /* The check of one half makes about three more copies: the settings, the text and its tree. */
    if (!budget_account_reserve(&call->account, 5 * bytes / 2)) {
        return NULL;
    }
    struct rule_document *document = calloc(1, bytes);
    if (document == NULL) {
        return NULL;
    }
    memcpy(document->rule, undo->schemas->rule, sizeof(document->rule));
    document->n_changed = n_changed;
    if (undo->scope == UNDO_PREFIX || undo->forces) {
        document->refusals = (struct rule_refusal **)&document->keys[rows->n];
    }
    char *at = (char *)document + head;
    for (; document->n < rows->n; document->n++) {
        const struct kv_row *row = &rows->rows[document->n];
        struct document_key *key = &document->keys[document->n];
        *key = key_of(row);
        key->is_field = undo->given.rule.n > 0 && row->mod_revision == UNDO_GIVEN_REVISION;
        key->is_typed = undo->given.is_typed && row->mod_revision == UNDO_GIVEN_REVISION;
        key->key = at;
        at = mempcpy(at, row->key.at, row->key.n);
        key->value = at;
        if (row->value.n > 0) {
            at = mempcpy(at, row->value.at, row->value.n);
        }
    }
    return document;
}

/* Sends the document with the operation, which may be NULL. Takes both over. */
static enum kv_step document_submit(struct kv_call *call, struct rule_document *document,
                                    struct replica_operation *operation)
{
    if (document == NULL || operation == NULL) {
        free(document);
        replica_operation_free(operation);
        return kv_fail_memory(call);
    }
    operation->document = document;
    operation->is_dry = operation->ends_after_formats = true;
    return kv_submit(call, operation, document_checked);
}

/* Sends the step's puts, and the present versions of their keys. */
static enum kv_step puts_send(struct kv_call *call)
{
    const struct undo_schemas *schemas = schemas_of(call);
    struct command_op *ops = arena_take(&call->work, (schemas->own.n + 1) * sizeof(*ops));
    struct kv_rows rows = {0};

    for (size_t i = 0; i < schemas->own.n; i++) {
        const struct undo_entry *entry = &schemas->own.entries[i];
        if (!is_asked(schemas, entry)) {
            continue;
        }
        struct kv_row now = entry->now;
        now.key.n = now.mod_revision != 0 && !entry->is_damaged ? now.key.n : 0;
        if (ops == NULL || !kv_rows_add(&call->work, &rows, now)) {
            return kv_fail_memory(call);
        }
        const struct kv_change change = undo_verdict_change(entry, clock_wall_ms());
        ops[rows.n - 1] = write_change(&change);
    }
    if (rows.n == 0) {
        return rule_next(call);
    }
    return document_submit(call, document_new(call, &rows, rows.n),
                           replica_command_new(COMMAND_TXN, ops, rows.n));
}

static bool is_replaced(const struct undo_given *given, struct kv_bytes key)
{
    return given->replaced.at != NULL && key.n >= given->replaced.n &&
           memcmp(key.at, given->replaced.at, given->replaced.n) == 0;
}

/* Appends the stored rows as they will be after the undo. Returns false if out of memory. */
static bool future_add(struct kv_call *call, const struct kv_rows *stored, struct kv_rows *rows)
{
    struct undo_given *given = &((struct kv_undo *)call->context)->given;
    const struct undo_findings *all = &schemas_of(call)->all;
    bool has_room = true;

    for (size_t i = 0, k = 0; has_room && (i < stored->n || k < all->n);) {
        if (k < all->n && !undo_entry_writes(&all->entries[k])) {
            k++;
            continue;
        }
        const int order = i == stored->n ? 1
                          : k == all->n
                              ? -1
                              : kv_bytes_compare(stored->rows[i].key, all->entries[k].key);
        if (order < 0 && !is_replaced(given, stored->rows[i].key)) {
            given->has_stored = true;
            has_room = kv_rows_add(&call->work, rows, stored->rows[i]);
        } else if (order >= 0 && all->entries[k].action == UNDO_PUT) {
            has_room = kv_rows_add(&call->work, rows, all->entries[k].then);
        }
        i += order <= 0;
        k += order >= 0;
    }
    return has_room;
}

/* Sends the step's changes, and either the rows in call->fetch or the obstacle to reading them. */
static enum kv_step document_send(struct kv_call *call, const char *obstacle)
{
    struct kv_undo *undo = call->context;
    const struct undo_schemas *schemas = undo->schemas;
    struct kv_rows rows = {0};

    if (undo->scope == UNDO_GIVEN) {
        undo->is_unchecked = obstacle != NULL;
        undo->given.has_stored = false;
        if (undo->is_unchecked && !undo->given.is_strict) {
            return kv_go(call, rule_next, KV_STEP_YIELD);
        }
    }
    for (size_t i = 0; i < schemas->own.n; i++) {
        const struct undo_entry *entry = &schemas->own.entries[i];
        if (is_asked(schemas, entry) && !kv_rows_add(&call->work, &rows, *changed_row(entry))) {
            return kv_fail_memory(call);
        }
    }
    /* Without the present document, none of its violations passes. */
    const size_t n_changed = rows.n,
                 n_now = obstacle == NULL && !undo->given.is_strict ? call->fetch.rows.n : 0;
    for (size_t i = 0; i < n_now; i++) {
        if (!kv_rows_add(&call->work, &rows, call->fetch.rows.rows[i])) {
            return kv_fail_memory(call);
        }
    }
    if (obstacle == NULL && !future_add(call, &call->fetch.rows, &rows)) {
        return kv_fail_memory(call);
    }
    struct rule_document *document = document_new(call, &rows, n_changed);
    if (document != NULL) {
        document->n_now = n_now;
        document->obstacle = obstacle;
    }
    return document_submit(call, document, kv_write_operation(&(struct kv_write){0}, NULL, 0));
}

/* ---- Reading a document ---- */

static enum kv_step stored_ask(struct kv_call *call);

static enum kv_step stored_taken(struct kv_call *call)
{
    if (call->fetch.is_lost) {
        return fetch_lost(call, stored_ask);
    }
    return document_send(call, call->fetch.next.n > 0 ? size_obstacle(call) : NULL);
}

static enum kv_step stored_ask(struct kv_call *call)
{
    call->fetch = (struct fetch){.span = schemas_of(call)->span,
                                 .values = true,
                                 .keep = document_keys_max(call),
                                 .bytes_enough = document_bytes_max(call),
                                 .bytes_max = SIZE_MAX,
                                 .peeks = true,
                                 .then = stored_taken};
    return fetch_begin(call);
}

static enum kv_step changes_search(struct kv_call *call);

static enum kv_step changes_found(struct kv_call *call)
{
    struct undo_schemas *schemas = schemas_of(call);

    if (schemas->all.n > document_keys_max(call) ||
        call->kept.bytes > FINDINGS_PER_DOCUMENT_BYTE * document_bytes_max(call)) {
        return document_send(call, size_obstacle(call));
    }
    if (schemas->all.next.n == 0) {
        return stored_ask(call);
    }
    schemas->unsearched.from = schemas->all.next;
    return changes_search(call);
}

/* Adds one more step's findings to schemas->all. */
static enum kv_step changes_search(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    struct undo_findings *all = &undo->schemas->all;

    *all = (struct undo_findings){.entries = all->entries, .n = all->n, .capacity = all->capacity};
    undo->search = (struct undo_search){.span = undo->schemas->unsearched,
                                        .findings = all,
                                        .may_pause = true,
                                        .then = changes_found};
    return undo_search_begin(call);
}

static bool ends_by(const struct kv_span *span, struct kv_bytes end)
{
    return end.n == 0 || (span->to.n > 0 && kv_bytes_compare(span->to, end) <= 0);
}

static enum kv_step document_read(struct kv_call *call)
{
    const struct kv_undo *undo = call->context;
    struct undo_schemas *schemas = undo->schemas;
    struct kv_span *shared = &schemas->unsearched;

    arena_clear(&call->work);
    arena_clear(&call->read);
    if (!kv_has(call, GRANTS_RIGHT_READ, span_scope(&schemas->span))) {
        return document_send(call, "that needs the right to read all of its prefix");
    }
    if (undo->scope == UNDO_GIVEN) {
        schemas->all = schemas->own;
        return stored_ask(call);
    }
    *shared = undo_search_overlap(schemas->span, &undo->span);
    if (undo->cursor.pass != UNDO_SHRINKING &&
        kv_bytes_compare(undo->cursor.from, shared->from) <= 0 &&
        ends_by(shared, undo->findings.next)) {
        schemas->all = schemas->own;
        return stored_ask(call);
    }
    schemas->all = (struct undo_findings){0};
    return changes_search(call);
}

/* ---- Choosing the rules ---- */

/* A quick test, without the compiled schema. */
static bool may_change_field(const struct undo_findings *findings, const struct rule *rule)
{
    const struct document_rule document_rule = {.prefix = rule->prefix, .suffix = rule->suffix};

    for (size_t i = 0; i < findings->n; i++) {
        const struct document_key key = key_of(changed_row(&findings->entries[i]));
        const size_t at = document_rule_folder(&document_rule, key.key, key.key_len);
        if (undo_entry_writes(&findings->entries[i]) && at < key.key_len &&
            (document_key_has_hint(&key) ||
             document_rule_may_name(rule->schema, key.key + at, key.key_len - at))) {
            return true;
        }
    }
    return false;
}

static bool is_wanted(const struct undo_given *given, const struct rule *rule)
{
    return given->rule.n == 0 ||
           kv_bytes_compare(given->rule, (struct kv_bytes){rule->name, strlen(rule->name)}) == 0;
}

static enum kv_step rule_next(struct kv_call *call)
{
    const struct kv_undo *undo = call->context;
    struct undo_schemas *schemas = undo->schemas;
    const struct rules *rules = call->host->rules(call);

    if (schemas->version != rules->version) {
        schemas->version = rules->version;
        schemas->next = 0;
    }
    while (schemas->next < rules->n && undo->findings.n > 0) {
        const struct rule *rule = rules->items[schemas->next++];
        schemas->own =
            undo_search_slice(&undo->findings, (struct kv_bytes){rule->prefix, rule->prefix_len});
        if (rule->schema == NULL || schemas->own.n == 0 || !is_wanted(&undo->given, rule)) {
            continue;
        }
        if (!may_change_field(&schemas->own, rule)) {
            return kv_go(call, rule_next, KV_STEP_YIELD);
        }
        const struct kv_bytes prefix = {schemas->own.entries[0].key.at, rule->prefix_len};
        if (!span_of_prefix(&call->kept, prefix, &schemas->span)) {
            return kv_fail_memory(call);
        }
        snprintf(schemas->rule, sizeof(schemas->rule), "%s", rule->name);
        return document_read(call);
    }
    return kv_go(call, schemas->then, KV_STEP_AGAIN);
}

enum kv_step undo_schemas_check(struct kv_call *call, kv_resume *then)
{
    struct kv_undo *undo = call->context;

    undo->schemas = arena_take_zeros(&call->kept, 1, sizeof(*undo->schemas));
    if (undo->schemas == NULL) {
        return kv_fail_memory(call);
    }
    undo->schemas->then = then;
    undo->schemas->own = undo->findings;
    if (undo->scope == UNDO_GIVEN) {
        return rule_next(call);
    }
    return puts_send(call);
}
