/* Computes and prints a line-by-line diff of two values:
 *
 * - Split both values into lines, and skip their common last lines.
 * - Mark the changed lines with Myers' greedy algorithm. An edit deletes an old line or inserts a
 *   new line, and a path is a sequence of edits and matching lines.
 * - Print the changed lines with their context.
 *
 * If the search reaches one of its limits, the diff is still correct, but may not be the shortest.
 */
#include "client/cli/history/line_diff.h"

#include "base/number.h"
#include "base/utf8.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define INDENT "    "
/* After this many edits the search keeps its best path, and begins again from there. */
#define EDITS_MAX ((size_t)2048)
/* Limit for the work of the search; a step is roughly one comparison of two short lines. Beyond it,
 * all lines that are left count as changed. */
#define STEPS_MAX 50000000
/* Longer lines are shortened for printing. A context line loses its end. A changed line loses the
 * start and end that its old and new versions share. */
#define LINE_BYTES_MAX 200
#define MARGIN_BYTES   40

struct line {
    const char *at;
    size_t n; /* Length without the line ending */
    bool is_ended, is_changed;
};

struct side {
    struct line *lines;
    size_t n;
};

struct search {
    struct side old, new;
    size_t x, y;         /* First old line (x) and new line (y) that are still to be compared */
    size_t x_end, y_end; /* Exclusive ends of the old and new lines to compare */
    uint64_t steps;
    /* reach[d * (d + 1) / 2 + i] is the number of old lines that the best path with d edits
     * consumes, if i of the edits are insertions. It is SIZE_MAX if there is no such path. */
    size_t *reach;
};

struct ends {
    size_t n, n_crlf;
};

static struct ends ends_count(const char *value, size_t n)
{
    struct ends ends = {0};
    for (size_t i = 0; i < n; i++) {
        ends.n += value[i] == '\n';
        ends.n_crlf += value[i] == '\n' && i > 0 && value[i - 1] == '\r';
    }
    return ends;
}

static bool ends_are_mixed(struct ends ends)
{
    return ends.n_crlf > 0 && ends.n_crlf < ends.n;
}

static bool is_binary(const char *value, size_t n)
{
    return n > 0 && memchr(value, '\0', n) != NULL;
}

bool line_diff_has_several_lines(const char *value, size_t n)
{
    return is_binary(value, n) ? n > LINE_BYTES_MAX : n > 1 && memchr(value, '\n', n - 1) != NULL;
}

void line_diff_summary_write(FILE *out, const char *value, size_t n)
{
    if (is_binary(value, n)) {
        fprintf(out, "(binary, %zu bytes)", n);
        return;
    }
    const struct ends ends = ends_count(value, n);
    const size_t n_lines = ends.n + (n > 0 && value[n - 1] != '\n');
    fprintf(out, "(%zu line%s%s)", n_lines, n_lines == 1 ? "" : "s",
            ends_are_mixed(ends) ? ", LF and CRLF"
            : ends.n_crlf > 0    ? ", CRLF"
                                 : "");
}

/* ---- Finding the changed lines ---- */

static bool side_split(const char *value, size_t n, size_t n_ends, bool drops_cr, struct side *side)
{
    side->lines = calloc(n_ends + 1, sizeof(*side->lines));
    for (size_t at = 0; side->lines != NULL && at < n;) {
        const char *end = memchr(value + at, '\n', n - at);
        const size_t length = end != NULL ? (size_t)(end - value) - at : n - at;
        const bool has_cr = drops_cr && end != NULL && length > 0 && end[-1] == '\r';
        assert(side->n <= n_ends);
        side->lines[side->n++] = (struct line){value + at, length - has_cr, end != NULL, false};
        at += length + 1;
    }
    return side->lines != NULL;
}

static bool lines_match(struct search *search, size_t x, size_t y)
{
    const struct line *a = &search->old.lines[x], *b = &search->new.lines[y];
    search->steps += a->n == b->n ? 1 + a->n / 64 : 1;
    return a->n == b->n && a->is_ended == b->is_ended && memcmp(a->at, b->at, a->n) == 0;
}

/* Chooses the last edit of the best path with d > 0 edits, of which i are insertions. Returns the
 * number of old lines consumed right after that edit, or SIZE_MAX if there is no such path.
 * *ret_inserts says whether the edit is an insertion. */
