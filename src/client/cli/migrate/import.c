/* The main loop that copies keys from etcd or Consul into the cluster, or from the cluster into
 * etcd. The steps are:
 *
 * - The *survey* is a read-only pass. It stops the run if that would undo a client's write since an
 *   earlier run caught up (baseline.h), or replace unrelated data (origin.h).
 * - A *comparison* scans both stores in key order, and writes only the differences. So a run can be
 *   interrupted anywhere, and repeated.
 * - With --follow, the source's later changes are copied as they arrive. If the source has dropped
 *   some changes, or the target has lost a lease, a step returns TARGET_ANEW, and another
 *   comparison runs.
 * - finish.c verifies the result.
 *
 * Keys that have a lease, lock or TTL of their own in the target are left alone. Without --delete,
 * --follow deletes only keys that were copied from this source. If the target has other keys at the
 * start, --follow also refuses to replace values that it has not copied.
 *
 * If either store is unavailable, --follow waits for it. Other runs wait up to --timeout.
 *
 * In this file, `there` is a key's row in the source, and `here` is its row in the target.
 */
#include "client/cli/migrate/import.h"

#include "base/array.h"
#include "client/cli/migrate/copy.h"
#include "client/cli/migrate/exposure.h"
#include "client/cli/migrate/extras.h"
#include "client/cli/migrate/origin.h"
#include "client/cli/migrate/revisions.h"
#include "client/cli/migrate/summary.h"
#include "client/cli/options.h"
#include "client/cli/prefix.h"
#include "client/cli/rows.h"
#include "client/library/call.h"

#include "base/progress.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_MS 100
/* The minimum interval between two progress lines. */
#define TELL_MS 10000
/* The run fails after this many consecutive comparisons had to be restarted. */
#define COMPARISONS_MAX 20

/* ---- Comparing all keys of both stores, and writing the differences ---- */

/* The state of one comparison. `last` is the source's previous key, which is kept to verify that
 * the source's keys are sorted. */
struct comparison {
    /* The current row of the source and of the target; NULL at the end of that scan. */
    const struct tierkv_row *there, *here;
    char *last;
    size_t last_len;
    struct origin_census census;
};

/* Advances to the source's next key, with retries. Fails if the keys are not in ascending order. */
static int next_source_key(struct copy *copy, struct comparison *comparison)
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
        if (status == SOURCE_ILLEGIBLE) {
            const int code = target_refuse(copy->target, row->key, row->key_len,
                                           "is not UTF-8, and the source does not tell its bytes");
            if (code != CLI_OK) {
                return code;
            }
        }
    } while (status == SOURCE_ILLEGIBLE || copy_source_again(copy, status));
    const struct tierkv_row last = {.key = comparison->last, .key_len = comparison->last_len};
    if (status == SOURCE_OK && comparison->there != NULL && last.key != NULL &&
        row_compare(&last, comparison->there) >= 0) {
        return cli_fail(CLI_FAILED, "%s does not answer with its keys in order",
                        copy->source->type->name);
    }
    return source_report(copy->source, status);
}

