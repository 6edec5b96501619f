/* Finds and aborts the "rivals" of an import or rollback: running rollouts that would undo the
 * command's change, or break a schema together with it.
 *
 * 1. rivals_read() reads all running rollouts, before the command compares its keys. Of a rollout
 *    whose plan the user may not read, it gets the outline (see src/api/native/rollouts.h).
 * 2. rivals_judge() tells how each rollout conflicts with the command's change.
 * 3. rivals_overrule() or rivals_displace() aborts the rivals, once the server has accepted the
 *    change or a dry run of it.
 *
 * If a rival ends by itself meanwhile, it may have changed keys. The result is then RIVALS_AGAIN,
 * and the command starts again. If a rival stays because the user may not abort it, the command fails.
 */
#include "client/cli/rollout/rivals.h"

#include "base/array.h"
#include "base/key.h"
#include "base/number.h"
#include "base/text.h"
#include "client/cli/own_rights.h"
#include "client/cli/rollout/change_walk.h"
#include "client/cli/rollout/combined_check.h"
#include "client/cli/rows.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* ---- The scope: the set of keys whose final state the import or rollback specifies ---- */

static int by_key(const void *a, const void *b)
{
    return row_compare(a, b);
}

static bool scope_has(const struct rival_scope *scope, const struct tierkv_row *row)
{
    if (scope->prefix != NULL && text_begins(row->key, row->key_len, scope->prefix)) {
        return true;
    }
    if (scope->has != NULL) {
        return scope->has(scope->context, row);
    }
    return scope->n > 0 && bsearch(row, scope->rows, scope->n, sizeof(*row), by_key) != NULL;
}

int rival_scope_digest(struct cli *cli, const struct rival_scope *scope, uint64_t *ret_digest)
{
    const struct tierkv_row *row = NULL;
    struct rows rows;
    int code;
    *ret_digest = 0;
    if (scope->prefix != NULL) {
        rows_open(&rows, cli, scope->prefix, strlen(scope->prefix), 0);
    } else if (scope->n > 0) {
        const struct tierkv_row *first = scope->rows, *last = first + scope->n - 1;
        rows_open(&rows, cli, first->key,
                  key_shared(first->key, last->key, number_min(first->key_len, last->key_len)), 0);
    } else {
        return CLI_OK;
    }
    rows.options.keys_only = 1;
    while ((code = rows_next(&rows, &row)) == CLI_OK && row != NULL) {
        if (transient_kind(row) == NULL && scope_has(scope, row)) {
            *ret_digest = *ret_digest * UINT64_C(0x100000001b3) + row->revision;
        }
    }
    rows_close(&rows);
    return code;
}

/* ---- Finding rivals ---- */

void rivals_free(struct rivals *rivals)
{
    for (size_t i = 0; i < rivals->n; i++) {
        free(rivals->list[i].prefix);
        stage_free(&rivals->list[i].stage);
    }
    free(rivals->list);
    rivals->list = NULL;
    rivals->n = rivals->capacity = 0;
}

/* Appends a rival without a plan. Returns NULL if out of memory. */
static struct rival *rival_add(struct rivals *rivals, const char *prefix)
{
    if (!array_reserve(&rivals->list, &rivals->capacity, rivals->n + 1)) {
        return NULL;
    }
    struct rival *rival = &rivals->list[rivals->n++];
    *rival = (struct rival){.prefix = strdup(prefix)};
    return rival->prefix != NULL ? rival : NULL;
}

/* Lists STAGE_FOLDER, and reads each running rollout's plan from there. The key of a plan has a
 * lease, and ends with a punctuation character such as a slash. Returns 0 or a TIERKV_ code. */
