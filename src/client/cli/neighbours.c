/* Warns if a prefix without a final slash also matches neighbours of its folder: "shop" matches not
 * only shop/, but also shopping/.
 *
 * Current neighbours are found by a list with a delimiter, which skips the keys inside each folder.
 * Deleted neighbours are found by asking the history for changes outside the prefix's own folder.
 * So no response grows with the number of keys.
 */
#include "client/cli/neighbours.h"

#include "base/key.h"
#include "base/progress.h"
#include "client/cli/own_rights.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LISTED_MAX        1000
#define HISTORY_PAGES_MAX 16
#define ANSWER_MS         60000
#define NAME_COLUMNS      100

/* Returns the prefix with a slash appended; the caller must free() it. Returns NULL if the prefix
 * needs no slash, or if out of memory. */
static char *folder_make(const char *prefix)
{
    char *folder = cli_folder(prefix);
    if (folder != NULL && strcmp(folder, prefix) == 0) {
        free(folder);
        return NULL;
    }
    return folder;
}

static void name_add(struct neighbour_names *names, const char *name, size_t n)
{
    for (size_t i = 0; i < names->n; i++) {
        if (key_compare(names->list[i].bytes, names->list[i].n, name, n) == 0) {
            return;
        }
    }
    if (names->n == NEIGHBOURS_NAMED_MAX || n > sizeof(names->list->bytes)) {
        names->has_more = true;
        return;
    }
    memcpy(names->list[names->n].bytes, name, n);
    names->list[names->n++].n = n;
}

void neighbours_note(struct neighbours *neighbours, const void *key, size_t key_len)
{
    const size_t skip = strlen(neighbours->prefix);
    const char *name = key;
    if (key_len <= skip) {
        return;
    }
    const char *slash = memchr(name + skip, '/', key_len - skip);
    if (slash == NULL) {
        name_add(&neighbours->keys, name, key_len);
    } else if (slash > name + skip) {
        name_add(&neighbours->folders, name, (size_t)(slash + 1 - name));
    } else {
        neighbours->has_own_folder = true;
    }
}

/* ---- Searching the history ---- */

static void changes_note(struct neighbours *neighbours, const json_t *changes)
{
    for (size_t i = 0; i < json_array_size(changes); i++) {
        char *key = NULL;
        size_t key_len = 0;
        if (row_bytes_read(json_array_get(changes, i), "key", &key, &key_len) == 0) {
            neighbours_note(neighbours, key, key_len);
        }
        free(key);
    }
}

/* Reads one page of the history of `prefix`, with revisions older than *before, and records the
 * neighbours among the changed keys. Skips keys with the prefix `except`, which may be NULL. Sets
 * *before for the next page, or to 0 after the last page. Returns 0 or a TIERKV_ code. */
static int search_history_page(struct neighbours *neighbours, const char *prefix,
                               const char *except, uint64_t *before)
{
    char start[80];
    json_t *page = NULL;
    snprintf(start, sizeof(start), "/history?values=false&before=%" PRIu64, *before);
    char *target = strdup(start);
    if (target != NULL) {
        target = endpoint_parameter_add(target, "prefix", prefix, strlen(prefix));
    }
    if (target != NULL && except != NULL) {
        target = endpoint_parameter_add(target, "except", except, strlen(except));
    }
    if (target == NULL) {
        return TIERKV_NO_MEMORY;
    }
    const struct call call = {.method = "GET", .target = target};
    const int status = call_write(neighbours->cli->client, &call, &page);
    const json_t *revisions = json_object_get(page, "revisions");
    for (size_t i = 0; i < json_array_size(revisions); i++) {
        changes_note(neighbours, json_object_get(json_array_get(revisions, i), "changes"));
    }
    if (status == 0) {
        *before = row_number(page, "next");
    }
    json_decref(page);
    free(target);
    return status;
}

/* Searches the history for neighbours of `folder`. Returns false if the search stopped at a limit
 * before the end of the history. A failed request returns true. */
static bool past_search(struct neighbours *neighbours, const char *folder)
{
    uint64_t before = UINT64_MAX;
    for (int i = 0; i < HISTORY_PAGES_MAX && before != 0 && !neighbours->folders.has_more; i++) {
        if (search_history_page(neighbours, neighbours->prefix, folder, &before) != 0) {
            return true;
        }
    }
    return before == 0;
}

/* ---- Searching the current keys ---- */

/* Lists one page of the keys and folders that begin with `prefix`, and records the neighbours among
 * them. Returns 0 or a TIERKV_ code. */