/* Processes the smaller of the two current keys, and advances each scan that was at this key. */
static int key_step(struct copy *copy, struct comparison *comparison)
{
    const struct tierkv_row *there = comparison->there, *here = comparison->here;
    const int order = there == NULL ? 1 : here == NULL ? -1 : row_compare(there, here);
    there = order <= 0 ? there : NULL;
    here = order >= 0 ? here : NULL;
    int code = CLI_OK;
    if (copy->is_surveyed) {
        code = copy_mend_key(copy, there, here);
    } else if (copy->baselines.n > 0) {
        code = copy_mend_survey(copy, there, here);
    }
    if (code != CLI_OK) {
        return code;
    }
    if (copy->cleared == 0 && here != NULL && transient_kind(here) == NULL) {
        code = origin_census_count(&comparison->census, copy->target, there, here);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (order <= 0) {
        code = next_source_key(copy, comparison);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (order >= 0) {
        return copy->target->type->next(copy->target, &comparison->here);
    }
    return CLI_OK;
}

/* Refuses to delete the target's keys if the source shows no key at all, unless --force is given.
 * Otherwise a wrong prefix, a token without rights, or a source that has lost its data would wipe
 * the target. */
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
    return cli_fail(CLI_REFUSED,
                    "%s shows no key%s%s, and %s has some. They are not deleted: check the source, "
                    "or go on with --force",
                    copy->source->type->name,
                    copy->source->prefix_len > 0 ? " that begins with " : "", copy->source->prefix,
                    copy->target->type->name);
}

static bool survey_goes_on(const struct copy *copy, const struct comparison *comparison)
{
    return copy->baselines.n > 0 ? comparison->here != NULL || comparison->there != NULL
                                 : copy->cleared == 0 && comparison->here != NULL;
}

/* Runs the read-only pass (the survey). It looks in the target for keys that did not come from the
 * source, and for clients' writes that the copy would undo. Returns TARGET_ANEW if it found no
 * obstacle but has advanced the scans of the two stores, which must then restart. */
static int survey_take(struct copy *copy, struct comparison *comparison)
{
    int code = baselines_read(&copy->baselines, copy->target);
    const bool is_empty = !survey_goes_on(copy, comparison);
    while (code == CLI_OK && survey_goes_on(copy, comparison) && !migrate_is_ended()) {
        progress_show(0, 0, "%" PRIu64 " keys are there already", comparison->census.n_common);
        code = key_step(copy, comparison);
    }
    progress_clear();
    copy->is_surveyed = code == CLI_OK && !survey_goes_on(copy, comparison);
    if (copy->is_surveyed && copy->cleared == 0) {
        code = origin_census_judge(&comparison->census, copy->target);
        copy->cleared = copy->target->scanned > 0 ? copy->target->scanned : 1;
    }
    return code == CLI_OK && !is_empty ? TARGET_ANEW : code;
}

/* Refuses a copy that would expose protected keys, or leave users or services behind. */
static int obstacles_check(struct copy *copy)
{
    if (copy->source->is_gone) {
        return CLI_OK;
    }
    const int code = exposure_check(copy->target, copy->baselines.other);
    if (code != CLI_OK || cli_copy_options.to_etcd != NULL) {
        return code;
    }
    return extras_copy(copy->cli, copy->source, EXTRAS_TRIAL);
}

int copy_begin(struct copy *copy)
{
    struct target *target = copy->target;
    if (copy->has_begun || migrate_is_ended()) {
        return CLI_OK;
    }
    int code = obstacles_check(copy);
    if (code != CLI_OK) {
        return code;
    }
    code = target->type->begin(target);
    copy->has_begun = code == CLI_OK;
    if (target->keeps_revisions) {
        /* Also delete the target's keys that the source lacks. That is safe here, because every key
         * in the target comes from an unfinished import of this source. */
        copy->deletes = true;
    }
    return code;
}

/* Starts the scans of both stores, and reads the first key of each. Then runs the checks that must
 * pass before anything is written, and prepares the target. */
static int start_comparison(struct copy *copy, struct comparison *comparison)
{
    enum source_status status;
    do {
        status = source_scan(copy->source);
    } while (copy_source_again(copy, status));
    int code = source_report(copy->source, status);
    if (code != CLI_OK) {
        return code;
    }
    code = next_source_key(copy, comparison);
    if (code != CLI_OK) {
        return code;
    }
    code = copy->target->type->scan(copy->target);
    if (code != CLI_OK) {
        return code;
    }
    code = copy->target->type->next(copy->target, &comparison->here);
    if (code != CLI_OK) {
        return code;
    }
    if (!copy->is_surveyed) {
        code = survey_take(copy, comparison);
        if (code != CLI_OK) {
            return code;
        }
    }
    code = emptiness_check(copy, comparison);
    if (code != CLI_OK) {
        return code;
    }
    return copy_begin(copy);
}

/* Reads both scans to their end, and passes the differences to the target. Keys with a lease are
 * written last. */
static int write_differences(struct copy *copy, struct comparison *comparison)
{
    int code;
    while ((comparison->there != NULL || comparison->here != NULL) && !migrate_is_ended()) {
        progress_show(0, 0, "%" PRIu64 " keys set, %" PRIu64 " deleted, %" PRIu64 " equal",
                      copy->target->n_set, copy->target->n_deleted, copy->target->n_equal);
        code = key_step(copy, comparison);
        if (code != CLI_OK) {
            return code;
        }
        code = target_leases_tend(copy->target, false);
        if (code != CLI_OK) {
            return code;
        }
    }
    code = leased_write(&copy->leased, copy->target);
    if (code != CLI_OK || migrate_is_ended()) {
        return code;
    }
    return target_leases_tend(copy->target, true);
}

/* Runs one comparison. Returns TARGET_ANEW if it must be restarted. */
static int compare_once(struct copy *copy)
{
    struct comparison comparison = {0};
    uint64_t began_ms = cli_now_ms(CLOCK_MONOTONIC);
    /* Write buffered changes first, so that the target's scan sees them. */
    int code = target_flush(copy->target);
    if (code != CLI_OK) {
        return code;
    }
    copy->target->n_equal = copy->target->n_extra = 0;
    copy->target->leases.round++;
    copy->target->leases.list_ms = 0;
    server_check_quotas_clear(&copy->forecast);
    lock_contenders_clear(&copy->contenders);
    code = start_comparison(copy, &comparison);
    if (code == CLI_OK) {
        code = write_differences(copy, &comparison);
    }
    leased_clear(&copy->leased);
    if (code == CLI_OK || code == TARGET_ANEW) {
        int flushed = target_flush(copy->target);
        code = flushed != CLI_OK ? flushed : code;
    }
    progress_clear();
    free(comparison.last);
    if (code == CLI_OK && !migrate_is_ended()) {
        copy->compared = copy->is_whole = true;
        copy->has_lost_watch = false;
        copy->whole_revision = copy->source->revision;
        copy->current_ms = copy->changed_ms = began_ms;
    }
    return code;
}

int copy_compare(struct copy *copy)
{
    copy->is_whole = false;
    backlog_clear(&copy->backlog);
    for (unsigned i = 0; i < COMPARISONS_MAX; i++) {
        int code = compare_once(copy);
        if (code != TARGET_ANEW || migrate_is_ended()) {
            return code == TARGET_ANEW ? CLI_OK : code;
        }
    }
    return cli_fail(CLI_UNAVAILABLE,
                    "the comparison had to begin anew %d times; copy parts with --prefix. %s",
                    COMPARISONS_MAX, copy->source->error);
}

/* ---- Recording and printing the progress ---- */

int copy_state_print(const struct copy *copy, uint64_t behind_ms, bool is_last)
{
    const struct target *target = copy->target;
    const struct source *source = copy->source;
    if (copy->cli->json) {
        printf("{\"revision\":%" PRIu64 ",\"caught_up\":%s,\"behind_ms\":%" PRIu64
               ",\"set\":%" PRIu64 ",\"deleted\":%" PRIu64 ",\"equal\":%" PRIu64 ",\"skipped\":%zu",
               source->revision, copy->caught_up ? "true" : "false", behind_ms, target->n_set,
               target->n_deleted, copy->target->n_equal, target->n_skipped);
        if (is_last) {
            summary_print(true);
        }
        puts("}");
        return cli_print_finish();
    }
    if (copy->cli->dry_run) {
        printf("dry run with revision %" PRIu64 " of %s, nothing was written", source->revision,
               source->type->name);
    } else if (copy->caught_up) {
        printf("%s revision %" PRIu64 " of %s", copy->cli->follow ? "caught up with" : "copied",
               source->revision, source->type->name);
    } else {
        printf("at most %.1f s behind %s, at its revision %" PRIu64, (double)behind_ms / 1000,
               source->type->name, source->revision);
    }
    printf(": %" PRIu64 " %s set, %" PRIu64 " deleted, %" PRIu64 " %s equal", target->n_set,
           target->n_set == 1 ? "key" : "keys", target->n_deleted, copy->target->n_equal,
           copy->target->n_equal == 1 ? "was" : "were");
    if (target->n_skipped > 0) {
        printf(", %zu skipped", target->n_skipped);
    }
    if (is_last) {
        summary_print(false);
    }
    putchar('\n');
    return cli_print_finish();
}

/* If the target has caught up with the source, writes the buffered changes, and stores the
 * revisions of both stores in the cluster (see baseline.h). This cannot wait until the end: a user
 * who reads "caught up" may move clients to the target, even if this process never finishes. If the
 * target still refuses other writers, the stored revisions tell a later run with --source-gone how
 * much was copied. */
static int progress_note(struct copy *copy)
{
    if (!copy->caught_up) {
        return CLI_OK;
    }
    const int code = copy_changes_take(copy, NULL, 0);
    if (code != CLI_OK) {
        return code;
    }
    return baselines_note(&copy->baselines, copy->target, !copy->target->keeps_revisions);
}

/* Updates copy->caught_up. Prints a progress line when the target first catches up, and after that
 * at most every TELL_MS. */
static int progress_tell(struct copy *copy)
{
    const struct source *source = copy->source;
    uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC);
    /* The target also counts as caught up if the source has sent no change for COPY_QUIET_MS. The
     * source's newest revision may belong to a key outside the copied prefix, so that change never
     * arrives. */
    copy->caught_up = source->attached && (source->revision == source->head ||
                                           now_ms - copy->changed_ms >= COPY_QUIET_MS);
    copy->current_ms = copy->caught_up ? now_ms : copy->current_ms;
    bool is_new =
        copy->caught_up != copy->told_caught_up || source->revision != copy->told_revision;
    bool is_first = copy->caught_up && copy->told_ms == 0;
    if (!is_first && (!is_new || now_ms - copy->told_ms < TELL_MS ||
                      (copy->told_ms == 0 && now_ms - copy->current_ms < TELL_MS))) {
        return CLI_OK;
    }
    const int code = progress_note(copy);
    if (code != CLI_OK) {
        return code;
    }
    copy->told_ms = now_ms;
    copy->told_revision = source->revision;
    copy->told_caught_up = copy->caught_up;
    return copy_state_print(copy, now_ms - copy->current_ms, false);
}