static int plans_read(struct rivals *rivals)
{
    const size_t skip = strlen(STAGE_FOLDER);
    const struct tierkv_row *row = NULL;
    struct rows rows;
    int status = 0;
    rows_open(&rows, rivals->cli, STAGE_FOLDER, skip, 0);
    rows.silent = true;
    rows.options.keys_only = 1;
    while (status == 0 && rows_next(&rows, &row) == CLI_OK && row != NULL) {
        if (row->lease == 0 || row->key_len <= skip ||
            !ispunct((unsigned char)row->key[row->key_len - 1])) {
            continue;
        }
        struct rival *rival = rival_add(rivals, row->key + skip);
        if (rival == NULL) {
            status = TIERKV_NO_MEMORY;
        } else {
            status = stage_read(rivals->cli->client, rival->prefix, &rival->stage);
        }
    }
    if (status == 0) {
        status = rows.status;
    }
    rows_close(&rows);
    return status;
}

/* Adds the rollout of an outline, unless its plan was read. Returns 0 or a TIERKV_ code. */
static int outline_add(struct rivals *rivals, json_t *outline)
{
    const uint64_t lease = row_number(outline, "lease");
    char *prefix = NULL;
    size_t n = 0;
    for (size_t i = 0; i < rivals->n; i++) {
        if (rivals->list[i].stage.lease == lease) {
            return 0;
        }
    }
    const int status = row_bytes_read(outline, "prefix", &prefix, &n);
    if (prefix == NULL) {
        return status != 0 ? status : TIERKV_PROTOCOL;
    }
    struct rival *rival = rival_add(rivals, prefix);
    free(prefix);
    if (rival == NULL) {
        return TIERKV_NO_MEMORY;
    }
    rival->is_outline = true;
    rival->stage = (struct stage){
        .plan = json_incref(outline), .created = row_number(outline, "created"), .lease = lease};
    return 0;
}

/* Returns 0 or a TIERKV_ code. */
static int outlines_read(struct rivals *rivals)
{
    char target[sizeof("/rollouts?level=consistent")];
    json_t *answer = NULL;
    snprintf(target, sizeof(target), "/rollouts?level=%s", call_levels[rivals->cli->level]);
    int status =
        call_write(rivals->cli->client, &(struct call){.method = "GET", .target = target}, &answer);
    const json_t *outlines = json_object_get(answer, "rollouts");
    for (size_t i = 0; status == 0 && i < json_array_size(outlines); i++) {
        status = outline_add(rivals, json_array_get(outlines, i));
    }
    json_decref(answer);
    return status;
}

/* Reads the plans that the user may read, and the outlines of the others. */
static int rollouts_read(struct rivals *rivals)
{
    struct cli *cli = rivals->cli;
    if (own_rights_may_list(cli, STAGE_FOLDER, strlen(STAGE_FOLDER))) {
        const int status = plans_read(rivals);
        if (status != 0 && !(status == TIERKV_REFUSED && stage_is_denied(cli->client))) {
            return cli_report(cli, status);
        }
    }
    return cli_report(cli, outlines_read(rivals));
}

int rivals_read(struct rivals *rivals)
{
    const bool is_first = rivals->began_ms == 0;
    if (is_first) {
        rivals->began_ms = cli_now_ms(CLOCK_REALTIME);
    }
    rivals_free(rivals);
    const int code = rollouts_read(rivals);
    for (size_t i = 0; is_first && i < rivals->n; i++) {
        rivals->first_seen = number_max(rivals->first_seen, rivals->list[i].stage.created);
    }
    return code;
}

static bool rival_is_earlier(const struct rivals *rivals, const struct rival *rival)
{
    return rival->stage.created <= rivals->first_seen ||
           row_number(rival->stage.plan, "began_ms") < rivals->began_ms;
}

/* Returns how one key that the rival changes conflicts with the command's scope. `is_added` means
 * that the key does not exist yet. */
