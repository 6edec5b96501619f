/* Copies the keys of another store into the cluster.
 *
 * A comparison reads all keys of both sides in their order, and writes what differs. It needs no memory of
 * earlier runs, so that an import can end anywhere and begin again. With --follow the changes after that state
 * follow. If the source has lost some of them, or the cluster a lease, the next comparison mends it.
 *
 * Either side may fail: with --follow the import waits for it, else up to --timeout. */
#include "cli/import/import.h"

#include "cli/import/retry.h"
#include "cli/import/source.h"
#include "cli/import/target.h"
#include "cli/options.h"
#include "cli/rows.h"

#include "client/call.h"
#include "common/progress.h"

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
    struct target target;
    bool deletes;  /* Also keys that the source lacks */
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

/* An exit code for a list of the cluster's keys that failed. TierKV's own errors all have a code. */
static int list_report(const struct cli *cli, int error)
{
    const long status = tierkv_client_status(cli->client);
    if ((status != 404 && status != 405) || cli->client->code[0] != '\0') {
        return cli_report(cli, error);
    }
    fprintf(stderr,
            "tierkv: the target does not speak TierKV's own API (status %ld): -e must name "
            "the cluster's http-listen, not a port for etcd or Consul\n",
            status);
    return CLI_REFUSED;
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
    enum source_status status = leases_renew(&copy->target.leases, copy->cli->client, copy->source);
    return status == SOURCE_AGAIN ? CLI_OK : source_code(copy, status);
}

/* ---- Comparison ---- */

/* Beside the rows, what shows that the source keeps the order of keys. */
struct comparison {
    struct rows rows;
    const struct tierkv_row *there, *here; /* NULL: no more */
    char *last;
    size_t last_len;
};