/* ---- Following changes ---- */

/* Runs the target's idle() callback until it has no more work, and keeps the leases alive in
 * between. */
static int idle(struct copy *copy)
{
    struct target *target = copy->target;
    bool has_more = target->type->idle != NULL;
    while (has_more && !migrate_is_ended()) {
        int code = target->type->idle(target, &has_more);
        if (code != CLI_OK) {
            return code;
        }
        code = target_leases_tend(target, false);
        if (code != CLI_OK) {
            return code;
        }
    }
    return CLI_OK;
}

int copy_changes_take(struct copy *copy, const struct tierkv_row *rows, size_t n)
{
    int code;
    if (n > 0) {
        code = copy_mend_changes(copy, rows, n);
    } else {
        code = copy_mend_backlog(copy);
    }
    copy->is_whole = copy->is_whole && code == CLI_OK;
    if (copy->is_whole && copy->backlog.n == 0) {
        copy->whole_revision = copy->source->revision;
    }
    return code;
}

/* Handles the result of source_follow(): applies the changes, or does idle work if there are none.
 * Pauses after a temporary failure. Renews leases only while the watch is established. */
static int handle_poll(struct copy *copy, enum source_status status, const struct tierkv_row *rows,
                       size_t n)
{
    int code = copy_changes_take(copy, rows, status == SOURCE_OK ? n : 0);
    if (code != CLI_OK) {
        return code;
    }
    if (status == SOURCE_OK && n == 0) {
        code = idle(copy);
        if (code != CLI_OK) {
            return code;
        }
    }
    if ((status == SOURCE_AGAIN || copy->source->attached) && copy_source_again(copy, status)) {
        status = SOURCE_OK;
    }
    code = source_report(copy->source, status);
    if (code != CLI_OK || !copy->source->attached) {
        return code;
    }
    return target_leases_tend(copy->target, false);
}

