/* Copies the keys of another store into the cluster.
 *
 * A comparison reads all keys of both sides in their order, and writes what differs. It needs no memory of
 * earlier runs, so that an import can end anywhere and begin again. With --follow the changes after that state
 * follow. If the source has lost some of them, or the cluster a lease, the next comparison mends it.
 *
 * Keys with a lease, a lock or a TTL of the cluster's own stay. Without --delete, --follow deletes only keys that
 * were copied from this source: see origin.h. If there are others at its start, it writes nothing.
 *
 * Either side may fail: with --follow the import waits for it, else up to --timeout. */
#include "client/cli/import/import.h"

#include "base/array.h"
#include "client/cli/import/backlog.h"
#include "client/cli/import/extras.h"
#include "client/cli/import/origin.h"
#include "client/cli/import/retry.h"
#include "client/cli/import/source.h"
#include "client/cli/import/summary.h"
#include "client/cli/import/target.h"
#include "client/cli/options.h"
#include "client/cli/rows.h"

#include "base/progress.h"
#include "client/library/call.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_MS 100
/* The source tells of changes sooner than that. */
#define QUIET_MS 300
/* Between two lines about the progress. */
#define TELL_MS 10000
/* In a row, of which none comes to its end. */
#define COMPARISONS_MAX 20

struct copy {
    struct cli *cli;
    struct source *source;
    struct retry retry; /* With the source */
    struct target *target;
    struct backlog backlog;
    bool deletes; /* Also keys that the source lacks */
    /* At this revision the cluster had only copies and keys of the source. 0: a census must tell */
    uint64_t cleared;
    bool has_begun;
    bool compared; /* At least once */
    bool is_whole; /* No change up to the source's `revision` was dropped */
    uint64_t n_equal;
    /* Progress */
    bool caught_up;
    uint64_t changed_ms; /* When the last change came */
    uint64_t current_ms; /* When the cluster last had the state that the source had */
    uint64_t told_ms, told_revision;
    bool told_caught_up;
};

/* Whether to call the source again. Else it answered, or the failure is final. */
static bool source_again(struct copy *copy, enum source_status status)
{
    if (status == SOURCE_AGAIN) {
        return retry_wait(&copy->retry, copy->source->error);
    }
    retry_reset(&copy->retry);
    return false;
}

/* An exit code or TARGET_ANEW. */
static int source_code(const struct copy *copy, enum source_status status)
{
    if (status == SOURCE_OK) {
        return CLI_OK;
    }
    if (status == SOURCE_ANEW) {
        return TARGET_ANEW;
    }
    if (!import_is_ended()) {
        fprintf(stderr, "tierkv: %s\n", copy->source->error);
    }
    return status == SOURCE_AGAIN ? CLI_UNAVAILABLE : CLI_REFUSED;
}

/* A renewal that finds no server is repeated by the next call. */
static int leases_tend(struct copy *copy)
{
    if (copy->target->keeps_revisions) {
        return CLI_OK;
    }
    enum source_status status =
        leases_renew(&copy->target->leases, copy->cli->client, copy->source);
    return status == SOURCE_AGAIN ? CLI_OK : source_code(copy, status);
}

/* ---- Comparison ---- */

/* Beside the rows, what shows that the source keeps the order of keys. */
struct comparison {
    const struct tierkv_row *there, *here; /* NULL: no more */
    char *last;
    size_t last_len;
    struct census census;
};

static int there_next(struct copy *copy, struct comparison *comparison)
{
    enum source_status status;
    const struct tierkv_row *row = comparison->there;
    if (row != NULL) {
        if (!array_resize(&comparison->last, row->key_len + 1)) {
            return cli_no_memory();
        }
        memcpy(comparison->last, row->key, row->key_len);
        comparison->last_len = row->key_len;
    }
    do {
        status = source_next(copy->source, &comparison->there);
        row = comparison->there;
        int code = status == SOURCE_ILLEGIBLE
                       ? target_refuse(copy->target, row->key, row->key_len,
                                       "is not UTF-8, and the source does not tell its bytes")
                       : CLI_OK;
        if (code != CLI_OK) {
            return code;
        }
    } while (status == SOURCE_ILLEGIBLE || source_again(copy, status));
    const struct tierkv_row last = {.key = comparison->last, .key_len = comparison->last_len};
    if (status == SOURCE_OK && comparison->there != NULL && last.key != NULL &&
        row_compare(&last, comparison->there) >= 0) {
        fprintf(stderr, "tierkv: %s does not answer with its keys in order\n",
                copy->source->type->name);
        return CLI_FAILED;
    }
    return source_code(copy, status);
}