static enum rival_conflict key_judge(const struct rivals *rivals, const struct rival *rival,
                                     const struct tierkv_row *row, bool is_added)
{
    const char *into = rivals->scope.into;
    if (scope_has(&rivals->scope, row)) {
        return RIVAL_CONFLICT_SCOPE;
    }
    if (into == NULL || !text_begins(row->key, row->key_len, into)) {
        return RIVAL_CONFLICT_NONE;
    }
    /* The rollout may be adding a new key, and this import may be meant to undo that. Its file
     * would then simply lack the key. So any import into the same prefix counts as a possible
     * revert. */
    const bool may_revert = is_added && json_object_get(rival->stage.plan, "into") != NULL &&
                            row_says(rival->stage.plan, "into", into);
    const bool needs_place = rivals->claimed != NULL && strcmp(rivals->claimed, rival->prefix) == 0;
    return may_revert || needs_place ? RIVAL_CONFLICT_PREFIX : RIVAL_CONFLICT_NONE;
}

/* Like key_judge(), for the keys that an outline does not name, such as new ones. They may be any
 * keys below the prefix that the rollout's command writes to. */
static enum rival_conflict unnamed_judge(const struct rivals *rivals, const struct rival *rival)
{
    const json_t *outline = rival->stage.plan;
    const char *prefix = rivals->scope.prefix, *into = rivals->scope.into;
    if (!json_is_true(json_object_get(outline, "unnamed"))) {
        return RIVAL_CONFLICT_NONE;
    }
    const bool has_into = json_object_get(outline, "into") != NULL;
    const char *folder = has_into ? row_text(outline, "into") : rival->prefix;
    const bool overlaps = prefix != NULL && (text_begins(folder, strlen(folder), prefix) ||
                                             text_begins(prefix, strlen(prefix), folder));
    const bool may_revert = has_into && into != NULL && strcmp(into, folder) == 0;
    return overlaps || may_revert ? RIVAL_CONFLICT_PREFIX : RIVAL_CONFLICT_NONE;
}

/* `context` is a change set with the keys of a rival. */
static int shared_match(void *context, const struct tierkv_operation *change)
{
    return change_set_has(context, change->key, change->key_len) ? CHANGE_WALK_FOUND : 0;
}

/* Like rivals_judge(), but looks only at the keys, and not at the schemas. */
static int keys_judge(const struct rivals *rivals, const struct rival *rival,
                      const struct change_set *change_set, enum rival_conflict *ret_rivalry)
{
    const json_t *changes = json_object_get(rival->stage.plan, "changes");
    const size_t skip = strlen(rival->prefix);
    struct change_set keys = {0};
    int status = 0;
    *ret_rivalry = unnamed_judge(rivals, rival);
    for (size_t i = 0; i < json_array_size(changes) && status == 0; i++) {
        char key[TIERKV_LONG_KEY_BYTES_MAX], *name = NULL;
        size_t n = 0;
        if (row_bytes_read(json_array_get(changes, i), "name", &name, &n) == TIERKV_NO_MEMORY) {
            status = TIERKV_NO_MEMORY;
        }
        if (name != NULL && skip + n <= sizeof(key)) {
            const struct tierkv_row row = {.key = key, .key_len = skip + n};
            const struct tierkv_operation change = {.key = key, .key_len = skip + n};
            memcpy(mempcpy(key, rival->prefix, skip), name, n);
            const bool is_added = row_number(json_array_get(changes, i), "base") == 0;
            const enum rival_conflict rivalry = key_judge(rivals, rival, &row, is_added);
            *ret_rivalry = rivalry > *ret_rivalry ? rivalry : *ret_rivalry;
            if (change_set_add(&keys, change, 0) != CLI_OK) {
                status = TIERKV_NO_MEMORY;
            }
        }
        free(name);
    }
    if (status == 0) {
        status = change_walk(change_set, rival->prefix, shared_match, &keys);
    }
    change_set_free(&keys);
    if (status == CHANGE_WALK_FOUND) {
        *ret_rivalry = RIVAL_CONFLICT_KEY;
        return 0;
    }
    return status;
}

