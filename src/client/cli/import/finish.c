/* The last steps of a copy: see copy.h. Exit code 0 needs proof that the target has all that the source has.
 *
 * After --follow, the proof is a comparison of all keys. It needs no values if revisions are kept and the watch has
 * never broken since the last one. A source that was restored may have other values at the same revisions.
 *
 * A source that does not answer proves nothing: the copy then fails, unless the user passes --source-gone. Either way
 * it names the revision up to which the target is whole. */
#include "client/cli/import/copy.h"
#include "client/cli/import/extras.h"
#include "client/cli/import/summary.h"
#include "client/cli/rows.h"

#include "client/library/call.h"

#include <inttypes.h>

/* ---- The last line ---- */

void finish_rights_tell(const struct copy *copy, bool is_last)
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

static int target_end(struct copy *copy)
{
    struct target *target = copy->target;
    const bool is_gone = copy->source->is_gone, exports = copy_options.to_etcd != NULL;
    int code = forecast_judge(&copy->forecast, copy->cli);
    if (target->leases.crew != NULL && (target->leases.is_hidden || copy->source->prefix_len > 0)) {
        summary_omit("leases without copied keys");
    }
    /* Clients may write as soon as the end is reached, even if this process does not live to see it. */
    code = code == CLI_OK && !is_gone ? baselines_note(&copy->baselines, target, true) : code;
    code = code == CLI_OK && target->type->end != NULL ? target->type->end(target) : code;
    if (code == CLI_OK && target->ended != 0 && !(is_gone && exports)) {
        code = baselines_note(&copy->baselines, target, true);
    }
    if (code == CLI_OK && !target->keeps_revisions) {
        contenders_tell(&copy->contenders, target->type->name);
    }
    if (code == CLI_OK && !exports) {
        extras_copy(copy->cli, copy->source, true);
        if (copy_options.from_etcd != NULL) {
            summary_omit("earlier versions");
        }
        finish_rights_tell(copy, true);
    }
    code = code == TARGET_ANEW ? source_report(copy->source, SOURCE_REFUSED) : code;
    copy->caught_up = true;
    return code == CLI_OK ? copy_state_print(copy, 0, true) : code;
}

/* ---- A source that does not answer ---- */

/* The target is whole up to the source's `revision`. */
static int gone_end(struct copy *copy)
{
    struct source *source = copy->source;
    const bool exports = copy_options.to_etcd != NULL;
    fprintf(stderr,
            "tierkv: %s%s does not answer, so %s may lack any change after its revision %" PRIu64
            "\n",
            copy_options.source_gone ? "warning: " : "", source->type->name,
            copy->target->type->name, source->revision);
    if (!copy_options.source_gone) {
        fprintf(stderr,
                "tierkv: the move is unfinished. Repeat this command when %s answers. If it is "
                "gone for good, %s\n",
                source->type->name,
                exports ? "restart all clients with etcd's address" : "add --source-gone");
        return CLI_UNAVAILABLE;
    }
    source->is_gone = true;
    summary_omit("any change after revision %" PRIu64, source->revision);
    if (exports) {
        summary_note("watchers may have seen later revisions, so restart all clients");
    }
    return target_end(copy);
}

/* Writes the changes that have arrived, as far as that needs no source, and notes for a later run how far it got. */
static int remains_take(struct copy *copy)
{
    struct source *source = copy->source;
    const struct tierkv_row *rows = NULL;
    for (size_t n = 1; n > 0 && copy->is_whole;) {
        n = source->type->head_read != NULL && source_follow(source, 0, &rows, &n) == SOURCE_OK ? n
                                                                                                : 0;
        (void)copy_changes_take(copy, rows, n);
    }
    source->head = source->revision > source->head ? source->revision : source->head;
    source->revision = copy->whole_revision;
    return copy->is_whole && copy_options.to_etcd == NULL
               ? baselines_note(&copy->baselines, copy->target, !copy->target->keeps_revisions)
               : CLI_OK;
}

int finish_earlier(struct copy *copy)
{
    struct target *target = copy->target;
    bool has_note = false;
    if (!copy_options.source_gone) {
        return CLI_UNAVAILABLE;
    }
    int code = copy_options.to_etcd == NULL ? baselines_recall(target, &has_note) : CLI_OK;
    if (code == CLI_OK && !has_note) {
        fprintf(stderr,
                "tierkv: --source-gone finds no move of these keys that has caught up, so any key "
                "may be missing%s\n",
                copy_options.to_etcd == NULL
                    ? ". If the cluster is closed, open it with: tierkv import --abort"
                    : "");
        return CLI_UNAVAILABLE;
    }
    if (code == CLI_OK && !copy->retry.met) { /* The cluster does not know the source's address */
        fprintf(stderr,
                "tierkv: warning: no endpoint of %s was reached in this run. It has tried %s. If "
                "that is mistyped, %s may be alive and have later changes\n",
                copy->source->type->name,
                copy_options.from_etcd != NULL ? copy_options.from_etcd : copy_options.from_consul,
                copy->source->type->name);
    }
    copy->source->is_gone = true;
    code = code == CLI_OK ? target->type->scan(target) : code;
    code = code == CLI_OK ? copy_begin(copy) : code;
    return code == CLI_OK ? gone_end(copy) : code;
}

