/* Scans the keys of a prefix to search them, to total them by tier, or to find locks.
 *
 * The scan requests one page after another from the ranges that the caller may read. The storage
 * engine's threads read and search the pages; this file only collects the results. At a limit of
 * keys, bytes or time, the scan ends and returns a cursor. If users or roles have changed
 * meanwhile, it starts again.
 */
#include "core/kv/scan.h"

#include "base/clock.h"
#include "base/number.h"
#include "base/utf8.h"

#define PAGE_KEYS  4096
#define PAGE_BYTES (1u << 20)
/* Smaller page size, for when each key may cost a seek of the cold disk, or when the scan jumps
 * between the keys in scan->hints. */
#define PAGE_KEYS_FEW 64
#define SCAN_MS       1000
/* Bytes of context that an excerpt shows before and after the match. */
#define BEFORE_BYTES 32
#define BEHIND_BYTES 64

/* ---- Examining one key and its value ---- */

static bool is_inside_character(char byte)
{
    return (byte & 0xc0) == 0x80;
}

/* Returns a copy of the part of the value around the match, as valid UTF-8. The result's `at` is
 * NULL if out of memory. */
static struct kv_bytes excerpt_make(struct arena *arena, const struct tiers_row *row,
                                    size_t match_len)
{
    const char *value = row->value;
    const size_t match_end = row->match_at + match_len;
    size_t from = row->match_at - number_min(row->match_at, BEFORE_BYTES);
    size_t to = number_min(match_end + BEHIND_BYTES, row->value_len);

    while (from < row->match_at && is_inside_character(value[from])) {
        from++;
    }
    while (to > match_end && to < row->value_len && is_inside_character(value[to])) {
        to--;
    }
    char *excerpt = arena_copy(arena, value + from, to - from);
    if (excerpt != NULL) {
        utf8_repair(excerpt, to - from);
    }
    return (struct kv_bytes){excerpt, to - from};
}

/* Adds a row to the totals, and to the results if it matches. Returns false if out of memory. */
static bool row_examine(struct kv_call *call, struct kv_scan *scan, const struct tiers_row *row)
{
    struct kv_found *found = &scan->found;

    found->examined++;
    found->usage[row->tier].keys++;
    found->usage[row->tier].bytes += row->key_len + row->value_len;
    if (scan->kind == KV_SCAN_LOCKS ? row->claims.holder == 0 : !row->matches) {
        return true;
    }
    struct kv_row kept = row_of_page(row);
    kept.key.at = arena_copy(&call->work, row->key, row->key_len);
    kept.value = (struct kv_bytes){"", 0};
    if (row->value != NULL) {
        kept.value = excerpt_make(&call->work, row, scan->contains.n);
    }
    return kept.key.at != NULL && kept.value.at != NULL &&
           kv_rows_add(&call->work, &found->rows, kept);
}

/* ---- Reading the keys page by page ---- */

static enum kv_step walk_end(struct kv_call *call, struct kv_bytes next)
{
    struct kv_scan *scan = call->context;

    scan->found.next = (struct kv_bytes){"", next.n};
    if (next.n > 0) {
        scan->found.next.at = arena_copy(&call->work, next.at, next.n);
    }
    if (scan->found.next.at == NULL) {
        return kv_fail_memory(call);
    }
    return kv_go(call, scan->then != NULL ? scan->then : scan_finish, KV_STEP_AGAIN);
}

static enum kv_step page_taken(struct kv_call *call);

/* Requests the next page. Starting at `from`, skips to the next candidate key in scan->hints (if
 * set), and then to the next range that the caller may read. Ends the scan if nothing is left. */
static enum kv_step page_ask(struct kv_call *call, struct kv_bytes from)
{
    const struct kv_scan *scan = call->context;

