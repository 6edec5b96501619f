/* Takes back chosen changes of keys: the computation behind revert and rollback.
 *
 * A change is *chosen* if its revision is after `since` and at most `until`, and if it is by
 * `author`. history/query/choice.h has the rule by which a key goes back, or *stays*. A key also stays
 * if the caller lacks a right on it, or if it would add a violation of a rule. A rollback chooses all
 * changes since a revision.
 *
 * One call is one *step*: it looks at keys in their order, and writes at most one revision. A
 * cursor leads to the next step, so no node remembers anything between two steps. A key that is
 * already as wanted is not written. So a new request finishes an interrupted undo.
 *
 * The checks of whole schemas and of quotas also serve any other set of changes: kv_undo_check().
 */
#ifndef TIERKV_CORE_KV_UNDO_UNDO_H
#define TIERKV_CORE_KV_UNDO_UNDO_H

#include "core/kv/call.h"
#include "core/kv/undo/undo_verdict.h"
#include "core/kv/view.h"

/* The most changes of one step. An undo that may not take steps also names at most this many keys
 * that it does not change. */
#define UNDO_KEYS_MAX COMMAND_OPS_MAX

/* An undo in steps passes over its keys several times. A dry run makes only the first pass. */
enum undo_pass {
    UNDO_CHECKING,
    UNDO_SHRINKING, /* Only if a quota is nearly full: writes the changes that free space */
    UNDO_WRITING,
    UNDO_PASSES
};

/* A cursor adds up this many quotas that cover its key. Only the writes check further ones. */
#define UNDO_GROWTHS_MAX 8

/* How much the checked steps add under one quota. The numbers wrap around below 0. */
struct undo_growth {
    uint64_t rule; /* The rule's version */
    uint64_t bytes, keys;
    /* Only the cursor of given changes carries the following. */
    uint64_t dip_bytes;               /* How far the sum of the puts alone is below its peak */
    uint64_t lacks_bytes, lacks_keys; /* Not 0 if the leader would refuse a step in key order */
};

struct undo_cursor {
    enum undo_pass pass;
    uint64_t since;
    uint64_t until;            /* In the first step, 0 stands for the present revision */
    uint64_t n_changes, bytes; /* What the earlier steps of this pass have found to write */
    struct kv_bytes from;      /* The first key to look at; empty for the beginning */
    bool shrinks_first;        /* The pass UNDO_SHRINKING is needed */
    size_t n_growths;
    struct undo_growth growths[UNDO_GROWTHS_MAX];
};

/* What was found in a range of keys. It lies in call->kept. */
struct undo_findings {
    /* In key order: the keys to change, and those that stay or are left out. */
    struct undo_entry *entries;
    size_t n, capacity;
    size_t counts[UNDO_ACTIONS];
    size_t n_unchosen;    /* Keys that have only changes of other authors */
    size_t bytes;         /* The size of the changes in a command */
    struct kv_bytes next; /* The first key that was not looked at; empty if none is left */
};

static inline size_t undo_changes_count(const struct undo_findings *findings)
{
    return findings->counts[UNDO_PUT] + findings->counts[UNDO_DELETE];
}

/* A search for the keys of a range that have chosen changes. Private to the files of the undo. */
struct undo_search {
    struct kv_span span; /* The range that remains; for each page it is cut to a readable part */
    struct undo_findings *findings;
    bool may_pause;    /* A full step ends the search, instead of failing it */
    bool only_shrinks; /* Only the changes that free space are wanted */
    kv_resume *then;

    struct kv_bytes end; /* The end of the whole range */
    uint64_t until_ms;
    bool compares_lists;     /* The history lacks the changes, but may have the versions */
    struct undo_entry *page; /* Keys that wait for their verdict, in call->work */
    size_t n, n_judged;
    size_t written_end;       /* The index behind the page's last key with `is_written`, or 0 */
    struct kv_bytes page_end; /* The first key after the page; empty if none is left */
    struct kv_rows earlier;   /* With `compares_lists`: the page's rows at `since` */
    char from[TIERS_LONG_KEY_BYTES_MAX + 1];
};

enum undo_scope {
    UNDO_PREFIX, /* The keys with a prefix that the caller may read */
    UNDO_KEY,    /* The user has named the key, so it is written however busy it is, or refused */
    UNDO_GIVEN,  /* The changes of struct undo_given */
};

/* The mod_revision of the version that a given put would write. */
#define UNDO_GIVEN_REVISION UINT64_MAX

/* Changes that a client wants to have checked. */
struct undo_given {
    /* Input, sorted by key, with each key once. A delete has the mod_revision 0. For the quotas, a value is only a length. */
    struct kv_rows changes;
    bool is_for_quotas; /* Otherwise for the whole schemas */
    bool has_more;      /* Further steps follow, with greater keys */
    /* If not empty, only the schema of this rule is checked, and each put with a hint is a field. */
    struct kv_bytes rule;
    /* Unless `at` is NULL, stored keys with this prefix count as deleted. */
    struct kv_bytes replaced;
    bool is_typed; /* The puts keep the types of their file, whatever the schema wants */
    /* A document also fails for a violation that it has already, or if it cannot be checked. */
    bool is_strict;

