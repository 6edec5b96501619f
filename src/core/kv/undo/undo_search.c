/* Finds the keys of a range that an undo (undo.h) concerns, page by page, and judges them. A page
 * has each key's present and wanted version, and comes from one of three sources:
 *
 * - Usually the history finds the keys with chosen changes, and both versions. So the cost follows
 *   the changes, and no value moves between tiers.
 * - The history may have dropped the changes, and yet have each key's last versions. A rollback
 *   then compares the list at its revision with the present list. A revert gives the present list
 *   to the history, which follows each key's versions.
 * - A key that the user has named is read from the engine, because its value may be damaged.
 *
 * A page lies in call->work, and is freed before the next one is read.
 */
#include "base/clock.h"
#include "base/number.h"
#include "base/utf8.h"
#include "core/kv/secret.h"
#include "core/kv/undo/undo.h"
#include "runtime/expiry_time.h"
#include "state/rules/rules.h"

#include <stdlib.h>
#include <string.h>

#define PAGE_BYTES (1u << 20)
/* A search that may pause does so after this time, or at this size of its findings. */
#define STEP_MS    1000
#define STEP_BYTES (4u << 20)
/* What a change and its guard take in a command, besides the key and the value. */
#define CHANGE_OVERHEAD_BYTES 48

static enum kv_step page_ask(struct kv_call *call);
static enum kv_step page_judge(struct kv_call *call);

static struct undo_search *search_of(struct kv_call *call)
{
    return &((struct kv_undo *)call->context)->search;
}

static enum kv_step fail_at(struct kv_call *call, enum kv_error error, struct kv_bytes key)
{
    struct kv_undo *undo = call->context;

    undo->culprit = key;
    return kv_fail(call, error);
}

/* Ends the search before the key `next`, which is empty if no key is left. */
static enum kv_step search_end(struct kv_call *call, struct kv_bytes next)
{
    struct undo_search *search = search_of(call);

    search->findings->next = (struct kv_bytes){arena_copy(&call->kept, next.at, next.n), next.n};
    if (search->findings->next.at == NULL) {
        return kv_fail_memory(call);
    }
    return kv_go(call, search->then, KV_STEP_AGAIN);
}

/* ---- Judging the keys of a page ---- */

static bool has_format_rule(struct kv_call *call, struct kv_bytes key)
{
    const struct rule *matches[RULES_MAX];

    return rules_match(call->host->rules(call), RULE_FORMAT | RULE_SETTINGS, key.at, key.n,
                       matches) > 0;
}

/* Drops a byte-order mark from the wanted value, if a rule would refuse it. */
static void mark_drop(struct kv_call *call, struct undo_entry *entry)
{
    struct kv_bytes *value = &entry->then.value;
    const size_t mark = utf8_mark_bytes(value->at, value->n);
    const struct rule *matches[RULES_MAX];

    if (mark > 0 && !document_key_has_hint(&(struct document_key){.flags = entry->then.flags}) &&
        rules_match(call->host->rules(call), RULE_FORMAT, entry->key.at, entry->key.n, matches) >
            0) {
        *value = (struct kv_bytes){value->at + mark, value->n - mark};
        entry->drops_mark = true;
    }
}

static void entry_judge(struct kv_call *call, struct undo_entry *entry)
{
    const struct kv_undo *undo = call->context;
    const struct undo_policy policy = {.is_named = undo->scope == UNDO_KEY,
                                       .includes_transient = undo->includes_transient,
                                       .revives = undo->scope == UNDO_KEY && undo->forces,
                                       .now_ms = expiry_time_now()};

    entry->now.value_bytes = entry->is_damaged ? 0 : (uint32_t)entry->now.value.n;
    if (entry->is_written) {
        entry->action = entry->then.mod_revision != 0 ? UNDO_PUT : UNDO_DELETE;
        return;
    }
    /* Not even a comparison may use a secret: the caller could test a guess by writing it. */
    if ((entry->has_compared ||
         (entry->then.value.n > 0 && entry->then.mod_revision != entry->now.mod_revision)) &&
        secret_hides(call, entry->key)) {
        entry->action = UNDO_STAY;
        entry->reason = "secret";
        entry->overwriter = NULL;
        return;
    }
    if (!undo_verdict_is_restored(entry)) {
        mark_drop(call, entry);
    }
    undo_verdict_set(&policy, entry);
    if (undo_entry_writes(entry) && undo->right == UNDO_WRITES_SOME &&
        !kv_has(call, GRANTS_RIGHT_WRITE, grants_scope_key(entry->key.at, entry->key.n))) {
        entry->action = UNDO_STAY;
        entry->reason = "forbidden";
    }
}