int copy_follow_once(struct copy *copy)
{
    const struct tierkv_row *rows = NULL;
    size_t n = 0;
    enum source_status status =
        source_follow(copy->source, copy->backlog.n > 0 ? 0 : WAIT_MS, &rows, &n);
    copy->has_lost_watch = copy->has_lost_watch || status != SOURCE_OK;
    const int code = handle_poll(copy, status, rows, n);
    /* Take the time only now, so that a slow write to the target does not make the source look
     * quiet. */
    if (n > 0) {
        copy->changed_ms = cli_now_ms(CLOCK_MONOTONIC);
    }
    if (code != CLI_OK) {
        return code;
    }
    return progress_tell(copy);
}

static int follow(struct copy *copy)
{
    int code = CLI_OK;
    while (code == CLI_OK && !migrate_is_ended()) {
        code = copy_follow_once(copy);
        if (code == TARGET_ANEW) {
            code = copy_compare(copy);
            if (code == CLI_OK && !migrate_is_ended()) {
                code = progress_tell(copy);
            }
        }
    }
    if (!migrate_is_ended()) {
        return code;
    }
    if (!copy->compared) {
        return cli_fail(CLI_NO, "ended before all keys were copied");
    }
    return copy_finish_follow(copy);
}

/* Opens the source and the target, and sets up their retries and leases. `etcd` is the client for
 * etcd, or NULL when importing from Consul. `most_ms` is the longest outage to wait for; 0 means no
 * limit. */
