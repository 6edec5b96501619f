/* The final steps of an import or export (a *copy*). Exit code 0 requires proof that the target has
 * everything that the source has. When the user stops --follow, the steps are:
 *
 * - Read the source's latest revision (its *head*), and copy the changes up to it.
 * - Compare all keys again. Values are not compared if the target preserves the source's revisions,
 *   and the watch has not broken since the last comparison. After a break, the source may have been
 *   restored, and have other values at the same revisions.
 * - Check whether clients still write to the source.
 * - Let the target finish, copy etcd's users or Consul's catalog, and print the summary.
 *
 * A copy without --follow needs only the last two steps.
 *
 * The cluster *records* the revisions of each copy, so that a repeated copy can recognize later
 * writes by clients. The result TARGET_ANEW means that all keys must be compared again.
 *
 * If the source does not respond, the copy fails, unless the user passes --source-gone. In both
 * cases it prints the revision up to which the target is complete.
 */
#include "client/cli/migrate/copy.h"
#include "client/cli/migrate/extras.h"
#include "client/cli/migrate/summary.h"
#include "client/cli/rows.h"

#include <inttypes.h>
#include <string.h>

/* ---- Finishing the target and printing the summary ---- */

/* Stores in the cluster the revisions that the copy has reached, and lets the target store finish
 * (its end() callback). Then copies etcd's users or Consul's service catalog, and adds the last
 * remarks to the summary. */