static bool is_equal(const struct tierkv_row *a, const struct tierkv_row *b)
{
    return a->value_len == b->value_len && memcmp(a->value, b->value, a->value_len) == 0 &&
           a->flags == b->flags && a->lease == b->lease && b->expires_ms == 0;
}

/* Finds whether a transient key of the cluster is one that an import has given a lease of the source. */
static int lease_is_copied(struct copy *copy, const struct tierkv_row *here, bool *ret_is)
{
    *ret_is = false;
    if (here->holder != 0 || here->expires_ms != 0 || copy->source->type->lease_ttl == NULL) {
        return CLI_OK;
    }
    enum origin origin = ORIGIN_UNKNOWN;
    const int code = copy->target->type->origin_find(copy->target, here, &origin);
    *ret_is = origin == ORIGIN_OWN;
    if (code != CLI_OK || *ret_is || origin == ORIGIN_OTHER) {
        return code;
    }
    enum source_status status;
    uint64_t seconds = 0;
    do {
        status = source_lease_ttl(copy->source, here->lease, &seconds);
    } while (source_again(copy, status));
    *ret_is = seconds > 0;
    return source_code(copy, status);
}

/* The source lacks the key. */
static int key_delete(struct copy *copy, const struct tierkv_row *here)
{
    const char *why = "has a lease, a lock or a TTL in the cluster, so it is not deleted";
    bool is_own = true;
    int code = CLI_OK;
    if (transient_kind(here) != NULL) {
        code = lease_is_copied(copy, here, &is_own);
    } else if (here->revision > copy->cleared ||
               (copy->cleared != UINT64_MAX && target_may_have_skipped(copy->target, here))) {
        enum origin origin = ORIGIN_UNKNOWN;
        code = copy->target->type->origin_find(copy->target, here, &origin);
        is_own = origin == ORIGIN_OWN;
        why = "is not known to be a copy, so it is not deleted";
    }
    return code != CLI_OK ? code
           : is_own       ? target_delete(copy->target, here, here->revision)
                          : target_leave(copy->target, here, why);
}

/* `here` NULL: the cluster lacks the key. */
static int key_put(struct copy *copy, const struct tierkv_row *there, const struct tierkv_row *here)
{
    bool is_own = true;
    int code = CLI_OK;
    if (here != NULL && transient_kind(here) != NULL &&
        (here->lease != there->lease || here->holder != 0 || here->expires_ms != 0)) {
        code = lease_is_copied(copy, here, &is_own);
    }
    if (code == CLI_OK && !is_own && row_equal(there, here, true)) {
        return target_leave(copy->target, here,
                            "has the same value, and keeps its lease, lock or TTL in the cluster");
    }
    return code != CLI_OK ? code
           : is_own       ? target_put(copy->target, there, here != NULL ? here->revision : 0)
                          : target_refuse(copy->target, there->key, there->key_len,
                                          "has a lease, a lock or a TTL in the cluster");
}

/* What a key needs. One of the rows is NULL if that side lacks the key. */
static int key_mend(struct copy *copy, const struct tierkv_row *there,
                    const struct tierkv_row *here)
{
    if (there == NULL) {
        return copy->deletes ? key_delete(copy, here) : CLI_OK;
    }
    if (there->holder != 0) {
        return target_leave(copy->target, there, "is the lock of a session, and may end with it");
    }
    if (here == NULL || !is_equal(there, here)) {
        return key_put(copy, there, here);
    }
    copy->n_equal++;
    return target_keep(copy->target, there, here->revision);
}

/* The same for the census, which writes nothing. */
static int key_count(struct copy *copy, struct census *census, const struct tierkv_row *there,
                     const struct tierkv_row *here)
{
    if (there == NULL) {
        return transient_kind(here) == NULL ? census_extra(census, copy->target, here) : CLI_OK;
    }
    census->n_common += here != NULL;
    return CLI_OK;
}

/* Takes the smallest key of both sides. */
static int key_step(struct copy *copy, struct comparison *comparison)
{
    const struct tierkv_row *there = comparison->there, *here = comparison->here;
    const int order = there == NULL ? 1 : here == NULL ? -1 : row_compare(there, here);
    there = order <= 0 ? there : NULL;
    here = order >= 0 ? here : NULL;
    int code = copy->cleared == 0 ? key_count(copy, &comparison->census, there, here)
                                  : key_mend(copy, there, here);
    if (code == CLI_OK && order <= 0) {
        code = there_next(copy, comparison);
    }
    if (code == CLI_OK && order >= 0) {
        code = copy->target->type->next(copy->target, &comparison->here);
    }
    return code;
}

