/* Copies the keys of another store into the cluster, or those of the cluster into etcd.
 *
 * A comparison reads all keys of both sides in their order, and writes what differs. So an import can end
 * anywhere and begin again. After one that has caught up, it undoes no writes of others: see baseline.h.
 * With --follow the changes after that state follow. If the source has lost some of them, or the target a lease, the
 * next comparison mends it.
 *
 * Keys with a lease, a lock or a TTL of the target's own stay. Without --delete, --follow deletes only keys that
 * were copied from this source: see origin.h. If there are others at its start, it writes nothing.
 *
 * Either side may fail: with --follow the import waits for it, else up to --timeout. */
#include "client/cli/import/import.h"

#include "base/array.h"
#include "client/cli/import/copy.h"
#include "client/cli/import/extras.h"
#include "client/cli/import/origin.h"
#include "client/cli/import/summary.h"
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
    } while (status == SOURCE_ILLEGIBLE || copy_source_again(copy, status));
    const struct tierkv_row last = {.key = comparison->last, .key_len = comparison->last_len};
    if (status == SOURCE_OK && comparison->there != NULL && last.key != NULL &&
        row_compare(&last, comparison->there) >= 0) {
        fprintf(stderr, "tierkv: %s does not answer with its keys in order\n",
                copy->source->type->name);
        return CLI_FAILED;
    }
    return source_report(copy->source, status);
}

/* A key of the census, which writes nothing. */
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
    int code = copy->is_surveyed       ? mend_key(copy, there, here)
               : copy->baselines.n > 0 ? mend_survey(copy, there, here)
                                       : CLI_OK;
    if (code == CLI_OK && copy->cleared == 0) {
        code = key_count(copy, &comparison->census, there, here);
    }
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
    fprintf(stderr,
            "tierkv: %s shows no key%s%s, and %s has some. They are not deleted: check the "
            "source, or go on with --force\n",
            copy->source->type->name, copy->source->prefix_len > 0 ? " that begins with " : "",
            copy->source->prefix, copy->target->type->name);
    return CLI_REFUSED;
}

static bool survey_goes_on(const struct copy *copy, const struct comparison *comparison)
{
    return copy->baselines.n > 0 ? comparison->here != NULL || comparison->there != NULL
                                 : copy->cleared == 0 && comparison->here != NULL;
}