static int search_list_page(struct neighbours *neighbours, const char *prefix, unsigned limit,
                            bool *ret_has_more)
{
    const struct tierkv_list_options options = {.prefix = prefix,
                                                .prefix_len = strlen(prefix),
                                                .delimiter = "/",
                                                .limit = limit,
                                                .keys_only = 1};
    struct tierkv_rows *rows = NULL;
    const int status = tierkv_list(neighbours->cli->client, &options, &rows);
    if (status != 0) {
        return status;
    }
    for (size_t i = 0; i < rows->n; i++) {
        neighbours_note(neighbours, rows->rows[i].key, rows->rows[i].key_len);
    }
    for (size_t i = 0; i < rows->n_prefixes; i++) {
        neighbours_note(neighbours, rows->prefixes[i], strlen(rows->prefixes[i]));
    }
    *ret_has_more = rows->next != NULL;
    tierkv_rows_free(rows);
    return 0;
}

/* ---- Warning and asking the user ---- */

static size_t names_write(const struct neighbour_names *names, size_t n_written)
{
    for (size_t i = 0; i < names->n; i++) {
        fputs(n_written++ > 0 ? ", " : "", stderr);
        cli_write_line(stderr, names->list[i].bytes, names->list[i].n, NAME_COLUMNS);
    }
    return n_written;
}

/* Returns whether the prefix's own folder exists or, with includes_past, occurs in the history. If
 * not, the user cannot have meant that folder and forgotten its slash. */
static bool folder_exists(struct neighbours *neighbours, const char *folder)
{
    uint64_t before = neighbours->includes_past ? UINT64_MAX : 0;
    for (int i = 0; i < HISTORY_PAGES_MAX && before != 0 && !neighbours->has_own_folder; i++) {
        if (search_history_page(neighbours, folder, NULL, &before) != 0) {
            break;
        }
    }
    return neighbours->has_own_folder;
}

/* Returns whether the command runs interactively, in the foreground of a terminal. A command that
 * was typed at a shell leads its process group, unlike a command in a script. A background job
 * would be stopped if it read the terminal. */
static bool user_can_answer(void)
{
    const pid_t foreground = tcgetpgrp(STDIN_FILENO);
    return getpgrp() == getpid() && isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) &&
           isatty(STDERR_FILENO) && (foreground <= 0 || foreground == getpgrp());
}

/* Asks the user for confirmation, and returns CLI_OK or CLI_NO. The question times out, because a
 * script under `ssh -t` looks interactive although nobody can answer. */
static int user_ask(void)
{
    char answer[16] = "";
    fputs("Go on with all of them? [y/N] ", stderr);
    fflush(stderr);
    if (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, ANSWER_MS) == 0) {
        fputs("\ntierkv: no answer came. In a script, add --force\n", stderr);
    } else if (fgets(answer, sizeof(answer), stdin) == NULL) {
        fputc('\n', stderr);
    }
    if (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0) {
        return CLI_OK;
    }
    fputs("tierkv: nothing was changed\n", stderr);
    return CLI_NO;
}

/* Prints a warning that names the neighbours. Returns false, and prints nothing, if there are none.
 */
static bool neighbours_tell(const struct neighbours *neighbours, const char *folder)
{
    static const struct neighbour_names none;
    const struct neighbour_names *keys = neighbours->has_own_folder ? &neighbours->keys : &none;
    if (neighbours->folders.n + keys->n == 0) {
        return false;
    }
    progress_clear();
    fprintf(stderr, "tierkv: warning: the prefix %s also matches ", neighbours->prefix);
    (void)names_write(keys, names_write(&neighbours->folders, 0));
    fprintf(stderr, "%s. For the folder alone, write %s\n",
            neighbours->folders.has_more || keys->has_more ? " and more" : "", folder);
    return true;
}

int neighbours_confirm(struct neighbours *neighbours, bool may_ask)
{
    struct cli *cli = neighbours->cli;
    char *folder = folder_make(neighbours->prefix);
    bool has_more = false;
    if (folder == NULL) {
        return CLI_OK;
    }
    if (!own_rights_may_list(cli, neighbours->prefix, strlen(neighbours->prefix))) {
        free(folder);
        return CLI_OK;
    }
    const int status = search_list_page(neighbours, neighbours->prefix, LISTED_MAX, &has_more);
    if (has_more && !neighbours->has_own_folder) {
        (void)search_list_page(neighbours, folder, 1, &has_more);
    }
    if (status == 0 && neighbours->includes_past && !past_search(neighbours, folder) &&
        neighbours->folders.n == 0) {
        fputs("tierkv: note: only the recent history was searched for neighbouring folders\n",
              stderr);
    }
    int code = CLI_OK;
    if (status == TIERKV_UNREACHABLE) {
        /* Fail now if no server is reachable. Otherwise the command itself would wait for the same
         * timeout again. */
        code = cli_report(cli, status);
    } else if (neighbours_tell(neighbours, folder) && may_ask && !cli->force && user_can_answer() &&
               folder_exists(neighbours, folder)) {
        code = user_ask();
    }
    free(folder);
    return code;
}
