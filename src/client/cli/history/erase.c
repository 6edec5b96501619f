/* tierkv erase: erases the earlier versions of a key or a prefix. Then tells the user where data
 * remains: in current values, and on members that have not confirmed the erasure. With --wait, it
 * waits until the erased bytes have left the files of all members. */
#include "base/clock.h"
#include "client/cli/cluster/survey.h"
#include "client/cli/options.h"
#include "client/cli/prefix.h"
#include "client/cli/rollout/stage.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#define LOOK_MS 250
#define HINT_MS 20000

static int erasure_print(const struct cli *cli, const struct tierkv_erasure *erasure)
{
    if (!cli->json) {
        return cli_print_revision(erasure->revision, false);
    }
    json_t *lagging = NULL;
    if (erasure->n_lagging > 0) {
        lagging = json_array();
    }
    for (size_t i = 0; i < erasure->n_lagging; i++) {
        json_array_append_new(lagging, json_string(erasure->lagging[i]));
    }
    return cli_print_json_new(json_pack("{sI sI so*}", "revision", (json_int_t)erasure->revision,
                                        "erasure", (json_int_t)erasure->serial, "lagging",
                                        lagging));
}

static void lagging_tell(const struct tierkv_erasure *erasure)
{
    for (size_t i = 0; i < erasure->n_lagging; i++) {
        fprintf(stderr,
                "tierkv: %s has not confirmed the erasure. Until it catches up, it may answer "
                "stale reads with these versions\n",
                erasure->lagging[i]);
    }
}

/* Returns true if the history certainly has no change of the key or prefix. This test also works
 * after an erasure, because the history keeps the last change of a key. */
static bool history_lacks_key(const struct cli *cli, const char *key)
{
    if (cli->prefix) {
        return prefix_history_search(cli, key, SIZE_MAX) == PREFIX_ABSENT;
    }
    struct tierkv_versions *versions = NULL;
    const int status =
        tierkv_history(cli->client, key, strlen(key), TIERKV_LEVEL_DEFAULT, 0, 1, &versions);
    tierkv_versions_free(versions);
    return status == TIERKV_NOT_FOUND;
}

/* Warns if the key, or a key with the prefix, still exists: the user may believe that its current
 * value is erased too. Listing one key is enough, because a key sorts before all other keys that
 * begin with it. Returns false if neither the store nor its history has such a key. */
static bool current_values_tell(const struct cli *cli, const char *key)
{
    const struct tierkv_list_options first = {
        .prefix = key, .prefix_len = strlen(key), .limit = 1, .keys_only = 1};
    struct tierkv_rows *rows = NULL;
    bool may_be_known = true;

    if (tierkv_list(cli->client, &first, &rows) != 0) {
        fputs("tierkv: current values are not erased, and this command could not see whether there "
              "are any\n",
              stderr);
    } else if (rows->n > 0 && cli->prefix) {
        fputs("tierkv: keys with this prefix still exist, and their current values are NOT erased. "
              "To erase those, delete or overwrite the keys, then erase again\n",
              stderr);
    } else if (rows->n > 0 && rows->rows->key_len == first.prefix_len) {
        fputs("tierkv: the key still exists, and its current value is NOT erased. To erase that, "
              "delete or overwrite the key, then erase again\n",
              stderr);
    } else {
        may_be_known = !history_lacks_key(cli, key);
    }
    tierkv_rows_free(rows);
    return may_be_known;
}

/* ---- Waiting until all members have removed the erased bytes ---- */

enum progress { PROGRESS_DONE, PROGRESS_PENDING, PROGRESS_SILENT };

static enum progress progress_of(const struct survey_member *member, uint64_t serial)
{
    const json_t *status = member->node->status;
    if (member->node->error != 0 || !row_says(status, "id", row_text(member->row, "id"))) {
        return PROGRESS_SILENT;
    }
    return row_number(status, "erasures") >= serial + row_number(status, "erasures_pending")
               ? PROGRESS_DONE
               : PROGRESS_PENDING;
}

/* Returns the number of members on which the erasure `serial` has the state `progress`. Unless
 * `text` is NULL, prints `text` and their names. */
static size_t members_count(const struct survey *survey, uint64_t serial, enum progress progress,
                            const char *text)
{
    size_t n = 0;
    for (size_t i = 0; i < survey->n_members; i++) {
        if (progress_of(&survey->members[i], serial) != progress) {
            continue;
        }
        if (text != NULL) {
            fprintf(stderr, "%s%s", n == 0 ? text : ", ", row_text(survey->members[i].row, "id"));
        }
        n++;
    }
    if (text != NULL && n > 0) {
        fputc('\n', stderr);
    }
    return n;
}

/* Names the folders and files that recoveries have kept on the members. No erasure reaches them.
 * Returns whether there are any. */