/* ---- Revisions ---- */

static int head_read(struct copy *copy)
{
    struct source *source = copy->source;
    enum source_status status;
    do {
        status = source->type->head_read(source);
    } while (copy_source_again(copy, status));
    return source_report(source, status);
}

/* Takes changes until the target has the source's `head`. It looks at least once, to notice a broken watch.
 * TARGET_ANEW: they do not show that, for example because the last one was outside the prefix. */
static int head_reach(struct copy *copy)
{
    const struct source *source = copy->source;
    const uint64_t head = source->head;
    int code = copy->is_whole && head >= source->revision ? CLI_OK : TARGET_ANEW;
    copy->changed_ms = cli_now_ms(CLOCK_MONOTONIC);
    code = code == CLI_OK ? copy_follow_once(copy) : code;
    while (code == CLI_OK && source->revision < head) {
        code = cli_now_ms(CLOCK_MONOTONIC) - copy->changed_ms < COPY_QUIET_MS
                   ? copy_follow_once(copy)
                   : TARGET_ANEW;
    }
    return code == CLI_OK ? copy_changes_take(copy, NULL, 0) : code;
}

/* ---- Keys ---- */

/* TARGET_ANEW: the sides differ in a key, its revision or its lease. */
static int revisions_compare(struct copy *copy)
{
    struct source *source = copy->source;
    struct target *target = copy->target;
    const struct tierkv_row *there = NULL, *here = NULL;
    copy->is_whole = false;
    source->omits_values = true;
    enum source_status status = source_scan(source);
    int code = status == SOURCE_OK ? target->type->scan(target) : TARGET_ANEW;
    for (bool has_more = true; code == CLI_OK && has_more; has_more = there != NULL) {
        status = source_next(source, &there);
        code = status == SOURCE_OK ? target->type->next(target, &here) : TARGET_ANEW;
        if (code == CLI_OK && (there == NULL || here == NULL
                                   ? there != here
                                   : row_compare(there, here) != 0 || there->lease != here->lease ||
                                         there->revision != here->revision)) {
            code = TARGET_ANEW;
        }
    }
    source->omits_values = false;
    copy->whole_revision = code == CLI_OK ? source->revision : copy->whole_revision;
    return code == CLI_OK ? target_leases_tend(target, true) : code;
}

/* Clients that have moved early must not lose their writes to the comparison. */
static int writes_spare(struct copy *copy)
{
    struct target *target = copy->target;
    const struct tierkv_row *row;
    const uint64_t since = target->scanned;
    int code = target_flush(target);
    code = code == CLI_OK ? target->type->scan(target) : code;
    code = code == CLI_OK ? target->type->next(target, &row) : code;
    copy->spared = code == CLI_OK && target_has_written_all(target, since) ? 0 : since + 1;
    return code;
}

static int keys_compare(struct copy *copy)
{
    int code = TARGET_ANEW;
    if (copy->target->keeps_revisions && !copy->has_lost_watch) {
        code = revisions_compare(copy);
    } else if (!copy->target->keeps_revisions && !copy_options.overwrite &&
               copy_options.from_consul == NULL) {
        code = writes_spare(copy);
        code = code == CLI_OK ? TARGET_ANEW : code;
    }
    return code == TARGET_ANEW ? copy_compare(copy) : code;
}

/* ---- Writers that are left ---- */

/* Finds the first change of a copied key after that revision. *ret_row stays NULL if the source tells of none. */
static int change_find(struct copy *copy, uint64_t after, const struct tierkv_row **ret_row)
{
    struct source *source = copy->source;
    /* Without a prefix there is one. */
    const uint64_t wait_ms = source->prefix_len > 0 ? COPY_QUIET_MS : copy->cli->timeout_ms;
    uint64_t began_ms = cli_now_ms(CLOCK_MONOTONIC);
    enum source_status status;
    const struct tierkv_row *rows = NULL;
    size_t n = 0;
    copy->is_whole = source->attached = false;
    source->revision = after;
    do {
        began_ms = source->attached ? began_ms : cli_now_ms(CLOCK_MONOTONIC);
        status = source_follow(source, COPY_QUIET_MS, &rows, &n);
    } while (status != SOURCE_OK ? copy_source_again(copy, status)
                                 : n == 0 && cli_now_ms(CLOCK_MONOTONIC) - began_ms < wait_ms);
    source->revision = copy->whole_revision;
    *ret_row = status == SOURCE_OK && n > 0 ? rows : NULL;
    return source_report(source, status == SOURCE_ANEW ? SOURCE_REFUSED : status);
}

