/* tierkv diff PREFIX PREFIX: compares two folders by the names of their keys. A name is the part of
 * a key after its folder. The steps are:
 *
 * 1. Check that the user may read both folders completely, because a list silently omits the keys
 *    that its caller may not read.
 * 2. List both folders at one revision, and merge the lists. Only one page of each is in memory.
 * 3. Check the rights again, because each page was filtered by the rights of its own moment.
 *
 * A folder without keys is a failure, since its name is most likely mistyped.
 */
#include "client/cli/history/prefix_diff.h"

#include "base/key.h"
#include "base/progress.h"
#include "base/text.h"
#include "client/cli/history/revision_diff.h"
#include "client/cli/own_rights.h"
#include "client/cli/rows.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/call.h"
#include "document/flat/format_flags.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* One of the two folders. */
struct side {
    const char *argument; /* The folder as the user typed it */
    char *folder;
    size_t folder_len;
    /* The other folder if it lies inside this one, or else NULL. Its keys are skipped here. */
    const char *inner;
    struct rows rows;
    const struct tierkv_row *row; /* The next key to compare; NULL at the end */
};

/* ---- Checking the rights ---- */

/* Checks that the user has the right `read` on the whole folder, and returns an exit code. */
static int right_check(struct cli *cli, const struct side *side)
{
    const int status = own_rights_demand_read(cli, NULL, side->folder);
    if (status == 0) {
        return CLI_OK;
    }
    const int code = cli_report(cli, status);
    if (strcmp(tierkv_client_error_code(cli->client), "forbidden") == 0) {
        fprintf(stderr,
                "tierkv: diff needs the right read on all keys below \"%s\", or it would miss "
                "differences\n",
                cli_line_of(side->folder).text);
    }
    return code;
}

static int rights_check(struct cli *cli, const struct side *first, const struct side *second)
{
    const int code = right_check(cli, first);
    if (code != CLI_OK) {
        return code;
    }
    return right_check(cli, second);
}

/* ---- Listing a folder ---- */

/* Reports why the next page of an earlier revision is gone. Either the history has ended, or the
 * page has a secret key whose old value the user may not read. The server does not name that key,
 * so this lists the page without values, and reads each key. Returns an exit code, never CLI_OK. */
static int gone_report(struct rows *rows)
{
    struct cli *cli = rows->cli;

    rows->silent = false;
    rows->options.keys_only = 1;
    for (;;) {
        const struct tierkv_row *listed = NULL;
        struct tierkv_row *old = NULL;
        const int code = rows_next(rows, &listed);
        if (code != CLI_OK) {
            return code;
        }
        if (listed == NULL) {
            return cli_fail(CLI_UNAVAILABLE,
                            "rules or rights have changed meanwhile: run diff again");
        }
        const int status = call_peek_row(cli->client, listed->key, listed->key_len, cli->level,
                                         cli->revision, &old);
        tierkv_row_free(old);
        if (status != 0 && revision_diff_is_withheld(cli)) {
            return revision_diff_secret_report(cli, listed, status);
        }
        if (status != 0) {
            return cli_report(cli, status);
        }
    }
}

static int failure_report(struct rows *rows)
{
    if (rows->status == TIERKV_GONE && rows->cli->revision != 0) {
        return gone_report(rows);
    }
    return cli_report(rows->cli, rows->status);
}

static int side_next(struct side *side)
{
    do {
        if (rows_next(&side->rows, &side->row) != CLI_OK) {
            return failure_report(&side->rows);
        }
    } while (side->row != NULL && side->inner != NULL &&
             text_begins(side->row->key, side->row->key_len, side->inner));
    return CLI_OK;
}

static int empty_report(const struct cli *cli, const struct side *side)
{
    fprintf(stderr, "tierkv: there is no key below \"%s\"", cli_line_of(side->folder).text);
    if (cli->revision != 0) {
        fprintf(stderr, " at revision %" PRIu64, cli->revision);
    }
    fputc('\n', stderr);
    if (access(side->argument, F_OK) == 0) {
        fputs("tierkv: to compare a file or directory, use diff FILE --into PREFIX\n", stderr);
    }
    return CLI_USAGE;
}

/* Reads the first key of the folder as it was at `revision`; 0 means now. Returns an exit code. */
static int side_begin(struct cli *cli, struct side *side, const struct side *other,
                      uint64_t revision)
{
    if (other->folder_len > side->folder_len &&
        text_begins(other->folder, other->folder_len, side->folder)) {
        side->inner = other->folder;
        fprintf(stderr, "tierkv: note: the keys below \"%s\" do not count as keys of \"%s\"\n",
                cli_line_of(other->folder).text, cli_line_of(side->folder).text);
    }
    rows_open(&side->rows, cli, side->folder, strlen(side->folder), revision);
    side->rows.silent = true;
    const int code = side_next(side);
    if (code == CLI_OK && side->row == NULL) {
        return empty_report(cli, side);
    }
    return code;
}

/* ---- Comparing the keys ---- */