static size_t edit_find(const struct search *search, size_t d, size_t i, bool *ret_inserts)
{
    const size_t *before = search->reach + d * (d - 1) / 2;
    const bool can_delete = i < d && before[i] < search->x_end - search->x;
    const bool can_insert = i > 0 && before[i - 1] != SIZE_MAX &&
                            before[i - 1] + 2 * i - d <= search->y_end - search->y;
    *ret_inserts = can_insert && (!can_delete || before[i - 1] > before[i]);
    return *ret_inserts ? before[i - 1] : can_delete ? before[i] + 1 : SIZE_MAX;
}

/* Walks back along the best path with d edits and i insertions, and marks the edited lines as
 * changed. Then advances search->x and search->y to the end of the path. */
static void path_take(struct search *search, size_t d, size_t i)
{
    const size_t n_old = search->reach[d * (d + 1) / 2 + i], n_new = n_old + 2 * i - d;
    for (; d > 0; d--) {
        bool inserts = false;
        const size_t x = edit_find(search, d, i, &inserts);
        if (inserts) {
            search->new.lines[search->y + x + 2 * i - d - 1].is_changed = true;
            i--;
        } else {
            search->old.lines[search->x + x - 1].is_changed = true;
        }
    }
    search->x += n_old;
    search->y += n_new;
}

/* Runs Myers' search from the current position until a path consumes all lines or a limit is
 * reached. Then takes the path that got furthest. */
static void search_advance(struct search *search)
{
    const size_t n_old = search->x_end - search->x, n_new = search->y_end - search->y;
    for (size_t d = 0;; d++) {
        size_t best = 0, most = 0;
        for (size_t i = 0; i <= d; i++) {
            bool inserts = false;
            size_t x = d > 0 ? edit_find(search, d, i, &inserts) : 0;
            while (x < n_old && x + 2 * i - d < n_new &&
                   lines_match(search, search->x + x, search->y + x + 2 * i - d)) {
                x++;
            }
            search->reach[d * (d + 1) / 2 + i] = x;
            if (x != SIZE_MAX && 2 * x + 2 * i - d > most) {
                most = 2 * x + 2 * i - d;
                best = i;
            }
        }
        search->steps += d;
        if (most == n_old + n_new || d == EDITS_MAX || search->steps > STEPS_MAX) {
            path_take(search, d, best);
            return;
        }
    }
}

static void changes_mark(struct search *search)
{
    search->x_end = search->old.n;
    search->y_end = search->new.n;
    while (search->x_end > 0 && search->y_end > 0 &&
           lines_match(search, search->x_end - 1, search->y_end - 1)) {
        search->x_end--;
        search->y_end--;
    }
    search->steps = 0;
    while (search->x < search->x_end && search->y < search->y_end && search->steps <= STEPS_MAX) {
        search_advance(search);
    }
    for (; search->x < search->x_end; search->x++) {
        search->old.lines[search->x].is_changed = true;
    }
    for (; search->y < search->y_end; search->y++) {
        search->new.lines[search->y].is_changed = true;
    }
}

/* ---- Printing the changed lines with their context ---- */

/* Returns the offset of the first byte of the UTF-8 character that contains the byte `at`. */
static size_t character_begin(const struct line *line, size_t at)
{
    while (at > 0 && at < line->n && (line->at[at] & 0xc0) == 0x80) {
        at--;
    }
    return at;
}

/* Returns the length in bytes of the first character, or 0 if it must be escaped. Tabs and
 * backslashes are printed unescaped, as in an editor. */
static size_t printable_length(const char *bytes, size_t n)
{
    unsigned char first[5] = {0};
    memcpy(first, bytes, number_min(n, 4));
    return *first == '\t' || !utf8_is_control(first) ? utf8_length(first) : 0;
}

/* Prints one line of the diff after `sign`. A long line is shortened, but no changed byte is
 * omitted. `other` is the line that replaces `line` or is replaced by it, or NULL. */