/* A wrong prefix, a token without rights or a source that has lost its data would delete everything. */
static int emptiness_check(const struct copy *copy, const struct comparison *comparison)
{
    if (comparison->there == NULL && !copy->compared) {
        fprintf(
            stderr,
            "tierkv: nothing to copy. If there should be keys, check the prefix and your rights\n");
    }
    if (comparison->there != NULL || comparison->here == NULL || !copy->deletes ||
        copy->cli->force) {
        return CLI_OK;
    }
    fprintf(
        stderr,
        "tierkv: %s shows no key%s%s, and the cluster has some. They are not deleted: check the "
        "source, or go on with --force\n",
        copy->source->type->name, copy->source->prefix_len > 0 ? " that begins with " : "",
        copy->source->prefix);
    return CLI_REFUSED;
}

/* Reads the cluster's keys to their end. TARGET_ANEW: the import may begin. */
static int census_take(struct copy *copy, struct comparison *comparison)
{
    const bool is_empty = comparison->here == NULL;
    int code = CLI_OK;
    while (code == CLI_OK && comparison->here != NULL && !import_is_ended()) {
        progress_show(0, 0, "import: %" PRIu64 " keys are there already",
                      comparison->census.n_common);
        code = key_step(copy, comparison);
    }
    progress_clear();
    if (code == CLI_OK && comparison->here == NULL) {
        code = census_judge(&comparison->census);
        copy->cleared = copy->target->scanned > 0 ? copy->target->scanned : 1;
    }
    return code == CLI_OK && !is_empty ? TARGET_ANEW : code;
}

static int copy_begin(struct copy *copy)
{
    struct target *target = copy->target;
    if (copy->has_begun || import_is_ended()) {
        return CLI_OK;
    }
    const int code = target->type->begin != NULL ? target->type->begin(target) : CLI_OK;
    copy->has_begun = code == CLI_OK;
    return code;
}

static int compare_once(struct copy *copy)
{
    struct comparison comparison = {0};
    enum source_status status;
    uint64_t began_ms = cli_now_ms(CLOCK_MONOTONIC);
    int code = target_flush(copy->target); /* Or the rows of the cluster would lack it */
    if (code != CLI_OK) {
        return code;
    }
    copy->n_equal = 0;
    do {
        status = source_scan(copy->source);
    } while (source_again(copy, status));
    code = source_code(copy, status);
    code = code == CLI_OK ? there_next(copy, &comparison) : code;
    code = code == CLI_OK ? copy->target->type->scan(copy->target) : code;
    code = code == CLI_OK ? copy->target->type->next(copy->target, &comparison.here) : code;
    code = code == CLI_OK && copy->cleared == 0 ? census_take(copy, &comparison) : code;
    code = code == CLI_OK ? emptiness_check(copy, &comparison) : code;
    code = code == CLI_OK ? copy_begin(copy) : code;
    while (code == CLI_OK && (comparison.there != NULL || comparison.here != NULL) &&
           !import_is_ended()) {
        progress_show(0, 0, "import: %" PRIu64 " keys set, %" PRIu64 " deleted, %" PRIu64 " equal",
                      copy->target->n_set, copy->target->n_deleted, copy->n_equal);
        code = key_step(copy, &comparison);
        code = code == CLI_OK ? leases_tend(copy) : code;
    }
    if (code == CLI_OK || code == TARGET_ANEW) {
        int flushed = target_flush(copy->target);
        code = flushed != CLI_OK ? flushed : code;
    }
    progress_clear();
    free(comparison.last);
    if (code == CLI_OK && !import_is_ended()) {
        copy->compared = copy->is_whole = true;
        copy->current_ms = copy->changed_ms = began_ms;
    }
    return code;
}

static int compare_all(struct copy *copy)
{
    copy->is_whole = false;
    backlog_clear(&copy->backlog);
    for (unsigned i = 0; i < COMPARISONS_MAX; i++) {
        int code = compare_once(copy);
        if (code != TARGET_ANEW || import_is_ended()) {
            return code == TARGET_ANEW ? CLI_OK : code;
        }
    }
    fprintf(stderr,
            "tierkv: the comparison had to begin anew %d times; copy parts with --prefix. %s\n",
            COMPARISONS_MAX, copy->source->error);
    return CLI_UNAVAILABLE;
}