static bool bytes_keep(struct arena *arena, struct kv_bytes *bytes)
{
    bytes->at = arena_copy(arena, bytes->at, bytes->n);
    return bytes->at != NULL;
}

/* Copies the entry's key and values into the arena. Returns false if out of memory. */
static bool entry_keep(struct arena *arena, struct undo_entry *entry)
{
    if (!bytes_keep(arena, &entry->key)) {
        return false;
    }
    if (entry->overwriter != NULL) {
        entry->overwriter = arena_copy(arena, entry->overwriter, sizeof(*entry->overwriter));
        if (entry->overwriter == NULL) {
            return false;
        }
    }
    entry->now.key = entry->then.key = entry->key;
    return bytes_keep(arena, &entry->now.value) && bytes_keep(arena, &entry->then.value);
}

static size_t change_bytes(const struct undo_entry *entry)
{
    return undo_entry_writes(entry) ? CHANGE_OVERHEAD_BYTES + entry->key.n + entry->then.value.n
                                    : 0;
}

/* Counts the entry, and keeps what a write or a response needs of it. Returns false if out of
 * memory. */
static bool finding_add(struct kv_call *call, struct undo_entry entry)
{
    const struct kv_undo *undo = call->context;
    struct undo_findings *findings = undo->search.findings;
    const bool has_named_enough =
        !undo->search.may_pause && findings->n - undo_changes_count(findings) >= UNDO_KEYS_MAX;

    findings->counts[entry.action]++;
    findings->bytes += change_bytes(&entry);
    if (!undo_entry_writes(&entry)) {
        if (entry.action == UNDO_NOTHING || has_named_enough) {
            return true;
        }
        entry.then = (struct kv_row){0};
    }
    if (entry.action != UNDO_STAY) {
        entry.overwriter = NULL;
    }
    if (!undo->shows_values && !(undo_entry_writes(&entry) && has_format_rule(call, entry.key))) {
        entry.now.value.n = 0;
    }
    if (!entry_keep(&call->kept, &entry) ||
        !arena_reserve(&call->kept, &findings->entries, findings->n, &findings->capacity,
                       sizeof(entry))) {
        return false;
    }
    findings->entries[findings->n++] = entry;
    return true;
}

void undo_search_hold(struct undo_findings *findings, struct undo_entry *entry, const char *reason)
{
    findings->bytes -= change_bytes(entry);
    findings->counts[entry->action]--;
    findings->counts[UNDO_STAY]++;
    entry->action = UNDO_STAY;
    entry->reason = reason;
    entry->then = (struct kv_row){0};
}

/* Returns whether the entry's change fits into the step. The first change always does. */
static bool change_fits(const struct kv_undo *undo, const struct undo_entry *entry)
{
    const struct undo_search *search = &undo->search;
    const struct undo_findings *findings = search->findings;

    if (!undo_entry_writes(entry) || entry->is_written) {
        return true;
    }
    /* A repeated step takes no change behind the last that it has written. */
    if (undo->written != 0 && findings == &undo->findings) {
        return !search->may_pause || search->n_judged < search->written_end;
    }
    return undo_changes_count(findings) == 0 ||
           (undo_changes_count(findings) < UNDO_KEYS_MAX &&
            findings->bytes + change_bytes(entry) <= undo->bytes_max);
}

/* Goes on with the next page, or ends the search. A step that is half full ends, because much of
 * another page would be read in vain. */
static enum kv_step page_end(struct kv_call *call)
{
    struct undo_search *search = search_of(call);
    const bool is_cut = search->page_end.n > 0 && span_contains(&search->span, search->page_end);
    const struct kv_bytes next = is_cut ? search->page_end : search->span.to;