static void line_write(FILE *out, char sign, const struct line *line, const struct line *other)
{
    size_t begin = 0, end = sign == ' ' ? number_min(line->n, LINE_BYTES_MAX) : line->n;
    if (other != NULL && number_min(line->n, other->n) > LINE_BYTES_MAX) {
        const size_t n = number_min(line->n, other->n);
        size_t head = 0, tail = 0;
        while (head < n && line->at[head] == other->at[head]) {
            head++;
        }
        while (head + tail < n && line->at[line->n - 1 - tail] == other->at[other->n - 1 - tail]) {
            tail++;
        }
        begin = character_begin(line, head - number_min(head, MARGIN_BYTES));
        end -= tail - number_min(tail, MARGIN_BYTES);
    }
    while (end < line->n && (line->at[end] & 0xc0) == 0x80) {
        end++;
    }
    fprintf(out, INDENT "%c %s", sign, begin > 0 ? "…" : "");
    for (size_t at = begin; at < end;) {
        const size_t n = printable_length(line->at + at, end - at);
        if (n > 0) {
            fwrite(line->at + at, 1, n, out);
        } else {
            fprintf(out, "\\x%02x", (unsigned char)line->at[at]);
        }
        at += number_max(n, 1);
    }
    fputs(end < line->n ? "…\n" : "\n", out);
    fputs(line->is_ended || sign == ' ' ? "" : INDENT "\\ no newline at the end\n", out);
}

static size_t run_length(const struct side *side, size_t from, bool is_changed)
{
    size_t end = from;
    while (end < side->n && side->lines[end].is_changed == is_changed) {
        end++;
    }
    return end - from;
}

/* Prints the marked lines as hunks, like a unified diff, with `n_context` unchanged lines around
 * each change. */
static void sides_write(FILE *out, size_t n_context, const struct side *old, const struct side *new)
{
    for (size_t x = 0, y = 0; x < old->n || y < new->n;) {
        size_t n_same = 0;
        while (x + n_same < old->n && y + n_same < new->n && !old->lines[x + n_same].is_changed &&
               !new->lines[y + n_same].is_changed) {
            n_same++;
        }
        const size_t n_old = run_length(old, x + n_same, true);
        const size_t n_new = run_length(new, y + n_same, true);
        const size_t n_trailing = x + y > 0 ? number_min(n_same, n_context) : 0;
        const size_t lead = n_same - number_min(n_same - n_trailing, n_context);
        for (size_t i = 0; i < n_trailing; i++) {
            line_write(out, ' ', &old->lines[x + i], NULL);
        }
        if (n_old + n_new == 0) {
            return;
        }
        if (old->n > 0 && new->n > 0 && (x + y == 0 || lead > n_trailing)) {
            fprintf(out, INDENT "@@ -%zu +%zu @@\n", x + lead + 1, y + lead + 1);
        }
        for (size_t i = lead; i < n_same; i++) {
            line_write(out, ' ', &old->lines[x + i], NULL);
        }
        x += n_same;
        y += n_same;
        for (size_t i = 0; i < n_old; i++) {
            line_write(out, '-', &old->lines[x + i], i < n_new ? &new->lines[y + i] : NULL);
        }
        for (size_t i = 0; i < n_new; i++) {
            line_write(out, '+', &new->lines[y + i], i < n_old ? &old->lines[x + i] : NULL);
        }
        x += n_old;
        y += n_new;
    }
}

bool line_diff_write(FILE *out, size_t n_context, const char *before, size_t before_len,
                     const char *after, size_t after_len)
{
    if (is_binary(before, before_len) || is_binary(after, after_len)) {
        return true;
    }
    const struct ends old = ends_count(before, before_len), new = ends_count(after, after_len);
    /* Ignore the CR of CRLF, because the summary from line_diff_summary_write() already shows which
     * line ending each value uses. Keep the CR if a value mixes LF and CRLF. */
    const bool drops_cr = !ends_are_mixed(old) && !ends_are_mixed(new);
    const size_t n_edits = number_min(old.n + new.n + 2, EDITS_MAX);
    struct search search = {.reach = calloc((n_edits + 1) * (n_edits + 2) / 2, sizeof(size_t))};
    const bool has_room = search.reach != NULL &&
                          side_split(before, before_len, old.n, drops_cr, &search.old) &&
                          side_split(after, after_len, new.n, drops_cr, &search.new);
    if (has_room) {
        changes_mark(&search);
        sides_write(out, n_context, &search.old, &search.new);
    }
    free(search.reach);
    free(search.old.lines);
    free(search.new.lines);
    return has_room;
}