    if (scan->hints != NULL) {
        const size_t hint = kv_rows_before(scan->hints->rows, scan->hints->n, from);
        if (hint == scan->hints->n) {
            return walk_end(call, (struct kv_bytes){0});
        }
        from = scan->hints->rows[hint].key;
    }
    const size_t at = view_find(&scan->view, from);
    if (at == scan->view.n) {
        return walk_end(call, (struct kv_bytes){0});
    }
    const struct kv_span *part = &scan->view.parts[at];
    from = kv_bytes_compare(from, part->from) > 0 ? from : part->from;
    call->range = (struct tiers_range){
        .space = TIERS_SPACE_USER,
        .from = from.at,
        .from_len = from.n,
        .to = part->to.at,
        .to_len = part->to.n,
        .keys_max = scan->kind == KV_SCAN_VALUES || scan->hints != NULL ? PAGE_KEYS_FEW : PAGE_KEYS,
        .bytes_max = PAGE_BYTES,
        .values = scan->kind == KV_SCAN_VALUES,
        .options = {.details = scan->kind != KV_SCAN_LOCKS,
                    .contains = {scan->contains.at, scan->contains.n}}};
    return kv_go(call, page_taken, KV_STEP_READ);
}

/* Examines the rows of a page, and then requests the next page unless a limit is reached. */
static enum kv_step page_taken(struct kv_call *call)
{
    struct kv_scan *scan = call->context;
    struct kv_found *found = &scan->found;
    const struct tiers_range *range = &call->range;
    struct kv_bytes key = {0}, next = {range->to, range->to_len};

    if (call->status != 0) {
        return kv_fail_with(call, KV_TIERS, call->status);
    }
    for (size_t i = 0; i < range->n; i++) {
        const struct tiers_row *row = &range->rows[i];
        key = (struct kv_bytes){row->key, row->key_len};
        found->bytes += row->key_len + (row->value != NULL ? row->value_len : 0);
        /* At the row limit, a scan for locks goes on until the next locked key. The cursor in the
         * response reveals the key at which the scan stopped, and the client may have the right to
         * see only locks. */
        const bool may_end = scan->kind != KV_SCAN_LOCKS || row->claims.holder != 0;
        if (found->examined == SCAN_KEYS_MAX ||
            (found->rows.n > 0 && found->rows.n == scan->limit && may_end) ||
            (found->examined > 0 && found->bytes > SCAN_BYTES_MAX)) {
            return walk_end(call, key);
        }
        if (!row_examine(call, scan, row)) {
            return kv_fail_memory(call);
        }
    }
    if (range->more && !span_behind(&call->work, key, &next)) {
        return kv_fail_memory(call);
    }
    if (next.n == 0 || (range->more && clock_now_ms() >= scan->until_ms)) {
        return walk_end(call, next);
    }
    return page_ask(call, next);
}

enum kv_step scan_walk(struct kv_call *call)
{
    struct kv_scan *scan = call->context;

    scan->found = (struct kv_found){0};
    scan->until_ms = clock_now_ms() + SCAN_MS;
    return page_ask(call, scan->from.n > 0 ? scan->from : scan->prefix);
}

/* ---- Starting and finishing a scan ---- */

/* Computes the ranges that the caller may see, checks its rights, and starts the walk. */
static enum kv_step attempt(struct kv_call *call)
{
    struct kv_scan *scan = call->context;
    const unsigned rights =
        scan->kind == KV_SCAN_LOCKS ? GRANTS_RIGHT_READ | GRANTS_RIGHT_LOCK : GRANTS_RIGHT_READ;
    struct kv_span span;

    kv_attempt(call, attempt);
    (void)kv_grants_changed(call);
    if (!span_of_prefix(&call->work, scan->prefix, &span) ||
        !view_make_for(&call->work, call->host->grants(call), call->identity, rights, &span,
                       &scan->view)) {
        return kv_fail_memory(call);
    }
    if ((scan->kind == KV_SCAN_USAGE || scan->view.n == 0) &&
        !kv_permit_span(call, rights, &span)) {
        return KV_STEP_DONE;
    }
    call->revision = kv_applied(call);
    if (scan->prepare != NULL) {
        return scan->prepare(call);
    }
    return scan_walk(call);
}

enum kv_step scan_finish(struct kv_call *call)
{
    if (kv_grants_changed(call)) {
        return kv_go(call, attempt, KV_STEP_AGAIN);
    }
    return KV_STEP_DONE;
}

static enum kv_step scan_begin(struct kv_call *call)
{
    return kv_fresh(call, attempt);
}

void kv_scan(struct kv_call *call, struct kv_scan *scan)
{
    call->peeks = true;
    call->context = scan;
    call->resume = scan_begin;
}