    if (next.n == 0 || (search->end.n > 0 && kv_bytes_compare(next, search->end) >= 0)) {
        return search_end(call, (struct kv_bytes){0});
    }
    if (search->may_pause && search->written_end == 0 &&
        (search->findings->n > UNDO_KEYS_MAX / 2 || call->kept.bytes >= STEP_BYTES ||
         clock_now_ms() >= search->until_ms)) {
        return search_end(call, next);
    }
    search->span.from = (struct kv_bytes){memmove(search->from, next.at, next.n), next.n};
    return kv_go(call, page_ask, KV_STEP_YIELD);
}

/* Takes a wanted version that the page lacked. */
static enum kv_step version_taken(struct kv_call *call)
{
    struct undo_search *search = search_of(call);
    struct undo_entry *entry = &search->page[search->n_judged];

    if (call->status != 0) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    const struct history_versions *found = &call->reply->history->versions;
    const struct history_version *version = found->versions;
    entry->first = 0;
    entry->lacks_then = found->n == 0 && found->oldest > 1;
    if (entry->lacks_then && !entry->is_overwritten) {
        call->oldest = found->oldest;
        return fail_at(call, KV_COMPACTED, entry->key);
    }
    if (found->n > 0 && !version->deleted) {
        entry->then = (struct kv_row){.value = {version->value, version->value_len},
                                      .create_revision = version->created,
                                      .mod_revision = version->revision,
                                      .version = version->version,
                                      .flags = version->flags,
                                      .expires_ms = version->expires_ms,
                                      .claims = version->claims};
    }
    return page_judge(call);
}

/* Finds the keys of the page that an earlier attempt of this request has written. */
static void written_mark(struct kv_undo *undo)
{
    struct undo_search *search = &undo->search;

    for (size_t i = 0; i < search->n; i++) {
        struct undo_entry *entry = &search->page[i];
        entry->is_written |= undo->scope == UNDO_KEY || entry->now.mod_revision == undo->written;
        search->written_end = entry->is_written ? i + 1 : search->written_end;
    }
}

static enum kv_step page_judge(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    struct undo_search *search = &undo->search;

    if (search->n_judged == 0 && undo->written != 0) {
        written_mark(undo);
    }
    for (; search->n_judged < search->n; search->n_judged++) {
        struct undo_entry *entry = &search->page[search->n_judged];
        const struct kv_bytes key = entry->key;
        if (entry->is_unchosen) {
            search->findings->n_unchosen++;
            continue;
        }
        if (entry->lacks_then && entry->first != 0) {
            return kv_submit(call, replica_history_new(key.at, key.n, entry->first, 1, 1),
                             version_taken);
        }
        entry_judge(call, entry);
        if (entry->action == UNDO_LEAVE && undo->scope == UNDO_KEY) {
            return fail_at(call, KV_REFUSED, key);
        }
        if (search->only_shrinks && !entry->is_written &&
            (!undo_entry_writes(entry) || undo_quotas_growth(entry) >= 0)) {
            continue;
        }
        if (!change_fits(undo, entry)) {
            return search->may_pause ? search_end(call, key) : kv_fail(call, KV_TOO_MANY_OPS);
        }
        if (!finding_add(call, *entry)) {
            return kv_fail_memory(call);
        }
    }
    return page_end(call);
}

/* Makes room for a page of at most `n` keys. Returns false if out of memory. */
static bool page_open(struct kv_call *call, size_t n)
{
    struct undo_search *search = search_of(call);

    search->n = search->n_judged = search->written_end = 0;
    search->page = arena_take(&call->work, (n + 1) * sizeof(*search->page));
    return search->page != NULL;
}

static bool is_wanted(const struct kv_undo *undo, struct kv_bytes key)
{
    return undo->only.n == 0 || kv_rows_find(undo->only.rows, undo->only.n, key) != NULL;
}

/* ---- A page from two lists ---- */

static enum kv_step list_ask(struct kv_call *call, struct kv_span span, uint64_t at,
                             kv_resume *then)
{
    call->fetch = (struct fetch){.span = span,
                                 .at = at,
                                 .values = true,
                                 .is_past = at != 0,
                                 .keep = UNDO_KEYS_MAX / 2,
                                 .bytes_enough = PAGE_BYTES,
                                 .bytes_max = SIZE_MAX,
                                 .peeks = true,
                                 .then = then};
    return fetch_begin(call);
}