static int there_next(struct copy *copy, struct comparison *comparison)
{
    enum source_status status;
    const struct tierkv_row *row = comparison->there;
    if (row != NULL) {
        char *last = realloc(comparison->last, row->key_len + 1);
        if (last == NULL) {
            return cli_no_memory();
        }
        memcpy(last, row->key, row->key_len);
        comparison->last = last;
        comparison->last_len = row->key_len;
    }
    do {
        status = source_next(copy->source, &comparison->there);
        row = comparison->there;
        int code = status == SOURCE_ILLEGIBLE
                       ? target_refuse(&copy->target, row->key, row->key_len,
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

static int here_next(struct copy *copy, struct comparison *comparison)
{
    struct rows *rows = &comparison->rows;
    for (;;) {
        rows->status = 0;
        int code = rows_next(rows, &comparison->here);
        if (code == CLI_OK) {
            retry_reset(&copy->target.retry);
            return CLI_OK;
        }
        if (rows->status == TIERKV_GONE) { /* It was changed too much meanwhile */
            return TARGET_ANEW;
        }
        if (!retry_helps(rows->status) ||
            !retry_wait(&copy->target.retry, tierkv_client_error_text(copy->cli->client))) {
            return list_report(copy->cli, rows->status);
        }
    }
}

static bool is_equal(const struct tierkv_row *a, const struct tierkv_row *b)
{
    return a->value_len == b->value_len && memcmp(a->value, b->value, a->value_len) == 0 &&
           a->flags == b->flags && a->lease == b->lease && b->expires_ms == 0;
}

/* What the smallest key of both sides needs. */
static int key_step(struct copy *copy, struct comparison *comparison)
{
    const struct tierkv_row *there = comparison->there, *here = comparison->here;
    int order = there == NULL ? 1 : here == NULL ? -1 : row_compare(there, here), code = CLI_OK;
    if (order > 0 && copy->deletes) {
        code = target_delete(&copy->target, here);
    } else if (order < 0 || (order == 0 && !is_equal(there, here))) {
        code = target_put(&copy->target, there);
    } else if (order == 0) {
        copy->n_equal++;
        code = target_keep(&copy->target, there);
    }
    if (code == CLI_OK && order <= 0) {
        code = there_next(copy, comparison);
    }
    if (code == CLI_OK && order >= 0) {
        code = here_next(copy, comparison);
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

static int compare_once(struct copy *copy)
{
    struct comparison comparison = {0};
    enum source_status status;
    uint64_t began_ms = cli_now_ms(CLOCK_MONOTONIC);
    int code = target_flush(&copy->target); /* Or the rows of the cluster would lack it */
    if (code != CLI_OK) {
        return code;
    }
    copy->n_equal = 0;
    do {
        status = source_scan(copy->source);
    } while (source_again(copy, status));
    rows_open(&comparison.rows, copy->cli, copy->source->prefix, copy->source->prefix_len, 0);
    comparison.rows.options.level = TIERKV_LEVEL_CONSISTENT;
    comparison.rows.silent = true;
    code = source_code(copy, status);
    code = code == CLI_OK ? there_next(copy, &comparison) : code;
    code = code == CLI_OK ? here_next(copy, &comparison) : code;
    code = code == CLI_OK ? emptiness_check(copy, &comparison) : code;
    while (code == CLI_OK && (comparison.there != NULL || comparison.here != NULL) &&
           !import_is_ended()) {
        progress_show(0, 0, "import: %" PRIu64 " keys set, %" PRIu64 " deleted, %" PRIu64 " equal",
                      copy->target.n_set, copy->target.n_deleted, copy->n_equal);
        code = key_step(copy, &comparison);
        code = code == CLI_OK ? leases_tend(copy) : code;
    }
    if (code == CLI_OK || code == TARGET_ANEW) {
        int flushed = target_flush(&copy->target);
        code = flushed != CLI_OK ? flushed : code;
    }
    progress_clear();
    rows_close(&comparison.rows);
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

static int state_print(const struct copy *copy, uint64_t behind_ms)
{
    const struct target *target = &copy->target;
    const struct source *source = copy->source;
    if (copy->cli->json) {
        printf("{\"revision\":%" PRIu64 ",\"caught_up\":%s,\"behind_ms\":%" PRIu64
               ",\"set\":%" PRIu64 ",\"deleted\":%" PRIu64 ",\"equal\":%" PRIu64
               ",\"skipped\":%zu}\n",
               source->revision, copy->caught_up ? "true" : "false", behind_ms, target->n_set,
               target->n_deleted, copy->n_equal, target->n_skipped);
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
    return state_print(copy, now_ms - copy->current_ms);
}

/* ---- Changes ---- */

static int changes_apply(struct copy *copy, const struct tierkv_row *rows, size_t n)
{
    int code = CLI_OK;
    for (size_t i = 0; i < n && code == CLI_OK; i++) {
        if (i > 0 && rows[i].revision != rows[i - 1].revision) {
            code = target_divide(&copy->target);
        }
        if (code == CLI_OK) {
            code = rows[i].deleted ? target_delete(&copy->target, &rows[i])
                                   : target_put(&copy->target, &rows[i]);
        }
    }
    copy->changed_ms = n > 0 ? cli_now_ms(CLOCK_MONOTONIC) : copy->changed_ms;
    return code == CLI_OK ? target_divide(&copy->target) : code;
}

/* Takes the next changes. While more come at once, they are written together. */
static int follow_once(struct copy *copy)
{
    const struct tierkv_row *rows;
    size_t n;
    enum source_status status =
        source_follow(copy->source, copy->target.n > 0 ? 0 : WAIT_MS, &rows, &n);
    int code = status == SOURCE_OK ? changes_apply(copy, rows, n) : CLI_OK;
    if (code == CLI_OK && (status != SOURCE_OK || n == 0)) {
        code = target_flush(&copy->target);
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
    copy->retry.most_ms = copy->target.retry.most_ms = copy->target.lease_retry.most_ms =
        copy->cli->timeout_ms;
    int code = head_reach(copy);
    code = code == CLI_OK ? target_flush(&copy->target) : code;
    code = code == CLI_OK ? leases_tend(copy) : code;
    code = code == TARGET_ANEW ? compare_all(copy) : code;
    copy->caught_up = true;
    return code == CLI_OK ? state_print(copy, 0) : code;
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
                         .current_ms = cli_now_ms(CLOCK_MONOTONIC),
                         .retry = {.who = "the source", .most_ms = most_ms},
                         .target = {.cli = cli,
                                    .retry = {.who = "the cluster", .most_ms = most_ms},
                                    .lease_retry = {.who = "a server", .most_ms = most_ms}}};
    int code =
        cli->from_etcd != NULL ? etcd_open(cli, &copy.source) : consul_open(cli, &copy.source);
    if (code != CLI_OK) {
        return code;
    }
    copy.target.source = copy.source;
    if (cli->follow) {
        import_end_on_signals();
    }
    code = compare_all(&copy);
    if (code == CLI_OK && !cli->follow) {
        copy.caught_up = true;
        code = state_print(&copy, 0);
    } else if (code == CLI_OK) {
        code = follow(&copy);
    }
    target_close(&copy.target);
    source_close(copy.source);
    return code;
}