/* An open cluster cannot take changes with their revisions. So it stays closed if copied keys have changed since the
 * source was at revision `asked`. */
static int writers_refuse(struct copy *copy, uint64_t asked)
{
    const struct source *source = copy->source;
    const struct tierkv_row *row = NULL;
    int code = head_read(copy);
    code = code == CLI_OK && source->head > asked ? change_find(copy, asked, &row) : code;
    if (code != CLI_OK || source->head <= asked || (row == NULL && source->prefix_len > 0)) {
        return code;
    }
    fprintf(stderr, "tierkv: clients still write to %s", source->type->name);
    if (row != NULL) {
        fputs(": the key ", stderr);
        cli_write_line(stderr, row->key, row->key_len, 200);
        fputs(" has changed after the end was asked for", stderr);
    }
    fputs(". Stop them and repeat this command, or accept the loss with --source-gone\n", stderr);
    return CLI_REFUSED;
}

/* ---- The end ---- */

/* With a prefix, the revision may have moved for other keys. */
static int stillness_check(struct copy *copy)
{
    const struct source *source = copy->source;
    const int code =
        source->type->head_read != NULL && !copy->cli->dry_run ? head_read(copy) : CLI_OK;
    if (code == CLI_OK && source->prefix_len == 0 && source->head > source->revision) {
        fprintf(stderr,
                "tierkv: warning: clients still write to %s. It is at revision %" PRIu64
                ", and the copy ends at %" PRIu64 "\n",
                source->type->name, source->head, source->revision);
    }
    if (code == CLI_OK && (source->prefix_len == 0 || copy_options.source_gone) &&
        source->head > source->revision) {
        summary_omit("changes after revision %" PRIu64, source->revision);
    }
    return code == TARGET_ANEW ? source_report(source, SOURCE_REFUSED) : code;
}

/* `code` is that of the steps before. */
static int proof_end(struct copy *copy, int code)
{
    if (code == CLI_UNAVAILABLE && copy->is_cut_off) {
        code = remains_take(copy);
        return code == CLI_OK ? gone_end(copy) : code;
    }
    return code == CLI_OK ? target_end(copy) : code;
}

int finish_copy(struct copy *copy)
{
    return proof_end(copy, stillness_check(copy));
}

int finish_follow(struct copy *copy)
{
    import_resume();
    retry_limit(&copy->retry, copy->cli->timeout_ms);
    retry_limit(&copy->target->retry, copy->cli->timeout_ms);
    retry_limit(&copy->target->lease_retry, copy->cli->timeout_ms);
    const bool has_head = copy->source->type->head_read != NULL;
    int code = has_head ? head_read(copy) : CLI_OK;
    const uint64_t asked = copy->source->head;
    code = code == CLI_OK && has_head ? head_reach(copy) : code;
    code = code == CLI_OK || code == TARGET_ANEW ? keys_compare(copy) : code;
    if (code == CLI_OK) {
        code = copy->target->keeps_revisions && !copy_options.source_gone
                   ? writers_refuse(copy, asked)
                   : stillness_check(copy);
    }
    return proof_end(copy,
                     code == TARGET_ANEW ? source_report(copy->source, SOURCE_REFUSED) : code);
}

void extras_copy(struct cli *cli, struct source *source, bool is_last)
{
    static bool has_users; /* An earlier call has copied them */
    struct extras extras = {.cli = cli, .source = source, .is_last = is_last};
    const bool is_whole = source->prefix_len == 0 && !copy_options.keys_only && !source->is_gone;
    if (!is_whole) {
        extras_fail(&extras, "%s",
                    source->prefix_len > 0   ? "--prefix"
                    : copy_options.keys_only ? "--keys-only"
                                             : "--source-gone");
    }
    if (copy_options.from_etcd != NULL && (is_whole || is_last)) {
        const char *what = has_users ? "recent changes of users and roles" : "users and roles";
        has_users = is_whole && etcd_users_copy(&extras);
        if (!has_users) {
            extras_omit(&extras, what, json_pack("[s]", extras.why));
        }
    } else if (copy_options.from_consul != NULL && is_last) {
        summary_omit("ACL tokens and policies, sessions, prepared queries, intentions");
        if (!is_whole || !consul_catalog_copy(&extras)) {
            extras_omit(&extras, "the catalog", json_pack("[s]", extras.why));
        }
    }
}