/* Merges the present rows with the earlier ones, as far as both lists reach. */
static enum kv_step present_listed(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    struct undo_search *search = &undo->search;
    const struct kv_rows *now = &call->fetch.rows, *then = &search->earlier;

    if (call->fetch.is_lost) {
        return fetch_lost(call, page_ask);
    }
    if (call->fetch.next.n > 0) {
        search->page_end = call->fetch.next;
        search->earlier.n = kv_rows_before(then->rows, then->n, search->page_end);
    }
    if (!page_open(call, now->n + then->n)) {
        return kv_fail_memory(call);
    }
    for (size_t i = 0, k = 0; i < now->n || k < then->n;) {
        const int order = i == now->n    ? 1
                          : k == then->n ? -1
                                         : kv_bytes_compare(now->rows[i].key, then->rows[k].key);
        struct undo_entry entry = {.key = order <= 0 ? now->rows[i].key : then->rows[k].key};
        if (order <= 0) {
            entry.now = now->rows[i++];
        }
        if (order >= 0) {
            entry.then = then->rows[k++];
        }
        entry.is_overwritten = entry.now.mod_revision > undo->until;
        if (entry.now.mod_revision != entry.then.mod_revision && is_wanted(undo, entry.key)) {
            search->page[search->n++] = entry;
        }
    }
    return page_judge(call);
}

static enum kv_step earlier_listed(struct kv_call *call)
{
    struct undo_search *search = search_of(call);
    struct kv_span span = search->span;

    if (call->fetch.is_lost) {
        return kv_fail(call, KV_COMPACTED);
    }
    search->earlier = call->fetch.rows;
    search->page_end = call->fetch.next;
    span.to = search->page_end.n > 0 ? search->page_end : span.to;
    return list_ask(call, span, 0, present_listed);
}

/* ---- A page of one named key ---- */

static enum kv_step key_taken(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    struct undo_entry *entry = &undo->search.page[0];
    struct fetch *fetch = &call->fetch;

    if (fetch->is_unreadable) {
        entry->is_damaged = true;
        *fetch = (struct fetch){.span = undo->span,
                                .avoids_value = true,
                                .keep = 1,
                                .bytes_max = SIZE_MAX,
                                .then = key_taken};
        return fetch_begin(call);
    }
    if (fetch->rows.n > 0) {
        entry->now = fetch->rows.rows[0];
    }
    entry->is_overwritten = undo->cursor.until != 0 && entry->now.mod_revision > undo->until;
    return page_judge(call);
}

static enum kv_step earlier_key_taken(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    struct undo_search *search = &undo->search;

    if (call->fetch.is_lost || call->fetch.rows.n == 0) {
        return fail_at(call, call->fetch.is_lost ? KV_COMPACTED : KV_KEY_NOT_FOUND, undo->key);
    }
    if (!page_open(call, 1)) {
        return kv_fail_memory(call);
    }
    search->page[search->n++] =
        (struct undo_entry){.key = undo->key, .then = call->fetch.rows.rows[0]};
    call->fetch = (struct fetch){.span = undo->span,
                                 .values = true,
                                 .keep = 1,
                                 .bytes_max = SIZE_MAX,
                                 .peeks = true,
                                 .tolerates_damage = true,
                                 .then = key_taken};
    return fetch_begin(call);
}

/* ---- A page from the history ---- */

static struct kv_row row_of_version(const struct history_change *version)
{
    if (version == NULL || version->deleted) {
        return (struct kv_row){0};
    }
    return (struct kv_row){
        .value = {version->value, version->value != NULL ? version->value_len : 0},
        .create_revision = version->created,
        .mod_revision = version->revision,
        .version = version->version,
        .flags = version->flags,
        .expires_ms = version->expires_ms,
        .claims = version->claims};
}