/* Looks for foreign keys and conflicts, and writes nothing. TARGET_ANEW: it has read keys, and the import may begin. */
static int survey_take(struct copy *copy, struct comparison *comparison)
{
    int code = baselines_read(&copy->baselines, copy->target);
    const bool is_empty = !survey_goes_on(copy, comparison);
    while (code == CLI_OK && survey_goes_on(copy, comparison) && !import_is_ended()) {
        progress_show(0, 0, "%" PRIu64 " keys are there already", comparison->census.n_common);
        code = key_step(copy, comparison);
    }
    progress_clear();
    copy->is_surveyed = code == CLI_OK && !survey_goes_on(copy, comparison);
    if (copy->is_surveyed && copy->cleared == 0) {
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
    if (target->keeps_revisions) { /* All its keys are from an unfinished import of this source */
        copy->deletes = true;
    }
    return code;
}

static int compare_once(struct copy *copy)
{
    struct comparison comparison = {0};
    enum source_status status;
    uint64_t began_ms = cli_now_ms(CLOCK_MONOTONIC);
    int code = target_flush(copy->target); /* Or the rows of the target would lack it */
    if (code != CLI_OK) {
        return code;
    }
    copy->target->n_equal = copy->target->n_extra = 0;
    copy->target->leases.round++;
    copy->target->leases.list_ms = 0;
    forecast_clear(&copy->forecast);
    do {
        status = source_scan(copy->source);
    } while (copy_source_again(copy, status));
    code = source_report(copy->source, status);
    code = code == CLI_OK ? there_next(copy, &comparison) : code;
    code = code == CLI_OK ? copy->target->type->scan(copy->target) : code;
    code = code == CLI_OK ? copy->target->type->next(copy->target, &comparison.here) : code;
    code = code == CLI_OK && !copy->is_surveyed ? survey_take(copy, &comparison) : code;
    code = code == CLI_OK ? emptiness_check(copy, &comparison) : code;
    code = code == CLI_OK ? copy_begin(copy) : code;
    while (code == CLI_OK && (comparison.there != NULL || comparison.here != NULL) &&
           !import_is_ended()) {
        progress_show(0, 0, "%" PRIu64 " keys set, %" PRIu64 " deleted, %" PRIu64 " equal",
                      copy->target->n_set, copy->target->n_deleted, copy->target->n_equal);
        code = key_step(copy, &comparison);
        code = code == CLI_OK ? target_leases_tend(copy->target, false) : code;
    }
    code = code == CLI_OK ? leased_write(&copy->leased, copy->target) : code;
    code = code == CLI_OK && !import_is_ended() ? target_leases_tend(copy->target, true) : code;
    leased_clear(&copy->leased);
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

/* A user who reads "caught up" may send clients to an open target, even if this process never reaches its end. */
static int progress_note(struct copy *copy)
{
    if (!copy->caught_up || copy->target->keeps_revisions) {
        return CLI_OK;
    }
    const int code = copy->backlog.n > 0 ? mend_backlog(copy) : CLI_OK;
    return code == CLI_OK ? baselines_note(&copy->baselines, copy->target) : code;
}

/* Looks whether the target has what the source has, and tells it now and then. */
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
    const int code = progress_note(copy);
    if (code != CLI_OK) {
        return code;
    }
    copy->told_ms = now_ms;
    copy->told_revision = source->revision;
    copy->told_caught_up = copy->caught_up;
    return state_print(copy, now_ms - copy->current_ms, false);
}

/* Tells the last line whether the cluster checks rights, or only warns. */
static void rights_tell(const struct copy *copy, bool is_last)
{
    json_t *auth = NULL;
    const char *note = NULL;
    if (call_write(copy->cli->client, &(struct call){.method = "GET", .target = "/auth"}, &auth) ==
        0) {
        const bool checks = json_is_true(json_object_get(auth, "enabled"));
        note = checks ? "the cluster checks rights" : "the cluster checks no rights";
        if (!checks && copy->source->has_credentials) {
            fprintf(stderr,
                    "tierkv: warning: %s is read with credentials, but the cluster checks no "
                    "rights. Set the passwords and switch RBAC on before clients move\n",
                    copy->source->type->name);
        }
    } else if (tierkv_client_status(copy->cli->client) == 401 ||
               tierkv_client_status(copy->cli->client) == 403) {
        note = "the cluster checks rights";
    }
    if (is_last && note != NULL) {
        summary_note("%s", note);
    }
    json_decref(auth);
}

/* The target has all that the source has. */
static int copy_end(struct copy *copy)
{
    struct target *target = copy->target;
    int code = forecast_judge(&copy->forecast, copy->cli);
    if (target->leases.crew != NULL && (target->leases.is_hidden || copy->source->prefix_len > 0)) {
        summary_omit("leases without copied keys");
    }
    /* Clients may write as soon as the end is reached, even if this process does not live to see it. */
    code = code == CLI_OK ? baselines_note(&copy->baselines, target) : code;
    code = code == CLI_OK && target->type->end != NULL ? target->type->end(target) : code;
    code = code == CLI_OK && target->ended != 0 ? baselines_note(&copy->baselines, target) : code;
    if (code == CLI_OK && copy->cli->to_etcd == NULL) {
        extras_copy(copy->cli, copy->source, true);
        if (copy->cli->from_etcd != NULL) {
            summary_omit("earlier versions");
        }
        rights_tell(copy, true);
    }
    code = code == TARGET_ANEW ? source_report(copy->source, SOURCE_REFUSED) : code;
    copy->caught_up = true;
    return code == CLI_OK ? state_print(copy, 0, true) : code;
}

/* ---- Changes ---- */

/* Lets the target do its other work. */
static int idle(struct copy *copy)
{
    struct target *target = copy->target;
    bool has_more = target->type->idle != NULL;
    int code = CLI_OK;
    while (code == CLI_OK && has_more && !import_is_ended()) {
        code = target->type->idle(target, &has_more);
        code = code == CLI_OK ? target_leases_tend(target, false) : code;
    }
    return code;
}

/* Takes the next changes. While more come at once, they are written together. */
static int follow_once(struct copy *copy)
{
    const struct tierkv_row *rows;
    size_t n;
    enum source_status status =
        source_follow(copy->source, copy->backlog.n > 0 ? 0 : WAIT_MS, &rows, &n);
    int code = status == SOURCE_OK ? mend_changes(copy, rows, n) : CLI_OK;
    if (status == SOURCE_OK && n > 0) {
        copy->changed_ms = cli_now_ms(CLOCK_MONOTONIC);
    } else {
        code = mend_backlog(copy);
        code = code == CLI_OK && status == SOURCE_OK ? idle(copy) : code;
    }
    copy->is_cut_off = code == CLI_OK && status == SOURCE_AGAIN;
    if (code == CLI_OK && (status == SOURCE_AGAIN || copy->source->attached)) {
        status = copy_source_again(copy, status) ? SOURCE_OK : status;
    }
    code = code == CLI_OK ? source_report(copy->source, status) : code;
    if (code == CLI_OK && copy->source->attached) {
        code = target_leases_tend(copy->target, false);
    }
    return code == CLI_OK ? progress_tell(copy) : code;
}

/* Takes changes until the target has the revision that the source has now. TARGET_ANEW: they do not show
 * that, for example because the last one was outside the prefix. */
static int head_reach(struct copy *copy)
{
    struct source *source = copy->source;
    if (!copy->is_whole) {
        return TARGET_ANEW;
    }
    const enum source_status status = source->type->head_read != NULL
                                          ? source->type->head_read(source)
                                      : copy->is_cut_off ? SOURCE_AGAIN
                                                         : SOURCE_ANEW;
    /* Such a target serves nobody before its end, which must not depend on a source that is gone. */
    copy->is_cut_off = status == SOURCE_AGAIN && copy->target->keeps_revisions;
    if (copy->is_cut_off) {
        return CLI_OK;
    }
    if (status != SOURCE_OK || source->head < source->revision) {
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

/* The user has ended the import, and will send clients to the target. It must have all that they have written. */
static int follow_finish(struct copy *copy)
{
    import_resume();
    copy->retry.most_ms = copy->target->retry.most_ms = copy->target->lease_retry.most_ms =
        copy->cli->timeout_ms;
    int code = head_reach(copy);
    const bool is_gone = code == CLI_OK && copy->is_cut_off;
    code = code == CLI_OK ? mend_backlog(copy) : code;
    code = code == CLI_OK && !is_gone ? target_leases_tend(copy->target, true) : code;
    code = code == TARGET_ANEW ? compare_all(copy) : code;
    copy->source->attached = !is_gone;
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
    copy->is_whole = copy->is_whole && (code == CLI_OK || copy->is_cut_off);
    return follow_finish(copy);
}

/* `etcd` is the side that is etcd; NULL: none is. */
static int sides_open(struct copy *copy, struct source *etcd)
{
    struct cli *cli = copy->cli;
    const bool exports = cli->to_etcd != NULL;
    copy->source = exports ? NULL : etcd;
    int code = exports        ? cluster_source_open(cli, &copy->source)
               : etcd == NULL ? consul_open(cli, &copy->source)
                              : CLI_OK;
    if (code == CLI_OK) {
        code = exports ? etcd_target_open(etcd, &copy->target) : cluster_target_open(&copy->target);
    }
    if (code != CLI_OK) {
        return code;
    }
    struct target *target = copy->target;
    copy->baselines.other = exports ? etcd : copy->source;
    target->cli = cli;
    target->source = copy->source;
    target->retry = (struct retry){.who = target->type->name, .most_ms = copy->retry.most_ms};
    target->lease_retry =
        (struct retry){.who = "a server", .most_ms = copy->retry.most_ms, .met = true};
    target->leases =
        (struct leases){.crew = etcd != NULL ? crew_open(cli, etcd, copy->source) : NULL,
                        .source = copy->source,
                        .from = exports ? SIDE_CLUSTER : SIDE_ETCD,
                        .to = exports ? SIDE_ETCD : SIDE_CLUSTER,
                        .never_expire = &target->keeps_revisions,
                        .is_dry = cli->dry_run};
    return etcd != NULL && target->leases.crew == NULL ? cli_no_memory() : CLI_OK;
}

int import_copy(struct cli *cli)
{
    static struct copy copy;
    struct source *etcd = NULL;
    const bool follows = cli->follow && !cli->dry_run;
    /* An export always deletes its copies: a lock that was released must not be held in etcd. */
    copy = (struct copy){.cli = cli,
                         .deletes = cli->follow || cli->delete || cli->to_etcd != NULL,
                         .cleared = cli->delete   ? UINT64_MAX
                                    : cli->follow ? 0
                                                  : 1,
                         .current_ms = cli_now_ms(CLOCK_MONOTONIC),
                         .retry = {.who = "the source", .most_ms = follows ? 0 : cli->timeout_ms}};
    int code = cli->from_consul == NULL ? etcd_open(cli, &etcd) : CLI_OK;
    code = code == CLI_OK ? sides_open(&copy, etcd) : code;
    if (code == CLI_OK && follows) {
        import_end_on_signals();
    }
    code = code == CLI_OK ? compare_all(&copy) : code;
    if (code == CLI_OK && follows) {
        extras_copy(cli, copy.source, false);
        if (copy.source->has_credentials) {
            rights_tell(&copy, false);
        }
        code = follow(&copy);
    } else if (code == CLI_OK) {
        code = copy_end(&copy);
    }
    backlog_clear(&copy.backlog);
    forecast_clear(&copy.forecast);
    target_close(copy.target);
    source_close(copy.source != etcd ? copy.source : NULL);
    source_close(etcd);
    return code;
}

int export_copy(struct cli *cli, char **arguments, int n)
{
    if (cli->to_etcd == NULL) {
        return cli_usage_error(
            "--follow, --prefix, --delete, --skip, --force, --overwrite, --dry-run and the "
            "user of etcd are for --to-etcd",
            "");
    }
    if (cli->format != NULL || cli->to != NULL || cli->revision != 0 ||
        (n > 0 && cli->only != NULL)) {
        return cli_usage_error("--to-etcd takes one prefix, and no --format, --to or --revision",
                               "");
    }
    cli->only = n > 0 ? arguments[0] : cli->only;
    return import_copy(cli);
}