int rivals_judge(const struct rivals *rivals, const struct rival *rival,
                 const struct change_set *change_set, enum rival_conflict *ret_rivalry)
{
    int status = keys_judge(rivals, rival, change_set, ret_rivalry);
    if (status != 0 || *ret_rivalry > RIVAL_CONFLICT_SCHEMA || rival->is_outline ||
        json_object_get(rival->stage.plan, "changes") == NULL ||
        json_is_false(json_object_get(rival->stage.plan, "fits"))) {
        return status;
    }
    bool is_shared = false;
    status = combined_check_is_shared(rivals->cli, change_set, rival->prefix, &is_shared);
    if (status != 0 || !is_shared) {
        return status;
    }
    struct change_set candidate = {.copies_values = true};
    struct stage present = {0};
    bool breaks = false;
    status = stage_changes(rivals->cli, rival->prefix, &rival->stage, &candidate);
    if (status == 0) {
        status = combined_check_judge(rivals->cli, change_set, &candidate, &breaks);
    }
    /* Check that the rival rollout still runs. If it has finished and written its keys meanwhile,
     * the schema check above has read keys that already contain its change, so the result is
     * invalid. TIERKV_CHANGED above means that the rival's stored new values are missing. If the
     * rival still runs without them, it cannot conflict. */
    if (status == 0 || status == TIERKV_CHANGED) {
        status = stage_read(rivals->cli->client, rival->prefix, &present);
        if (status == 0 && present.lease != rival->stage.lease) {
            status = TIERKV_CHANGED;
        }
    }
    *ret_rivalry = breaks ? RIVAL_CONFLICT_SCHEMA : *ret_rivalry;
    stage_free(&present);
    change_set_free(&candidate);
    return status;
}

/* ---- Aborting rivals ---- */

/* rival_end() returns this if the rollout keeps running because the user may not abort it. It is
 * positive, so it differs from all TIERKV_ error codes. */
#define RIVAL_STAYS 1

static void rival_tell(const char *before, const struct rival *rival, enum rival_conflict rivalry,
                       const char *after)
{
    fprintf(stderr, "tierkv: %s the rollout of %s, which %s%s\n", before,
            cli_line_of(rival->prefix).text,
            rivalry == RIVAL_CONFLICT_SCHEMA   ? "breaks a schema together with this change"
            : rivalry == RIVAL_CONFLICT_PREFIX ? "is an earlier change of this prefix"
                                               : "changes some of these keys",
            after);
}

void rivals_mention(const struct rivals *rivals, const struct change_set *change_set)
{
    for (size_t i = 0; i < rivals->n; i++) {
        enum rival_conflict rivalry;
        if (rivals_judge(rivals, &rivals->list[i], change_set, &rivalry) == 0 &&
            rivalry != RIVAL_CONFLICT_NONE) {
            rival_tell("note: writing this would abort", &rivals->list[i], rivalry, "");
        }
    }
}

/* Returns like stage_abort(). That function is preferred, since it also ends the lease at once. */
static int rival_abort(struct cli *cli, const struct rival *rival, const char *cause)
{
    char *key = stage_key(rival->prefix);
    if (key == NULL) {
        return TIERKV_NO_MEMORY;
    }
    const bool has_rights = !rival->is_outline && own_rights_cover(cli, key, strlen(key));
    free(key);
    if (!has_rights) {
        return stage_abort_as_writer(cli->client, rival->prefix, &rival->stage, cause);
    }
    return stage_abort(cli->client, rival->prefix, &rival->stage, cause);
}

/* Aborts a rival, and tells the user. Returns 0 or a TIERKV_ code. If the user lacks the right to
 * abort it, prints an error and returns RIVAL_STAYS. That is no error if the rival
 * `is_ending` by itself, because the command has written one of its keys. */
static int rival_end(struct cli *cli, const struct rival *rival, enum rival_conflict rivalry,
                     bool is_ending)
{
    const char *cause = rivalry == RIVAL_CONFLICT_SCHEMA
                            ? "it breaks a schema together with a later import or rollback"
                            : "a later import or rollback has replaced the change";
    const int status = rival_abort(cli, rival, cause);
    if (status == 0) {
        rival_tell("aborted", rival, rivalry, "");
    } else if (status == TIERKV_REFUSED && stage_is_denied(cli->client)) {
        if (is_ending) {
            return 0;
        }
        rival_tell("cannot abort", rival, rivalry, "");
        fprintf(stderr,
                "tierkv: get the right, and repeat the command: tierkv role grant ROLE write "
                "--prefix '" STAGE_FOLDER "%s'\n",
                rival->prefix);
        return RIVAL_STAYS;
    }
    return status;
}