/* Copies the keys with a chosen change to the page. Returns false if out of memory. */
static bool changes_keep(struct kv_call *call, const struct history_changes *found)
{
    struct undo_search *search = search_of(call);
    struct kv_bytes key = {0};

    if (!page_open(call, found->n)) {
        return false;
    }
    for (size_t i = 0; i < found->n; i++) {
        const struct history_change *change = &found->changes[i];
        key = (struct kv_bytes){change->key, change->key_len};
        if (!is_wanted(call->context, key)) {
            continue;
        }
        struct undo_entry *entry = &search->page[search->n++];
        *entry = (struct undo_entry){.key = key,
                                     .now = row_of_version(change->latest),
                                     .then = row_of_version(change->previous),
                                     .first = change->revision,
                                     .overwriter = change->overwriter,
                                     .is_unchosen = change->revision == 0,
                                     .is_overwritten = change->overwriter != NULL,
                                     .has_compared = change->has_compared,
                                     .is_written = change->is_written,
                                     .lacks_then = change->existed && change->previous == NULL};
        if (change->is_unknown) {
            entry->is_unchosen = false;
            entry->is_unknown = entry->is_overwritten = entry->lacks_then = true;
        }
        if (!entry_keep(&call->work, entry)) {
            return false;
        }
    }
    return !found->is_cut || span_behind(&call->work, key, &search->page_end);
}

static enum kv_step changes_taken(struct kv_call *call)
{
    struct kv_undo *undo = call->context;

    if (call->status != 0 && !rebase_lacks_history(call)) {
        return kv_fail(call, KV_REPLICA);
    }
    if (call->status == 0 && call->reply->changes->upto > undo->cursor.since) {
        return changes_keep(call, call->reply->changes) ? page_judge(call) : kv_fail_memory(call);
    }
    if (!undo->search.compares_lists) {
        undo->search.compares_lists = true;
        return page_ask(call);
    }
    call->oldest = call->status == 0 ? call->reply->changes->oldest : 0;
    return kv_fail(call, KV_COMPACTED);
}

/* Copies the rows that are newer than changes->after into the query. Returns false if out of memory.
 */
static bool present_attach(struct history_changes *changes, const struct kv_rows *rows)
{
    changes->choice.from_versions = true;
    changes->changes = calloc(rows->n + 1, sizeof(*changes->changes));
    for (size_t i = 0; i < rows->n && changes->changes != NULL; i++) {
        const struct kv_row *row = &rows->rows[i];
        if (row->mod_revision <= changes->after) {
            continue;
        }
        char *key = malloc(row->key.n + row->value.n);
        if (key == NULL) {
            return false;
        }
        char *value = mempcpy(key, row->key.at, row->key.n);
        if (row->value.n > 0) {
            memcpy(value, row->value.at, row->value.n);
        }
        changes->changes[changes->n++] = (struct history_change){.key = key,
                                                                 .key_len = row->key.n,
                                                                 .value = value,
                                                                 .value_len = row->value.n,
                                                                 .revision = row->mod_revision,
                                                                 .created = row->create_revision,
                                                                 .version = row->version,
                                                                 .flags = row->flags,
                                                                 .expires_ms = row->expires_ms,
                                                                 .claims = row->claims};
    }
    return changes->changes != NULL;
}

/* Restricts the query to the keys of `only`. Returns false if out of memory. */
static bool only_attach(struct history_changes *changes, const struct kv_rows *only)
{
    size_t bytes = only->n * sizeof(*changes->parts);

    if (only->n == 0) {
        return true;
    }
    for (size_t i = 0; i < only->n; i++) {
        bytes += only->rows[i].key.n + 1;
    }
    changes->parts = calloc(1, bytes);
    if (changes->parts == NULL) {
        return false;
    }
    changes->n_parts = only->n;
    char *at = (char *)(changes->parts + only->n);
    for (size_t i = 0; i < only->n; i++) {
        const struct kv_bytes key = only->rows[i].key;
        changes->parts[i] = (struct history_span){at, at, key.n, key.n + 1};
        at = (char *)mempcpy(at, key.at, key.n) + 1;
    }
    return true;
}

