/* Prints when, by whom and why a change was made, as aligned columns. */
#include "client/cli/history/history_columns.h"

#include "client/cli/cli.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <string.h>

static int characters_count(const char *text)
{
    int n = 0;

    for (; *text != '\0'; text++) {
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

/* The text "by AUTHOR: NOTE" of an entry. It is escaped, which turns one byte into at most four.
 */
struct reason {
    char text[4 * (CALL_BY_BYTES_MAX + CALL_NOTE_BYTES_MAX) + sizeof("by : ")];
};

/* Formats the author (--by) and the note (--note) of an entry as one text. They
 * share a column of the table, so that scripts find the other columns in their usual places. */
static struct reason reason_of(const json_t *entry)
{
    const char *author = row_text(entry, "by"), *note = row_text(entry, "note");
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

struct when_text history_time(const char *timestamp)
{
    const uint64_t time_ms = when_time_ms(timestamp);
    return time_ms != 0 ? when_format(time_ms, WHEN_LOCAL) : (struct when_text){"-"};
}

/* A time stands for the last revision of its millisecond. So an earlier one adds its number. */
static struct when_text time_of(const json_t *entries, const json_t *entry)
{
    const char *time = row_text(entry, "time");
    struct when_text shown = history_time(time);

    for (size_t i = 1; i < json_array_size(entries) && *time != '\0'; i++) {
        if (json_array_get(entries, i) == entry &&
            strcmp(row_text(json_array_get(entries, i - 1), "time"), time) == 0) {
            const size_t n = strlen(shown.text);
            snprintf(shown.text + n, sizeof(shown.text) - n, "@%" PRIu64,
                     row_number(entry, "revision"));
        }
    }
    return shown;
}

struct history_columns history_columns_measure(const json_t *entries)
{
    struct history_columns widths = {.entries = entries};

    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        widths.time = width_for(widths.time, time_of(entries, entry).text);
        widths.user = width_for(widths.user, row_text(entry, "user"));
        widths.from = width_for(widths.from, row_text(entry, "from"));
        widths.note = width_for(widths.note, reason_of(entry).text);
    }
    return widths;
}

/* Prints a table cell padded to `width`, or nothing if `width` is 0. Returns the number of terminal
 * columns used. */
static int cell_print(const char *text, int width)
{
    if (width == 0) {
        return 0;
    }
    text = *text != '\0' ? text : "-";
    printf("%s%*s  ", cli_line_of(text).text, width - characters_count(text), "");
    return width + 2;
}

size_t history_columns_print(struct history_columns widths, const json_t *entry)
{
    int used = printf("%-10" PRIu64 "  ", row_number(entry, "revision"));

    used += cell_print(time_of(widths.entries, entry).text, widths.time);
    used += cell_print(row_text(entry, "user"), widths.user);
    used += cell_print(row_text(entry, "from"), widths.from);
    if (widths.note > 0) {
        const struct reason reason = reason_of(entry);
        const char *text = *reason.text != '\0' ? reason.text : "-";
        printf("%s%*s  ", text, widths.note - characters_count(text), "");
        used += widths.note + 2;
    }
    return (size_t)used;
}
