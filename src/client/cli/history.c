/* tierkv history: one line for each version of a key. */
#include "client/cli/options.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define VALUE_COLUMNS_MIN 12

/* Widths of the columns for the user, the client address and the note. A width of 0 omits the
 * column, because no version has that field. */
struct widths {
    int user, from, note;
};

static int characters_count(const char *text)
{
    int n = 0;

    for (; text != NULL && *text != '\0'; text++) {
        n += (*text & 0xc0) != 0x80;
    }
    return n;
}

static int width_for(int width, const char *text)
{
    return characters_count(text) > width ? characters_count(text) : width;
}

/* Returns whether `author` has the form "import SOURCE ID". An import from etcd or Consul sets this
 * author to recognise its own writes, so it names no person. */
static bool is_mark_of_copy(const char *author)
{
    int n = 0;
    return sscanf(author, "import %*s %*16[0-9a-f]%n", &n) == 0 && n > 16 && author[n] == '\0' &&
           author[n - 17] == ' ';
}

/* The text "by AUTHOR: NOTE" of a version. It is escaped, which turns one byte into at most four.
 */
struct reason {
    char text[4 * (CALL_BY_BYTES_MAX + CALL_NOTE_BYTES_MAX) + sizeof("by : ")];
};

/* Formats the author (--by) and the note (--note) of version `i` of the response as one text. They
 * share a column of the table, so that scripts find the other columns in their usual places. */
static struct reason reason_of(const json_t *root, size_t i)
{
    const json_t *version = json_array_get(json_object_get(root, "versions"), i);
    const char *author = row_text(version, "by"), *note = row_text(version, "note");
    struct reason reason = {""};
    FILE *out = fmemopen(reason.text, sizeof(reason.text) - 1, "w");

    if (out == NULL) {
        return reason;
    }
    if (*author != '\0' && !is_mark_of_copy(author)) {
        fputs("by ", out);
        cli_write_line(out, author, strlen(author), SIZE_MAX);
        fputs(*note != '\0' ? ": " : "", out);
    }
    cli_write_line(out, note, strlen(note), SIZE_MAX);
    fclose(out);
    return reason;
}

/* Prints a table cell padded to `width`, or nothing if `width` is 0. Returns the number of terminal
 * columns used. */
static int cell_print(const char *text, int width)
{
    if (width == 0) {
        return 0;
    }
    text = text != NULL && *text != '\0' ? text : "-";
    cli_print_line(text, strlen(text), SIZE_MAX);
    printf("%*s  ", width - characters_count(text), "");
    return width + 2;
}

static void version_print(const struct tierkv_key_version *version, const char *reason,
                          struct widths widths, size_t columns, bool is_hidden)
{
    char when[32] = "-";
    time_t seconds = (time_t)(version->time_ms / 1000);
    struct tm local;

    if (version->time_ms != 0 && localtime_r(&seconds, &local) != NULL) {
        strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S", &local);
    }
    int used = printf("%-10" PRIu64 "  %-19s  ", version->revision, when);
    used += cell_print(version->user, widths.user);
    used += cell_print(version->from, widths.from);
    if (widths.note > 0) {
        reason = *reason != '\0' ? reason : "-";
        printf("%s%*s  ", reason, widths.note - characters_count(reason), "");
        used += widths.note + 2;
        /* If a long note leaves too little room for the value, let the line wrap instead of
         * omitting the value. */
        used = columns < (size_t)used + VALUE_COLUMNS_MIN ? 0 : used;
    }
    if (version->deleted) {
        puts("(deleted)");
    } else if (is_hidden || version->secret) {
        puts(RULEBOOK_MASK);
    } else {
        cli_print_line(version->value, version->value_len,
                       columns > (size_t)used ? columns - (size_t)used : 1);
        putchar('\n');
    }
}

/* Prints the JSON response with each value replaced by "secret":true. The server uses the same form
 * for values that it withholds. */
static int masked_print(const char *json)
{
    json_t *root = row_json_load(json, strlen(json));
    const json_t *list = json_object_get(root, "versions");

    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *version = json_array_get(list, i);
        if (json_object_del(version, "value") == 0 ||
            json_object_del(version, "value_base64") == 0) {
            json_object_set_new(version, "secret", json_true());
        }
    }
    char *text = json_dumps(root, JSON_COMPACT);
    int code;
    if (text != NULL) {
        code = cli_print_text(text);
    } else {
        code = cli_no_memory();
    }
    free(text);
    json_decref(root);
    return code;
}

int cli_run_history(struct cli *cli, char **arguments, int n)
{
    struct tierkv_versions *versions;
    size_t columns = cli_columns();

    (void)n;
    if (cli->limit > 1000) {
        return cli_usage_error("--limit must be a number from 1 to 1000", "");
    }
    int status = tierkv_history(cli->client, arguments[0], strlen(arguments[0]), cli->level,
                                cli->before, (unsigned)cli->limit, &versions);
    if (status != 0) {
        return cli_report(cli, status);
    }
    const bool is_hidden = rulebook_hides(cli, arguments[0], strlen(arguments[0]));
    int code;
    if (cli->json) {
        if (is_hidden) {
            code = masked_print(versions->json);
        } else {
            code = cli_print_text(versions->json);
        }
    } else {
        json_t *root = row_json_load(versions->json, strlen(versions->json));
        struct widths widths = {0};
        for (size_t i = 0; i < versions->n; i++) {
            widths.user = width_for(widths.user, versions->versions[i].user);
            widths.from = width_for(widths.from, versions->versions[i].from);
            widths.note = width_for(widths.note, reason_of(root, i).text);
        }
        for (size_t i = 0; i < versions->n; i++) {
            version_print(&versions->versions[i], reason_of(root, i).text, widths, columns,
                          is_hidden);
        }
        code = cli_print_finish();
        if (json_is_true(json_object_get(root, "deleted"))) {
            fputs(
                "tierkv: the key was deleted after these versions; the history lacks that change\n",
                stderr);
        }
        json_decref(root);
        if (versions->next != 0) {
            fprintf(stderr, "tierkv: there are older versions: --before %" PRIu64 "\n",
                    versions->next);
        }
    }
    tierkv_versions_free(versions);
    return code;
}