static int sides_open(struct copy *copy, struct source *etcd, uint64_t most_ms)
{
    struct cli *cli = copy->cli;
    const bool exports = cli_copy_options.to_etcd != NULL;
    copy->source = exports ? NULL : etcd;
    int code = CLI_OK;
    if (exports) {
        code = source_cluster_open(cli, &copy->source);
    } else if (etcd == NULL) {
        code = source_consul_open(cli, &copy->source);
    }
    if (code != CLI_OK) {
        return code;
    }
    if (exports) {
        code = target_etcd_open(etcd, &copy->target);
    } else {
        code = target_cluster_open(&copy->target);
    }
    if (code != CLI_OK) {
        return code;
    }
    struct target *target = copy->target;
    copy->baselines.other = exports ? etcd : copy->source;
    target->cli = cli;
    target->source = copy->source;
    const char *other = exports        ? cli_copy_options.to_etcd
                        : etcd != NULL ? cli_copy_options.from_etcd
                                       : cli_copy_options.from_consul;
    copy->retry = retry_make("the source", exports ? cli->endpoints : other, most_ms);
    target->retry = retry_make(target->type->name, exports ? other : cli->endpoints, most_ms);
    target->lease_retry =
        (struct retry){.who = "a server",
                       .most_ms = most_ms,
                       .met = true,
                       .n_endpoints = copy->retry.n_endpoints + target->retry.n_endpoints - 1};
    target->leases = (struct leases){.source = copy->source,
                                     .from = exports ? WORKER_SIDE_CLUSTER : WORKER_SIDE_ETCD,
                                     .to = exports ? WORKER_SIDE_ETCD : WORKER_SIDE_CLUSTER,
                                     .never_expire = &target->keeps_revisions,
                                     .is_dry = cli->dry_run};
    if (etcd != NULL) {
        target->leases.pool = worker_pool_open(cli, etcd, copy->source);
        if (target->leases.pool == NULL) {
            return cli_no_memory();
        }
    }
    return CLI_OK;
}