static int complete_target(struct copy *copy)
{
    struct target *target = copy->target;
    const bool is_gone = copy->source->is_gone, exports = cli_copy_options.to_etcd != NULL;
    int code = server_check_quotas_finish(copy->cli, &copy->forecast);
    if (target->leases.pool != NULL && (target->leases.is_hidden || copy->source->prefix_len > 0)) {
        summary_omit("leases without copied keys");
    }
    if (code != CLI_OK) {
        return code;
    }
    /* Record the copy in the cluster first. Clients may write to the target as soon as end() has
     * taken effect, even if this process then dies. */
    if (!is_gone) {
        code = baselines_note(&copy->baselines, target, true);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (target->type->end != NULL) {
        code = target->type->end(target);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (target->ended != 0 && !(is_gone && exports)) {
        code = baselines_note(&copy->baselines, target, true);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (!target->keeps_revisions) {
        lock_contenders_tell(&copy->contenders, target->type->name);
    }
    if (cli_copy_options.from_etcd != NULL) {
        summary_omit("earlier versions");
    }
    if (exports) {
        return CLI_OK;
    }
    return extras_copy(copy->cli, copy->source, EXTRAS_LAST);
}

static int target_end(struct copy *copy)
{
    int code = complete_target(copy);
    if (code == TARGET_ANEW) {
        code = source_report(copy->source, SOURCE_REFUSED);
    }
    copy->caught_up = true;
    if (code != CLI_OK) {
        return code;
    }
    return copy_state_print(copy, 0, true);
}

/* ---- A source that does not answer ---- */

/* Ends a copy whose source is unreachable. The target is complete up to source->revision. Returns
 * CLI_UNAVAILABLE, unless the user has passed --source-gone. */
static int finish_without_source(struct copy *copy)
{
    struct source *source = copy->source;
    const bool exports = cli_copy_options.to_etcd != NULL;
    fprintf(stderr,
            "tierkv: %s%s does not answer, so %s may lack any change after its revision %" PRIu64
            "\n",
            cli_copy_options.source_gone ? "warning: " : "", source->type->name,
            copy->target->type->name, source->revision);
    if (!cli_copy_options.source_gone) {
        return cli_fail(CLI_UNAVAILABLE,
                        "the move is unfinished. Repeat this command when %s answers. If it is "
                        "gone for good, %s",
                        source->type->name,
                        exports ? "restart all clients with etcd's address" : "add --source-gone");
    }
    source->is_gone = true;
    summary_omit("any change after revision %" PRIu64, source->revision);
    if (exports) {
        summary_note("watchers may have seen later revisions, so restart all clients");
    }
    return target_end(copy);
}

/* After the source has become unreachable, writes the changes that were already received, as far as
 * possible. An import then records the revision that it reached, for a later run with
 * --source-gone. */
static int write_received_changes(struct copy *copy)
{
    struct source *source = copy->source;
    const struct tierkv_row *rows = NULL;
    for (size_t n = 1; n > 0 && copy->is_whole;) {
        if (source->type->head_read == NULL || source_follow(source, 0, &rows, &n) != SOURCE_OK) {
            n = 0;
        }
        (void)copy_changes_take(copy, rows, n);
    }
    source->head = source->revision > source->head ? source->revision : source->head;
    source->revision = copy->whole_revision;
    if (!copy->is_whole || cli_copy_options.to_etcd != NULL) {
        return CLI_OK;
    }
    return baselines_note(&copy->baselines, copy->target, !copy->target->keeps_revisions);
}

int copy_finish_earlier(struct copy *copy)
{
    struct target *target = copy->target;
    bool has_note = false;
    if (!cli_copy_options.source_gone) {
        return CLI_UNAVAILABLE;
    }
    int code = CLI_OK;
    if (cli_copy_options.to_etcd == NULL) {
        code = baselines_recall(target, &has_note);
    }
    if (code == CLI_OK && !has_note) {
        return cli_fail(CLI_UNAVAILABLE,
                        "--source-gone finds no move of these keys that has caught up, so any key "
                        "may be missing%s",
                        cli_copy_options.to_etcd == NULL
                            ? ". If the cluster is closed, open it with: tierkv import --abort"
                            : "");
    }
    if (code == CLI_OK && !copy->retry.met) {
        /* Warn that the source's address may be mistyped. That cannot be checked, because the
         * cluster has not recorded the address that the earlier run used. */
        fprintf(stderr,
                "tierkv: warning: no endpoint of %s was reached in this run. It has tried %s. If "
                "that is mistyped, %s may be alive and have later changes\n",
                copy->source->type->name,
                cli_copy_options.from_etcd != NULL ? cli_copy_options.from_etcd
                                                   : cli_copy_options.from_consul,
                copy->source->type->name);
    }
    copy->source->is_gone = true;
    if (code != CLI_OK) {
        return code;
    }
    code = target->type->scan(target);
    if (code != CLI_OK) {
        return code;
    }
    code = copy_begin(copy);
    if (code != CLI_OK) {
        return code;
    }
    return finish_without_source(copy);
}

/* ---- Catching up with the source's latest revision ---- */

static int head_read(struct copy *copy)
{
    struct source *source = copy->source;
    enum source_status status;
    do {
        status = source->type->head_read(source);
    } while (copy_source_again(copy, status));
    return source_report(source, status);
}

/* Copies changes until the target has reached source->head. Polls at least once, to detect a broken
 * watch. Returns TARGET_ANEW if the watch does not reach that revision, for example because the
 * last change was outside the prefix. */
static int head_reach(struct copy *copy)
{
    const struct source *source = copy->source;
    const uint64_t head = source->head;
    copy->changed_ms = cli_now_ms(CLOCK_MONOTONIC);
    if (!copy->is_whole || head < source->revision) {
        return TARGET_ANEW;
    }
    do {
        const int code = copy_follow_once(copy);
        if (code != CLI_OK) {
            return code;
        }
        if (source->revision >= head) {
            return copy_changes_take(copy, NULL, 0);
        }
    } while (cli_now_ms(CLOCK_MONOTONIC) - copy->changed_ms < COPY_QUIET_MS);
    return TARGET_ANEW;
}

/* ---- The final comparison of all keys ---- */

/* Scans both stores side by side. Returns TARGET_ANEW at the first difference in a key, a revision
 * or a lease, or if the source fails.
 *
 * From 3.7 on, etcd omits the leases from a list without values. The revision then suffices: only a
 * put changes a key's lease, and the target got the lease together with that put's revision. */
static int scan_for_difference(struct source *source, struct target *target)
{
    if (source_scan(source) != SOURCE_OK) {
        return TARGET_ANEW;
    }
    int code = target->type->scan(target);
    if (code != CLI_OK) {
        return code;
    }
    for (;;) {
        const struct tierkv_row *there = NULL, *here = NULL;
        if (source_next(source, &there) != SOURCE_OK) {
            return TARGET_ANEW;
        }
        code = target->type->next(target, &here);
        if (code != CLI_OK) {
            return code;
        }
        if (there == NULL || here == NULL) {
            return there == here ? CLI_OK : TARGET_ANEW;
        }
        if (row_compare(there, here) != 0 || there->revision != here->revision ||
            (there->lease != 0 && there->lease != here->lease)) {
            return TARGET_ANEW;
        }
    }
}

/* Compares the keys, revisions and leases of both stores, without reading values. Returns
 * TARGET_ANEW if they differ, so that a full comparison is needed. */
static int revisions_compare(struct copy *copy)
{
    struct source *source = copy->source;
    struct target *target = copy->target;
    copy->is_whole = false;
    source->omits_values = true;
    const int code = scan_for_difference(source, target);
    source->omits_values = false;
    if (code != CLI_OK) {
        return code;
    }
    copy->whole_revision = source->revision;
    return target_leases_tend(target, true);
}

/* Sets copy->spared to the first revision after the target's last scan, or to 0 if only this copy
 * has written since. The final comparison keeps what other clients wrote to the target from that
 * revision on, so clients that switched to the target early lose nothing. */
static int protect_client_writes(struct copy *copy)
{
    struct target *target = copy->target;
    const struct tierkv_row *row;
    const uint64_t since = target->scanned;
    copy->spared = since + 1;
    int code = target_flush(target);
    if (code != CLI_OK) {
        return code;
    }
    code = target->type->scan(target);
    if (code != CLI_OK) {
        return code;
    }
    code = target->type->next(target, &row);
    if (code != CLI_OK) {
        return code;
    }
    if (target_has_written_all(target, since)) {
        copy->spared = 0;
    }
    return CLI_OK;
}

static int keys_compare(struct copy *copy)
{
    if (copy->target->keeps_revisions && !copy->has_lost_watch) {
        const int code = revisions_compare(copy);
        if (code != TARGET_ANEW) {
            return code;
        }
    } else if (!copy->target->keeps_revisions && !cli_copy_options.overwrite &&
               cli_copy_options.from_consul == NULL) {
        const int code = protect_client_writes(copy);
        if (code != CLI_OK && code != TARGET_ANEW) {
            return code;
        }
    }
    return copy_compare(copy);
}

/* ---- Detecting clients that still write to the source ---- */

/* Finds the source's first change of a copied key after the revision `after`. Sets *ret_row to NULL
 * if no change arrives in time. */
static int change_find(struct copy *copy, uint64_t after, const struct tierkv_row **ret_row)
{
    struct source *source = copy->source;
    /* The caller has seen the source's revision advance. Without --prefix, every key is copied, so
     * a change must arrive: wait longer for it. */
    const uint64_t wait_ms = source->prefix_len > 0 ? COPY_QUIET_MS : copy->cli->timeout_ms;
    uint64_t began_ms = cli_now_ms(CLOCK_MONOTONIC);
    enum source_status status;
    const struct tierkv_row *rows = NULL;
    size_t n = 0;
    copy->is_whole = source->attached = false;
    source->revision = after;
    bool polls_again;
    do {
        if (!source->attached) {
            began_ms = cli_now_ms(CLOCK_MONOTONIC);
        }
        status = source_follow(source, COPY_QUIET_MS, &rows, &n);
        if (status != SOURCE_OK) {
            polls_again = copy_source_again(copy, status);
        } else {
            polls_again = n == 0 && cli_now_ms(CLOCK_MONOTONIC) - began_ms < wait_ms;
        }
    } while (polls_again);
    source->revision = copy->whole_revision;
    *ret_row = status == SOURCE_OK && n > 0 ? rows : NULL;
    return source_report(source, status == SOURCE_ANEW ? SOURCE_REFUSED : status);
}

/* Returns CLI_REFUSED if a copied key has changed in the source after revision `asked`, because the
 * clients that move would lose that change. A cluster that preserves the source's revisions then
 * goes on refusing other writers. If it accepted them, the missing changes could no longer be
 * imported with their original revisions. */
static int writers_refuse(struct copy *copy, uint64_t asked)
{
    const struct source *source = copy->source;
    const struct tierkv_row *row = NULL;
    int code = head_read(copy);
    if (code != CLI_OK || source->head <= asked) {
        return code;
    }
    code = change_find(copy, asked, &row);
    /* The source's revision also rises for keys outside the prefix, and in the cluster for changes
     * that are not keys. */
    const bool may_be_other = source->prefix_len > 0 || !copy->target->keeps_revisions;
    if (code != CLI_OK || source->head <= asked || (row == NULL && may_be_other)) {
        return code;
    }
    fprintf(stderr, "tierkv: clients still write to %s", source->type->name);
    if (row != NULL) {
        fprintf(stderr, ": the key %s has changed after the end was asked for",
                cli_line(row->key, row->key_len, 200).text);
    }
    fputs(". Stop them and repeat this command, or accept the loss with --source-gone\n", stderr);
    return CLI_REFUSED;
}

/* ---- Running the final steps ---- */

/* Warns if the source has moved past the copied revision. With a prefix there is no warning,
 * because the newer changes may concern other keys. */
static int warn_of_later_changes(struct copy *copy)
{
    const struct source *source = copy->source;
    if (source->type->head_read != NULL && !copy->cli->dry_run) {
        const int code = head_read(copy);
        if (code == TARGET_ANEW) {
            return source_report(source, SOURCE_REFUSED);
        }
        if (code != CLI_OK) {
            return code;
        }
    }
    if (source->prefix_len == 0 && source->head > source->revision) {
        fprintf(stderr,
                "tierkv: warning: clients still write to %s. It is at revision %" PRIu64
                ", and the copy ends at %" PRIu64 "\n",
                source->type->name, source->head, source->revision);
    }
    if ((source->prefix_len == 0 || cli_copy_options.source_gone) &&
        source->head > source->revision) {
        summary_omit("changes after revision %" PRIu64, source->revision);
    }
    return CLI_OK;
}

/* Finishes the copy according to `code`, the result of the final checks. Handles success and an
 * unreachable source, and returns any other error unchanged. */
static int finish_after_checks(struct copy *copy, int code)
{
    if (code == CLI_UNAVAILABLE && copy->is_cut_off) {
        code = write_received_changes(copy);
        if (code != CLI_OK) {
            return code;
        }
        return finish_without_source(copy);
    }
    if (code != CLI_OK) {
        return code;
    }
    return target_end(copy);
}

int copy_finish(struct copy *copy)
{
    return finish_after_checks(copy, warn_of_later_changes(copy));
}

/* Copies the source's last changes, compares all keys of both stores, and checks whether clients
 * still write to the source. */
static int catch_up_and_verify(struct copy *copy)
{
    uint64_t asked = copy->source->head;
    int code;
    if (copy->source->type->head_read != NULL) {
        code = head_read(copy);
        asked = copy->source->head;
        if (code == CLI_OK) {
            code = head_reach(copy);
        }
        if (code != CLI_OK && code != TARGET_ANEW) {
            return code;
        }
    }
    code = keys_compare(copy);
    if (code != CLI_OK) {
        return code;
    }
    if (copy->source->type->head_read == NULL || cli_copy_options.source_gone) {
        return warn_of_later_changes(copy);
    }
    if (copy->target->keeps_revisions) {
        return writers_refuse(copy, asked);
    }
    /* After a refusal the user repeats the copy, which must not mistake the writes of this run for
     * those of a client. */
    code = baselines_note(&copy->baselines, copy->target, true);
    if (code != CLI_OK) {
        return code;
    }
    return writers_refuse(copy, copy->source->revision);
}

int copy_finish_follow(struct copy *copy)
{
    migrate_resume();
    retry_limit(&copy->retry, copy->cli->timeout_ms);
    retry_limit(&copy->target->retry, copy->cli->timeout_ms);
    retry_limit(&copy->target->lease_retry, copy->cli->timeout_ms);
    int code = catch_up_and_verify(copy);
    if (code == TARGET_ANEW) {
        code = source_report(copy->source, SOURCE_REFUSED);
    }
    return finish_after_checks(copy, code);
}

/* ---- Copying etcd's users, or Consul's catalog ---- */

/* Returns the option that leaves the extras out, or NULL if they must be copied. */
static const char *extras_excluded_by(const struct source *source)
{
    if (source->prefix_len > 0) {
        return "--prefix";
    }
    if (cli_copy_options.keys_only) {
        return "--keys-only";
    }
    return source->is_gone ? "--source-gone" : NULL;
}

int extras_copy(struct cli *cli, struct source *source, enum extras_stage stage)
{
    struct extras extras = {.cli = cli, .source = source, .stage = stage};
    const bool is_etcd = cli_copy_options.from_etcd != NULL;
    const char *what = is_etcd ? "users and roles" : "the catalog";
    const char *option = extras_excluded_by(source);
    if (stage == EXTRAS_LAST && !is_etcd) {
        summary_omit("ACL tokens and policies, sessions, prepared queries, intentions");
    }
    if (stage == EXTRAS_LAST && option != NULL) {
        summary_omit("%s (%s)", what, option);
    }
    if (option != NULL || (stage == EXTRAS_EARLY && !is_etcd)) {
        return CLI_OK;
    }
    bool good;
    if (is_etcd) {
        good = extras_etcd_users_copy(&extras);
    } else {
        good = extras_consul_catalog_copy(&extras);
    }
    if (good && !extras.has_refused) {
        return CLI_OK;
    }
    if (!good) {
        fprintf(stderr, "tierkv: %s cannot be copied: %s\n", what, cli_line_of(extras.why).text);
    }
    return cli_fail(CLI_REFUSED, "%s. Correct this and repeat the command, or add %s",
                    stage == EXTRAS_TRIAL || cli->dry_run ? "nothing was written"
                                                          : "the keys are copied",
                    good ? "--skip to leave these out" : "--keys-only");
}