/* ---- Progress ---- */

static int state_print(const struct copy *copy, uint64_t behind_ms, bool is_last)
{
    const struct target *target = copy->target;
    const struct source *source = copy->source;
    if (copy->cli->json) {
        printf("{\"revision\":%" PRIu64 ",\"caught_up\":%s,\"behind_ms\":%" PRIu64
               ",\"set\":%" PRIu64 ",\"deleted\":%" PRIu64 ",\"equal\":%" PRIu64 ",\"skipped\":%zu",
               source->revision, copy->caught_up ? "true" : "false", behind_ms, target->n_set,
               target->n_deleted, copy->n_equal, target->n_skipped);
        if (is_last) {
            summary_print(true);
        }
        puts("}");
        return cli_print_finish();
    }
    if (copy->caught_up) {
        printf("%s revision %" PRIu64 " of %s", copy->cli->follow ? "caught up with" : "copied",
               source->revision, source->type->name);
    } else {
        printf("at most %.1f s behind %s, at its revision %" PRIu64, (double)behind_ms / 1000,
               source->type->name, source->revision);
    }
    printf(": %" PRIu64 " %s set, %" PRIu64 " deleted, %" PRIu64 " %s equal", target->n_set,
           target->n_set == 1 ? "key" : "keys", target->n_deleted, copy->n_equal,
           copy->n_equal == 1 ? "was" : "were");
    if (target->n_skipped > 0) {
        printf(", %zu skipped", target->n_skipped);
    }
    if (is_last) {
        summary_print(false);
    }
    putchar('\n');
    return cli_print_finish();
}

/* Looks whether the cluster has what the source has, and tells it now and then. */
static int progress_tell(struct copy *copy)
{
    const struct source *source = copy->source;
    uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC);
    /* The newest revision may be that of a key that is not copied. */
    copy->caught_up = source->attached &&
                      (source->revision == source->head || now_ms - copy->changed_ms >= QUIET_MS);
    copy->current_ms = copy->caught_up ? now_ms : copy->current_ms;
    bool is_new =
        copy->caught_up != copy->told_caught_up || source->revision != copy->told_revision;
    bool is_first = copy->caught_up && copy->told_ms == 0;
    if (!is_first && (!is_new || now_ms - copy->told_ms < TELL_MS ||
                      (copy->told_ms == 0 && now_ms - copy->current_ms < TELL_MS))) {
        return CLI_OK;
    }
    copy->told_ms = now_ms;
    copy->told_revision = source->revision;
    copy->told_caught_up = copy->caught_up;
    return state_print(copy, now_ms - copy->current_ms, false);
}

/* The target has all that the source has. */
static int copy_end(struct copy *copy)
{
    struct target *target = copy->target;
    const int code = target->type->end != NULL ? target->type->end(target) : CLI_OK;
    if (code == CLI_OK) {
        extras_copy(copy->cli, copy->source, true);
    }
    copy->caught_up = true;
    return code == CLI_OK ? state_print(copy, 0, true) : code;
}

/* ---- Changes ---- */

/* Treats each key as a comparison does. */
static int backlog_write(struct copy *copy)
{
    struct backlog *backlog = &copy->backlog;
    int code =
        copy->target->type->look_up(copy->target, backlog->changes, backlog->stored, backlog->n);
    for (size_t i = 0; i < backlog->n && code == CLI_OK; i++) {
        const struct tierkv_row *here =
            backlog->stored[i].revision != 0 ? &backlog->stored[i] : NULL;
        if (!backlog->changes[i].deleted) {
            code = key_put(copy, &backlog->changes[i], here);
        } else if (here != NULL) {
            code = key_delete(copy, here);
        }
    }
    backlog_clear(backlog);
    return code == CLI_OK ? target_flush(copy->target) : code;
}

static int changes_apply(struct copy *copy, const struct tierkv_row *rows, size_t n)
{
    int code = CLI_OK;
    for (size_t i = 0; i < n && code == CLI_OK; i++) {
        if (rows[i].key_len <= TIERKV_LONG_KEY_BYTES_MAX) {
            code = backlog_add(&copy->backlog, &rows[i]);
        } else if (!rows[i].deleted) { /* The cluster cannot have it */
            code = key_put(copy, &rows[i], NULL);
        }
        if (code == CLI_OK && backlog_is_due(&copy->backlog, i + 1 == n || rows[i + 1].revision !=
                                                                               rows[i].revision)) {
            code = backlog_write(copy);
        }
    }
    copy->changed_ms = n > 0 ? cli_now_ms(CLOCK_MONOTONIC) : copy->changed_ms;
    return code;
}