/* Aborts the rivals that remain after `change_set` was written: those that change one of the
 * written keys, and those that started between revision `known` and the write. Returns an exit code.
 * The keys stay written after a failure. */
static int abort_remaining_rivals(struct rivals *rivals, const struct change_set *change_set,
                                  uint64_t known)
{
    int code = rivals_read(rivals);
    for (size_t i = 0; i < rivals->n && code == CLI_OK; i++) {
        const struct rival *rival = &rivals->list[i];
        enum rival_conflict rivalry = RIVAL_CONFLICT_NONE;
        if (rival->stage.created >= change_set->changes->revision) {
            continue;
        }
        int status = rivals_judge(rivals, rival, change_set, &rivalry);
        if (status == 0 && (rivalry == RIVAL_CONFLICT_KEY ||
                            (rivalry != RIVAL_CONFLICT_NONE && rival->stage.created > known))) {
            status = rival_end(rivals->cli, rival, rivalry, rivalry == RIVAL_CONFLICT_KEY);
        }
        if (status == RIVAL_STAYS) {
            code = CLI_FAILED;
        } else if (status < 0 && status != TIERKV_CHANGED) {
            code = cli_report(rivals->cli, status);
        }
    }
    if (code != CLI_OK) {
        return cli_fail(CLI_FAILED, "the keys are written, but a rollout may still run");
    }
    return CLI_OK;
}

/* Takes the exit code of a write or dry run. Returns RIVALS_AGAIN if it may have failed because a
 * rival has finished and written one of the same keys. Otherwise returns `code`. */
static int conflict_check(const struct rivals *rivals, const struct change_set *change_set,
                          int code)
{
    if (code != CLI_NO && code != CLI_REFUSED) {
        return code;
    }
    for (size_t i = 0; i < rivals->n; i++) {
        const struct rival *rival = &rivals->list[i];
        struct stage present = {0};
        enum rival_conflict rivalry;
        const bool has_ended = !rival->is_outline &&
                               rivals_judge(rivals, rival, change_set, &rivalry) == 0 &&
                               rivalry == RIVAL_CONFLICT_KEY &&
                               stage_read(rivals->cli->client, rival->prefix, &present) == 0 &&
                               present.lease != rival->stage.lease;
        stage_free(&present);
        if (has_ended) {
            rival_tell("note: comparing again after the end of", rival, rivalry, "");
            return RIVALS_AGAIN;
        }
    }
    return code;
}

static int rival_fail(const struct rivals *rivals, int status)
{
    if (status == TIERKV_CHANGED) {
        return RIVALS_AGAIN;
    }
    if (status == RIVAL_STAYS) {
        return cli_fail(CLI_REFUSED, "nothing was written");
    }
    return cli_report(rivals->cli, status);
}

int rivals_displace_one(struct rivals *rivals, const struct rival *rival,
                        enum rival_conflict rivalry)
{
    if (!rival_is_earlier(rivals, rival)) {
        return CLI_NO;
    }
    if (rivals->cli->dry_run) {
        rival_tell("note: writing this would abort", rival, rivalry, "");
        rivals->has_displaced = true;
        return CLI_OK;
    }
    const int status = rival_end(rivals->cli, rival, rivalry, false);
    rivals->has_displaced = true;
    if (status != 0) {
        return rival_fail(rivals, status);
    }
    return CLI_OK;
}