/* With `compares_lists`, call->fetch has the present rows. */
static enum kv_step changes_ask(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    struct undo_search *search = &undo->search;
    const size_t bytes = number_min(PAGE_BYTES, budget_max(call->account.budget) / 32);

    if (search->compares_lists && call->fetch.is_lost) {
        return fetch_lost(call, page_ask);
    }
    if (!budget_account_reserve(&call->account, 2 * bytes)) {
        return kv_fail_memory(call);
    }
    if (search->compares_lists) {
        search->page_end = call->fetch.next;
    }
    const struct kv_bytes from = search->span.from;
    const struct kv_bytes to = search->page_end.n > 0 ? search->page_end : search->span.to;
    struct replica_operation *operation =
        replica_changes_new(from.at, from.n, to.at, to.n, undo->cursor.since, bytes);
    if (operation != NULL) {
        struct history_changes *changes = operation->changes;
        changes->kind = HISTORY_CHOICE;
        changes->keys_max = UNDO_KEYS_MAX;
        changes->with_erased = true;
        changes->detail = HISTORY_VALUES;
        changes->choice.until = undo->until;
        changes->choice.written = undo->written;
        changes->choice.author_len = undo->author.n;
        if (undo->author.n > 0) {
            memcpy(changes->choice.author, undo->author.at, undo->author.n);
        }
        if (!only_attach(changes, &undo->only) ||
            (search->compares_lists && !present_attach(changes, &call->fetch.rows))) {
            replica_operation_free(operation);
            operation = NULL;
        }
    }
    return kv_submit(call, operation, changes_taken);
}

/* Cuts search->span to the first readable part of the range that remains. Returns false if there is
 * none. So no cursor and no count depends on a key that the caller may not read. */
static bool part_choose(const struct kv_view *view, struct undo_search *search)
{
    const size_t i = view_find(view, search->span.from);

    if (i == view->n) {
        return false;
    }
    search->span.to = search->end;
    search->span = undo_search_overlap(search->span, &view->parts[i]);
    return span_contains(&search->span, search->span.from);
}

/* Lets search->span begin at the next key of `only`, if there is one. */
static void unwanted_skip(const struct kv_rows *only, struct undo_search *search)
{
    const size_t i = kv_rows_before(only->rows, only->n, search->span.from);

    if (i < only->n) {
        search->span.from = only->rows[i].key;
    }
}

static enum kv_step page_ask(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    struct undo_search *search = &undo->search;

    arena_clear(&call->work);
    arena_clear(&call->read);
    search->page_end = (struct kv_bytes){0};
    call->cause = 0;
    if (undo->scope == UNDO_KEY) {
        return list_ask(call, undo->span, undo->cursor.since, earlier_key_taken);
    }
    unwanted_skip(&undo->only, search);
    if (undo->until == undo->cursor.since || !part_choose(&undo->view, search)) {
        return search_end(call, (struct kv_bytes){0});
    }
    if (search->compares_lists && undo->is_rollback) {
        return list_ask(call, search->span, undo->cursor.since, earlier_listed);
    }
    if (search->compares_lists) {
        return list_ask(call, search->span, 0, changes_ask);
    }
    return changes_ask(call);
}

enum kv_step undo_search_begin(struct kv_call *call)
{
    struct undo_search *search = search_of(call);

    search->end = search->span.to;
    search->until_ms = clock_now_ms() + STEP_MS;
    return page_ask(call);
}

struct kv_span undo_search_overlap(struct kv_span span, const struct kv_span *other)
{
    if (kv_bytes_compare(span.from, other->from) < 0) {
        span.from = other->from;
    }
    if (other->to.n > 0 && (span.to.n == 0 || kv_bytes_compare(span.to, other->to) > 0)) {
        span.to = other->to;
    }
    return span;
}

struct undo_findings undo_search_slice(const struct undo_findings *findings, struct kv_bytes prefix)
{
    size_t first = 0, end = findings->n;

    while (first < end) {
        const size_t middle = first + (end - first) / 2;
        if (kv_bytes_compare(findings->entries[middle].key, prefix) < 0) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    while (end < findings->n && findings->entries[end].key.n >= prefix.n &&
           memcmp(findings->entries[end].key.at, prefix.at, prefix.n) == 0) {
        end++;
    }
    return (struct undo_findings){.entries = findings->entries + first, .n = end - first};
}