static bool leftovers_tell(const struct survey *survey)
{
    bool has_any = false;
    for (size_t i = 0; i < survey->n_members; i++) {
        const struct survey_member *member = &survey->members[i];
        const json_t *paths = json_object_get(member->node->status, "leftovers");
        for (size_t k = 0; k < json_array_size(paths); k++) {
            const json_t *path = json_array_get(paths, k);
            fprintf(stderr, "tierkv: the bytes may still be on %s, in %s\n",
                    row_text(member->row, "id"),
                    cli_line(json_string_value(path), json_string_length(path), PATH_MAX).text);
            has_any = true;
        }
    }
    if (has_any) {
        fputs("tierkv: a recovery has kept this old data, and the node does not use it. Remove it "
              "once you need no lost value from it, then erase again\n",
              stderr);
    }
    return has_any;
}

/* Waits until all members have removed the erased bytes from their files. There is no time limit
 * for members that answer. Once these are done, it waits at most --timeout longer for members that
 * do not answer. Returns an exit code. */
static int members_wait(const struct cli *cli, uint64_t serial)
{
    static struct survey survey;
    const uint64_t hint_ms = clock_now_ms() + HINT_MS;
    bool has_hinted = false;
    size_t n_told = 0;

    for (uint64_t pending_ms = clock_now_ms();; call_sleep(cli->client, LOOK_MS)) {
        int code = survey_take(cli, &survey);
        const size_t n_pending = members_count(&survey, serial, PROGRESS_PENDING, NULL);
        const size_t n_silent = members_count(&survey, serial, PROGRESS_SILENT, NULL);
        if (n_pending > 0) {
            pending_ms = clock_now_ms();
        }
        if (n_pending != n_told) {
            n_told = members_count(&survey, serial, PROGRESS_PENDING,
                                   "tierkv: waiting until the bytes have left the files of ");
        }
        if (n_pending > 0 && !has_hinted && pending_ms >= hint_ms) {
            fputs("tierkv: a large store takes its time. A running backup or state transfer, or a "
                  "disk that is full or has failed, holds the work up\n",
                  stderr);
            has_hinted = true;
        }
        if (n_pending == 0 && n_silent > 0 && clock_now_ms() - pending_ms >= cli->timeout_ms) {
            members_count(&survey, serial, PROGRESS_SILENT,
                          "tierkv: the bytes may still be in the files of members that do not "
                          "answer: ");
            code = CLI_UNAVAILABLE;
        }
        const bool is_over = code != CLI_OK || n_pending + n_silent == 0;
        if (is_over && leftovers_tell(&survey) && code == CLI_OK) {
            code = CLI_FAILED;
        }
        survey_close(&survey);
        if (is_over) {
            return code;
        }
    }
}

/* Erases the earlier versions of the key or, with --prefix, of all keys that begin with it. */
static int erasure_send(const struct cli *cli, const char *key, struct tierkv_erasure **ret_erasure)
{
    if (cli->prefix) {
        return tierkv_erase_prefix(cli->client, key, strlen(key), ret_erasure);
    }
    return tierkv_erase(cli->client, key, strlen(key), ret_erasure);
}

/* Erases the earlier versions of .rollout/KEY, where KEY is the given key or prefix. A rollout,
 * which gives a change to a few hosts first, stores copies of the new values there. Most keys never
 * had a rollout, so the history is checked first. If that cannot be read, as without the right to
 * read .rollout/, there may be copies. */
static int staged_erase(struct cli *cli, const char *key, bool *ret_is_found)
{
    char *staged = stage_key(key);
    if (staged == NULL) {
        return cli_no_memory();
    }
    const enum prefix_finding finding = prefix_history_search(cli, staged, SIZE_MAX);
    const int status = finding != PREFIX_ABSENT ? erasure_send(cli, staged, NULL) : 0;
    *ret_is_found = finding == PREFIX_FOUND && !history_lacks_key(cli, staged);
    free(staged);
    return cli_report(cli, status);
}

int cli_run_erase(struct cli *cli, char **arguments, int)
{
    const char *key = arguments[0];
    struct tierkv_erasure *erasure = NULL;

    if (cli->prefix && *key == '\0') { /* An empty prefix may come from an unset shell variable */
        return cli_usage_error("erase --prefix needs a KEY that is not empty", "");
    }
    int code = cli->prefix ? prefix_check(cli, key) : CLI_OK;
    if (code != CLI_OK) {
        return code;
    }
    bool was_staged = false;
    code = staged_erase(cli, key, &was_staged);
    if (code != CLI_OK) {
        return code;
    }
    const int status = erasure_send(cli, key, &erasure);
    if (status != 0) {
        return cli_report(cli, status);
    }
    code = erasure_print(cli, erasure);
    lagging_tell(erasure);
    const bool may_be_known = current_values_tell(cli, key) || was_staged;
    if (code == CLI_OK && cli->wait) {
        code = members_wait(cli, erasure->serial);
    }
    tierkv_erasure_free(erasure);
    if (code == CLI_OK && !may_be_known) {
        return cli_fail(
            CLI_NO,
            "found no %s, now or in the history. Any older version is erased. Check the spelling%s",
            cli->prefix ? "key with this prefix" : "such key",
            cli->prefix ? "" : ", or add --prefix");
    }
    return code;
}