int rivals_displace(struct rivals *rivals, const struct change_set *change_set)
{
    for (size_t i = 0; i < rivals->n && !rivals->cli->dry_run; i++) {
        enum rival_conflict rivalry;
        const int status = rivals_judge(rivals, &rivals->list[i], change_set, &rivalry);
        if (status != 0) {
            return rival_fail(rivals, status);
        }
        if (rivalry == RIVAL_CONFLICT_NONE) {
            continue;
        }
        int code = change_set_rehearse(change_set);
        if (code != CLI_OK) {
            return conflict_check(rivals, change_set, code);
        }
        code = rivals_displace_one(rivals, &rivals->list[i], rivalry);
        rivals->list[i].is_aborted = code == CLI_OK;
        if (code != CLI_OK && code != CLI_NO) {
            return code;
        }
    }
    return CLI_OK;
}

int rivals_overrule(struct rivals *rivals, const struct change_set *change_set)
{
    uint64_t known = 0;
    if (rivals->cli->dry_run) {
        rivals_mention(rivals, change_set);
        return change_set_write(change_set);
    }
    if (change_set_size(change_set) == 0) {
        return rivals_displace(rivals, change_set);
    }
    for (size_t i = 0; i < rivals->n; i++) {
        const struct rival *rival = &rivals->list[i];
        enum rival_conflict rivalry;
        int status = rivals_judge(rivals, rival, change_set, &rivalry);
        known = number_max(known, rival->stage.created);
        /* A rival that changes the same key is aborted only after the write. Its hosts then switch
         * straight to the new value, and not first back to the old one. */
        if (status == 0 && rivalry != RIVAL_CONFLICT_NONE && rivalry != RIVAL_CONFLICT_KEY) {
            const int rehearsed = change_set_rehearse(change_set);
            if (rehearsed != CLI_OK) {
                return conflict_check(rivals, change_set, rehearsed);
            }
            status = rival_end(rivals->cli, rival, rivalry, false);
        }
        if (status != 0) {
            return rival_fail(rivals, status);
        }
    }
    const int code = change_set_write(change_set);
    if (code != CLI_OK) {
        return conflict_check(rivals, change_set, code);
    }
    if (rivals->are_ignored) {
        return CLI_OK;
    }
    if (change_set->changes->n_stayed > 0 &&
        conflict_check(rivals, change_set, CLI_NO) == RIVALS_AGAIN) {
        return RIVALS_AGAIN;
    }
    return abort_remaining_rivals(rivals, change_set, known);
}

/* Aborts one rollout if it began before the command, and changes a key of the scope. Returns like
 * rival_end(). */
static int scope_defend(struct rivals *rivals, const struct rival *rival)
{
    static const struct change_set nothing;
    enum rival_conflict rivalry;
    int status = keys_judge(rivals, rival, &nothing, &rivalry);
    if (status != 0 || rivalry == RIVAL_CONFLICT_NONE || !rival_is_earlier(rivals, rival)) {
        return status;
    }
    rivals->has_displaced = true;
    if (rivals->cli->dry_run) {
        rival_tell("note: writing this would abort", rival, rivalry, "");
        return 0;
    }
    /* Only the server knows which keys it has written, so the rollout's keys are looked up. A user
     * who may not read them all must abort the rollout. */
    bool is_ending = false;
    if (!rival->is_outline) {
        status = stage_is_overtaken(rivals->cli, rival->prefix, &rival->stage, &is_ending);
    }
    if (status != 0 && !(status == TIERKV_REFUSED && stage_is_denied(rivals->cli->client))) {
        return status;
    }
    return rival_end(rivals->cli, rival, rivalry, is_ending);
}

int rivals_abort_in_scope(struct rivals *rivals)
{
    for (size_t i = 0; i < rivals->n; i++) {
        const int status = scope_defend(rivals, &rivals->list[i]);
        if (status == 0) {
            continue;
        }
        const int code = status == RIVAL_STAYS ? CLI_FAILED : rival_fail(rivals, status);
        if (code != RIVALS_AGAIN) {
            fputs("tierkv: the keys are rolled back, but a rollout may still run\n", stderr);
        }
        return code;
    }
    return CLI_OK;
}