/* Takes the next changes. While more come at once, they are written together. */
static int follow_once(struct copy *copy)
{
    const struct tierkv_row *rows;
    size_t n;
    enum source_status status =
        source_follow(copy->source, copy->backlog.n > 0 ? 0 : WAIT_MS, &rows, &n);
    int code = status == SOURCE_OK ? changes_apply(copy, rows, n) : CLI_OK;
    if (code == CLI_OK && (status != SOURCE_OK || n == 0)) {
        code = backlog_write(copy);
    }
    if (code == CLI_OK && (status == SOURCE_AGAIN || copy->source->attached)) {
        status = source_again(copy, status) ? SOURCE_OK : status;
    }
    code = code == CLI_OK ? source_code(copy, status) : code;
    if (code == CLI_OK && copy->source->attached) {
        code = leases_tend(copy);
    }
    return code == CLI_OK ? progress_tell(copy) : code;
}

/* Takes changes until the cluster has the revision that the source has now. TARGET_ANEW: they do not show
 * that, for example because the last one was outside the prefix. */
static int head_reach(struct copy *copy)
{
    struct source *source = copy->source;
    if (!copy->is_whole || source->type->head_read == NULL ||
        source->type->head_read(source) != SOURCE_OK || source->head < source->revision) {
        return TARGET_ANEW;
    }
    const uint64_t head = source->head;
    int code = CLI_OK;
    copy->changed_ms = cli_now_ms(CLOCK_MONOTONIC);
    while (code == CLI_OK && source->revision < head) {
        code = cli_now_ms(CLOCK_MONOTONIC) - copy->changed_ms < QUIET_MS ? follow_once(copy)
                                                                         : TARGET_ANEW;
    }
    return code;
}

/* The user has ended the import, and will send clients to the cluster. It must have all that they have written. */
static int follow_finish(struct copy *copy)
{
    import_resume();
    copy->retry.most_ms = copy->target->retry.most_ms = copy->target->lease_retry.most_ms =
        copy->cli->timeout_ms;
    int code = head_reach(copy);
    code = code == CLI_OK ? backlog_write(copy) : code;
    code = code == CLI_OK ? leases_tend(copy) : code;
    code = code == TARGET_ANEW ? compare_all(copy) : code;
    return code == CLI_OK ? copy_end(copy) : code;
}

static int follow(struct copy *copy)
{
    int code = CLI_OK;
    while (code == CLI_OK && !import_is_ended()) {
        code = follow_once(copy);
        if (code == TARGET_ANEW) {
            code = compare_all(copy);
            code = code == CLI_OK && !import_is_ended() ? progress_tell(copy) : code;
        }
    }
    if (!import_is_ended()) {
        return code;
    }
    if (!copy->compared) {
        fprintf(stderr, "tierkv: ended before all keys were copied\n");
        return CLI_NO;
    }
    copy->is_whole = copy->is_whole && code == CLI_OK;
    return follow_finish(copy);
}

int import_copy(struct cli *cli)
{
    static struct copy copy;
    uint64_t most_ms = cli->follow ? 0 : cli->timeout_ms;
    copy = (struct copy){.cli = cli,
                         .deletes = cli->follow || cli->delete,
                         .cleared = cli->follow && !cli->delete &&!cli->force ? 0 : UINT64_MAX,
                         .current_ms = cli_now_ms(CLOCK_MONOTONIC),
                         .retry = {.who = "the source", .most_ms = most_ms}};
    int code =
        cli->from_etcd != NULL ? etcd_open(cli, &copy.source) : consul_open(cli, &copy.source);
    code = code == CLI_OK ? cluster_target_open(&copy.target) : code;
    if (code != CLI_OK) {
        source_close(copy.source);
        return code;
    }
    copy.target->cli = cli;
    copy.target->source = copy.source;
    copy.target->retry = (struct retry){.who = copy.target->type->name, .most_ms = most_ms};
    copy.target->lease_retry = (struct retry){.who = "a server", .most_ms = most_ms};
    if (cli->follow) {
        import_end_on_signals();
    }
    code = compare_all(&copy);
    if (code == CLI_OK && !cli->follow) {
        code = copy_end(&copy);
    } else if (code == CLI_OK) {
        extras_copy(cli, copy.source, false);
        code = follow(&copy);
    }
    backlog_clear(&copy.backlog);
    target_close(copy.target);
    source_close(copy.source);
    return code;
}