    bool has_stored; /* Output: stored keys stay under the rule that was checked last */
    size_t n_sized;  /* Private: the findings whose present size is known */
};

struct kv_undo {
    /* Input. All bytes are borrowed. */
    enum undo_scope scope;
    struct kv_bytes key;    /* The key or the prefix */
    struct kv_rows only;    /* If it has rows, sorted: all other keys are ignored */
    struct kv_bytes author; /* A user or an author; empty for anybody */
    bool is_rollback;       /* The state at `since` is wanted, whichever changes led from there */
    bool is_dry, shows_values, in_steps, includes_transient, forces;
    bool is_continued; /* `cursor` comes from an earlier step */
    struct undo_cursor cursor;
    struct kv_origin origin;
    size_t bytes_max; /* The largest write */
    struct undo_given given;

    /* Output. */
    uint64_t until;
    struct undo_findings findings;
    bool is_checking;  /* The step has only checked what a later one will write */
    bool is_unchecked; /* The caller of a dry run may not write, so quotas were not checked */
    bool is_partial;   /* The caller may read only a part of the prefix */
    bool has_no_keys;  /* The prefix has neither changes nor keys */
    uint64_t written;  /* The revision of the step's write, or 0 */
    bool has_next;
    struct undo_cursor next;
    /* After a failure: the key or rule that has caused it, or empty. Valid until kv_call_answered(). */
    struct kv_bytes culprit;
    /* With KV_TOO_LARGE: the usage that the steps would reach. */
    struct {
        uint64_t amount, limit;
        const char *unit;
    } excess;

    /* Private to the files of the undo. */
    struct kv_span span;
    struct kv_view view; /* The readable parts of `span` */
    enum { UNDO_WRITES_NONE, UNDO_WRITES_SOME, UNDO_WRITES_ALL } right; /* On the keys of `span` */
    struct undo_search search;
    size_t findings_memory; /* What `findings` take of call->kept */
    struct undo_schemas *schemas;
};

/* Runs one step, like the functions of kv.h. Borrows `undo` as call->context. Needs
 * GRANTS_RIGHT_READ and GRANTS_RIGHT_WRITE on some of its keys, and obeys secret.h. A step with a
 * request id writes at most once. Further errors:
 *
 * - KV_COMPACTED: the history lacks the changes, or the earlier version of `culprit`.
 * - KV_FUTURE_REVISION: the store has not reached `since` or `until`.
 * - KV_TOO_MANY_OPS: the changes do not fit into one revision, and `in_steps` is not set.
 * - KV_TOO_LARGE: the steps together would exceed the quota of the rule `culprit`.
 * - KV_KEY_NOT_FOUND: the key of UNDO_KEY did not exist at `since`.
 * - KV_REFUSED: the key of UNDO_KEY had a lease, a lock or a TTL, and has ended.
 */
void kv_undo(struct kv_call *call, struct kv_undo *undo);

/* Checks undo->given, and writes nothing. The only other input is the growths in undo->cursor.
 *
 * - For the schemas, each key needs GRANTS_RIGHT_READ or GRANTS_RIGHT_WRITE. A document that fails gives
 *   REPLICA_BREAKS_RULE, and `is_unchecked` says that it could not be read.
 * - For the quotas, each key needs GRANTS_RIGHT_READ. The result is undo->next, or KV_TOO_LARGE if
 *   the steps would exceed a quota even with all deletes first.
 */
void kv_undo_check(struct kv_call *call, struct kv_undo *undo);

/* ---- Internal to src/core/kv ---- */

/* Starts the search that undo->search describes, up to its field `then` (undo_search.c). */
enum kv_step undo_search_begin(struct kv_call *call);
/* Returns the keys that both spans have. */
struct kv_span undo_search_overlap(struct kv_span span, const struct kv_span *other);
/* Keeps the key of an entry of `findings` from being written. */
void undo_search_hold(struct undo_findings *findings, struct undo_entry *entry, const char *reason);
/* Returns the entries whose keys have the prefix. */
struct undo_findings undo_search_slice(const struct undo_findings *findings,
                                       struct kv_bytes prefix);
/* Adds undo->findings to the growths in undo->next, and checks them. Continues with `then`
 * (undo_quotas.c). */
enum kv_step undo_quotas_check(struct kv_call *call, kv_resume *then);
/* Returns how many bytes the entry's change adds to a quota. */
int64_t undo_quotas_growth(const struct undo_entry *entry);
/* Finds the changes of undo->findings that add a violation of a rule. Their keys stay, unless the undo
 * is forced. Continues with `then` (undo_schemas.c). */
enum kv_step undo_schemas_check(struct kv_call *call, kv_resume *then);

#endif
