/* Reads a key or a range of keys as a consistent snapshot at one revision. It checks no rights. The
 * functions run as steps of a call (call.h).
 *
 * A long range is read in pages. Rows that change meanwhile are corrected from the history, which
 * is called rebasing (rebase.h).
 */
#ifndef TIERKV_CORE_KV_FETCH_FETCH_H
#define TIERKV_CORE_KV_FETCH_FETCH_H

#include "core/kv/rebase.h"
#include "core/kv/request.h"

struct fetch {
    /* Input, set by the caller. */
    struct kv_span span;
    const struct kv_view *view; /* The parts of `span` to read; NULL for the whole span */
    uint64_t at;                /* The revision to read at; 0 for the current one */
    bool is_at_own; /* `at` is a recent revision that the server chose, not the client */
    bool values;
    /* The client has named `at` and will receive the values. So the fetch must check whether the
     * client may see earlier values of secret keys (secret.h). */
    bool is_past;
    /* If the client may not see an earlier value of a secret key, fail with KV_COMPACTED instead of
     * KV_DENIED. The client then lists again at the current revision. */
    bool relists;
    size_t keep; /* Most rows to return */
    /* If not NULL, replaces `keep`: only the rows selected by this request's sort order, filters
     * and limit are needed. All keys are still counted. */
    const struct kv_range *search;
    /* Keys that contain `separator` after their first `prefix_len` bytes are grouped into one row
     * per folder. The fetch stops once the rows have `bytes_enough` bytes (0: no limit), and fails
     * above `bytes_max`. `counts` asks for the number of keys in the whole span. `details` is
     * passed on to the engine's range read. */
    struct kv_bytes separator;
    size_t prefix_len, bytes_enough, bytes_max;
    bool counts, details;
    /* If a single key is absent, `revision` must be exact. Without this option, the key may have
     * been deleted just after `revision`. */
    bool wants_absence;
    bool borrows; /* The row of a single key may point into call->record */
    /* If the result is one small page, this option lets the rows point into that page. The rows are
     * then valid only until the call's next step. The fetch clears this flag if it copies the rows.
     */
    bool borrows_page;
    /* Read a single key with a range read, which is slower, but does not fail for a damaged value. */
    bool avoids_value;
    bool peeks; /* The lookup of a single key does not count as an access */
    /* If a single key's value cannot be read, set `is_unreadable` instead of failing. */
    bool tolerates_damage;
    bool ignores_changes; /* Do not rebase: the rows may then come from different revisions */
    kv_resume *then;

    /* Output. */
    bool is_lost; /* There is no result, because the history lacks the needed changes */
    bool is_unreadable;
    bool is_cached;      /* See cached_rows.h */
    bool is_inexact;     /* The rows or the count may not match `revision` */
    bool is_cut;         /* More rows were counted or matched than `rows` holds */
    struct kv_rows rows; /* Sorted by key */
    size_t bytes;        /* Approximate size of the keys and values in `rows` */
    /* With `counts`, the number of keys in the span; otherwise the number of rows. */
    uint64_t count;
    struct kv_bytes next; /* The key at which to continue the list; empty at its end */
    uint64_t revision;    /* The rows are as of this revision */
    uint64_t present;     /* The store's current revision */

    kv_resume *then_cached; /* Private to cached_rows.c, which saves `then` here */

    /* Private to the files fetch*.c. */
    kv_resume *found;
    bool describes;      /* The next KV_STEP_GET needs no value. versions.c sets this too */
    struct kv_span rest; /* The range that remains to be read or counted */
    struct kv_rows page; /* The page that is being rebased back, in call->scratch */
    size_t n_pages;
    size_t n_read;    /* Number of rows of call->range that are used */
    bool is_page_cut; /* The last page was used only in part */

    /* Private to fetch_search.c. */
    struct kv_rows best; /* The candidates for the result so far, in call->scratch */
    size_t best_bytes;   /* Size of call->scratch after `best` was last trimmed */
    bool has_only_keys;  /* The rows of `best` came from the order cache */
    /* These two save `span` and `at` while a row of `best` is looked up. */
    struct kv_span asked_span;
    uint64_t asked_at;
    struct kv_span below; /* For a descending read, the keys before the current window */
    unsigned n_rounds;    /* Windows begun, or waits for the order cache */
    uint64_t order_id;    /* The order that this read is building, or 0 */

    /* Private to fetch_count.c. */
    struct fetch_marked *marked; /* Set while the count builds on a cached one */
};

/* Starts the read that call->fetch describes. Its input fields must be set, and all others must be
 * zero. The rows are allocated in the call's arenas. */
enum kv_step fetch_begin(struct kv_call *call);
/* Like fetch_begin(), for a span of one key, but continues with `found`. The result is
 * call->record, which is NULL if the key is absent. Without `values` it may be a description
 * (tiers/description.h). This node must already have applied the wanted revision. */
enum kv_step fetch_key(struct kv_call *call, kv_resume *found);
/* Handles fetch->is_lost. A read at a named revision fails with KV_COMPACTED. A read at the current
 * revision restarts with `again` a few times, and then fails with KV_ANSWER_TOO_LARGE. */
enum kv_step fetch_lost(struct kv_call *call, kv_resume *again);

#endif