/* Compares the names of the next keys, like memcmp(). The end of a list sorts last. */
static int names_compare(const struct side *a, const struct side *b)
{
    if (a->row == NULL || b->row == NULL) {
        return a->row == NULL ? 1 : -1;
    }
    return key_compare(a->row->key + a->folder_len, a->row->key_len - a->folder_len,
                       b->row->key + b->folder_len, b->row->key_len - b->folder_len);
}

static uint64_t application_flags(const struct tierkv_row *row)
{
    return format_flags_are_foreign(row->flags) ? row->flags : 0;
}

/* Says how the flags of two keys differ, or returns NULL if they mean the same. The position that
 * an import has recorded does not count: one more line in a file moves all keys after it. */
static const char *flags_difference(const struct tierkv_row *a, const struct tierkv_row *b)
{
    if (application_flags(a) != application_flags(b)) {
        return "only its flags";
    }
    if (format_flags_of_key(a->flags, a->key, a->key_len) !=
        format_flags_of_key(b->flags, b->key, b->key_len)) {
        return "only its type or nesting";
    }
    return NULL;
}

/* Whether the next key of `side` would be secret in the folder of `other`. Also true if out of
 * memory, so that no secret is printed. */
static bool would_be_secret(struct cli *cli, const struct side *side, const struct side *other)
{
    const size_t name_len = side->row->key_len - side->folder_len;
    char *key =
        cli_joined(other->folder, other->folder_len, side->row->key + side->folder_len, name_len);

    if (key == NULL) {
        return true;
    }
    const bool is_secret = rulebook_hides(cli, key, other->folder_len + name_len);
    free(key);
    return is_secret;
}

/* Prints the next key of `side`, whose name the folder of `other` lacks. */
static void unmatched_print(struct cli *cli, const struct side *side, const struct side *other,
                            bool is_first)
{
    char mask[] = RULEBOOK_MASK;
    struct tierkv_row shown = *side->row;

    progress_clear();
    if (would_be_secret(cli, side, other)) {
        shown.value = mask;
        shown.value_len = strlen(mask);
    }
    row_difference_print(cli, is_first ? &shown : NULL, is_first ? NULL : &shown);
}

/* Prints how two keys of the same name differ, and returns whether they do. */
static bool difference_print(struct cli *cli, const struct tierkv_row *a,
                             const struct tierkv_row *b)
{
    if (!row_equal(a, b, false)) {
        progress_clear();
        row_difference_print(cli, a, b);
        return true;
    }
    const char *difference = flags_difference(a, b);
    if (difference == NULL) {
        return false;
    }
    progress_clear();
    printf("~ %s\t%s\n", cli_line(b->key, b->key_len, SIZE_MAX).text, difference);
    return true;
}

/* Compares the rest of both lists. Sets *ret_differs if something differs. Returns an exit code. */
static int sides_merge(struct cli *cli, struct side *first, struct side *second, bool *ret_differs)
{
    int code = CLI_OK;

    for (size_t n = 0; code == CLI_OK && (first->row != NULL || second->row != NULL); n++) {
        const int order = names_compare(first, second);
        progress_show(0, 0, "comparing: key %zu", n);
        if (order < 0) {
            unmatched_print(cli, first, second, true);
        } else if (order > 0) {
            unmatched_print(cli, second, first, false);
        }
        if (order != 0 || difference_print(cli, first->row, second->row)) {
            *ret_differs = true;
        }
        if (order <= 0) {
            code = side_next(first);
        }
        if (code == CLI_OK && order >= 0) {
            code = side_next(second);
        }
    }
    progress_clear();
    return code;
}

static int sides_compare(struct cli *cli, struct side *first, struct side *second)
{
    bool differs = false;

    int code = rights_check(cli, first, second);
    if (code != CLI_OK) {
        return code;
    }
    code = side_begin(cli, first, second, cli->revision);
    if (code != CLI_OK) {
        return code;
    }
    code = side_begin(cli, second, first, first->rows.revision);
    if (code != CLI_OK) {
        return code;
    }
    code = sides_merge(cli, first, second, &differs);
    if (code != CLI_OK) {
        return code;
    }
    code = cli_print_finish();
    if (code != CLI_OK) {
        return code;
    }
    code = rights_check(cli, first, second);
    return code == CLI_OK && differs ? CLI_NO : code;
}

/* Returns the side for an argument. Its `folder` is NULL if out of memory. */
static struct side side_of(const char *argument)
{
    char *folder = cli_folder(argument);
    return (struct side){
        .argument = argument, .folder = folder, .folder_len = folder != NULL ? strlen(folder) : 0};
}

static void side_close(struct side *side)
{
    rows_close(&side->rows);
    free(side->folder);
}

int prefix_diff(struct cli *cli, const char *first, const char *second)
{
    struct side sides[] = {side_of(first), side_of(second)};
    int code;

    if (sides[0].folder == NULL || sides[1].folder == NULL) {
        code = cli_no_memory();
    } else {
        code = sides_compare(cli, &sides[0], &sides[1]);
    }
    side_close(&sides[0]);
    side_close(&sides[1]);
    return code;
}