static int options_check(const struct cli *cli)
{
    if (cli_copy_options.no_raise && cli_copy_options.revisions != NULL) {
        return cli_usage_error("--no-raise and --revisions contradict each other", "");
    }
    if (cli_copy_options.source_gone && cli->dry_run) {
        return cli_usage_error("--source-gone has no dry run", "");
    }
    if (cli->delete &&cli_copy_options.only != NULL) {
        return prefix_check(cli, cli_copy_options.only);
    }
    return CLI_OK;
}

/* Runs the first comparison. Then finishes the copy, or follows the source's changes until the user
 * stops it. */
static int copy_run(struct copy *copy, bool follows)
{
    struct cli *cli = copy->cli;
    /* An import that preserves the source's revisions closes the cluster to writers, perhaps
     * without the user knowing. So such an import catches signals even without --follow, to reopen
     * the cluster before it exits. */
    if (follows || (revisions_may_be_kept(cli) && !cli->dry_run)) {
        migrate_end_on_signals();
    }
    int code = copy_compare(copy);
    const long foreign = cli->client->foreign_status;
    if (code == CLI_UNAVAILABLE && cli_copy_options.to_etcd == NULL && !copy->target->retry.met &&
        (foreign == 404 || foreign == 405)) {
        return cli_fail(CLI_REFUSED,
                        "the target does not speak TierKV's own API (status %ld): -e must name the "
                        "cluster's http-listen, not a port for etcd or Consul",
                        foreign);
    }
    if (code == CLI_UNAVAILABLE && copy->is_cut_off && !copy->has_begun && !migrate_is_ended()) {
        return copy_finish_earlier(copy);
    }
    if (code != CLI_OK) {
        return code;
    }
    if (!follows) {
        if (migrate_is_ended()) {
            return CLI_NO;
        }
        return copy_finish(copy);
    }
    if (cli_copy_options.to_etcd == NULL && !migrate_is_ended()) {
        code = extras_copy(cli, copy->source, EXTRAS_EARLY);
        if (code != CLI_OK) {
            return code;
        }
    }
    return follow(copy);
}

int import_copy(struct cli *cli)
{
    static struct copy copy;
    struct source *etcd = NULL;
    const bool follows = cli->follow && !cli->dry_run;
    /* An export always deletes exported keys that the cluster no longer has. Otherwise a released
     * lock would stay held in etcd. */
    copy = (struct copy){.cli = cli,
                         .deletes = cli->follow || cli->delete || cli_copy_options.to_etcd != NULL,
                         .cleared = cli->delete   ? UINT64_MAX
                                    : cli->follow ? 0
                                                  : 1,
                         .current_ms = cli_now_ms(CLOCK_MONOTONIC)};
    int code = options_check(cli);
    if (code != CLI_OK) {
        goto done;
    }
    if (cli_copy_options.from_consul == NULL) {
        code = source_etcd_open(cli, &etcd);
        if (code != CLI_OK) {
            goto done;
        }
    }
    code = sides_open(&copy, etcd, follows ? 0 : cli->timeout_ms);
    if (code != CLI_OK) {
        goto done;
    }
    code = copy_run(&copy, follows);
done:
    lock_contenders_clear(&copy.contenders);
    backlog_clear(&copy.backlog);
    server_check_quotas_clear(&copy.forecast);
    target_close(copy.target);
    source_close(copy.source != etcd ? copy.source : NULL);
    source_close(etcd);
    if (!follows) {
        migrate_signal_raise();
    }
    return code;
}

int import_export_copy(struct cli *cli, char **arguments, int n)
{
    if (n > 0 && cli_copy_options.only != NULL) {
        return cli_usage_error("export takes PREFIX or --prefix, not both", "");
    }
    cli_copy_options.only = n > 0 ? arguments[0] : cli_copy_options.only;
    return import_copy(cli);
}
