/* Compares the tags in a YAML text with the scalars that the parser finds. See ruby_code.h. */
#include "document/tree/ruby_code.h"

#include "base/utf8.h"

#include <string.h>

struct tag {
    const char *begin, *end;
};

/* Advances `tag` to the next tag that begins before `limit`. The tag may end behind that limit.
 * Returns false if there is none. ERB takes <%% for text. */
static bool tag_next(struct tag *tag, const char *limit)
{
    for (const char *at = tag->end; at < limit;) {
        const char *begin = memmem(at, (size_t)(limit - at), "<%", 2);
        if (begin == NULL) {
            break;
        }
        at = begin + 2;
        /* A value such as "<%=" only names a delimiter. */
        const char *code = at + strspn(at, "=-#");
        if (*at == '%' || code + strspn(code, "\"'") >= limit) {
            continue;
        }
        const char *end = strstr(at, "%>");
        if (end == NULL) {
            break;
        }
        *tag = (struct tag){begin, end + 2};
        return true;
    }
    return false;
}

/* Whether the tag is neither an expression nor a comment, as in <% if a %>. */
static bool is_statement(struct tag tag)
{
    return tag.begin[2] != '=' && tag.begin[2] != '#';
}

bool ruby_code_has_any(const char *text, size_t n, const char *characters)
{
    for (struct tag tag = {.end = text}; tag_next(&tag, text + n);) {
        for (const char *at = tag.begin; at < tag.end; at++) {
            if (strchr(characters, *at) != NULL) {
                return true;
            }
        }
    }
    return false;
}

struct ruby_code_scan ruby_code_scan_begin(const char *text)
{
    struct ruby_code_scan scan = {
        .at = text + utf8_mark_bytes(text, strlen(text)), .end = text, .text = text};

    for (const char *at = text; (at = strstr(at, "%>")) != NULL; at += 2) {
        scan.end = at + 2;
    }
    return scan;
}

/* Moves the scan to one of libyaml's marks, and returns that position. */
static const char *advance(struct ruby_code_scan *scan, const yaml_mark_t *mark)
{
    for (; scan->index < mark->index && *scan->at != '\0'; scan->index++) {
        scan->at += utf8_length((const unsigned char *)scan->at);
    }
    return scan->at;
}

static bool tag_refuse(const struct ruby_code_scan *scan, struct tag tag, const char *cause,
                       struct settings_format_error *error)
{
    return syntax_fail(error, syntax_line_at(scan->text, (size_t)(tag.begin - scan->text)),
                       "%s, or store the file as one value: tierkv put KEY < FILE", cause);
}

/* Checks the comments between two scalars, which an import drops. */
static bool gap_check(const struct ruby_code_scan *scan, const char *begin, const char *end,
                      struct settings_format_error *error)
{
    for (struct tag tag = {.end = begin}; tag_next(&tag, end);) {
        if (is_statement(tag) || tag.end > end) {
            return tag_refuse(scan, tag,
                              "Ruby runs the code in this comment, but an import drops comments; "
                              "remove the code",
                              error);
        }
    }
    return true;
}

/* Whether the code means the same with a space for each line break. That is certain only outside
 * strings and comments, where a statement cannot end: as after a comma, or before %>. */
static bool may_join_lines(struct tag tag)
{
    char quote = '\0', last = '\0';

    for (const char *at = tag.begin; at < tag.end; at++) {
        if (*at == '\n' && (quote != '\0' || (strchr(",([{=", last) == NULL &&
                                              at + strspn(at, "\n ") != tag.end - 2))) {
            return false;
        }
        if (quote == '\0' && strchr("\"'#", *at) != NULL) {
            quote = *at;
        } else if (*at == quote && quote != '#') {
            quote = '\0';
        }
        last = *at == ' ' || *at == '\r' ? last : *at;
    }
    return true;
}

/* Finds the lines of the tag in a scalar's value, from `value` on. Returns the position behind the
 * last one, or NULL. */
static const char *tag_find(struct tag tag, const char *value, const char *value_end)
{
    for (const char *at = tag.begin; at < tag.end && value != NULL; at += strspn(at, "\r\n ")) {
        const char *line_end = memchr(at, '\n', (size_t)(tag.end - at));
        size_t n = (size_t)((line_end != NULL ? line_end : tag.end) - at);
        while (at[n - 1] == ' ' || at[n - 1] == '\r') {
            n--;
        }
        const char *found = memmem(value, (size_t)(value_end - value), at, n);
        value = found != NULL ? found + n : NULL;
        at += n;
    }
    return value;
}

static bool tag_has_any(struct tag tag, const char *const *words)
{
    for (; *words != NULL; words++) {
        if (memmem(tag.begin, (size_t)(tag.end - tag.begin), *words, strlen(*words)) != NULL) {
            return true;
        }
    }
    return false;
}

/* Whether the code shows that it prints several lines, which it must indent to fit the file. In a
 * block, any work with lines counts. */
static bool fits_its_column(struct tag tag, yaml_scalar_style_t style)
{
    static const char *const indenting[] = {"\\n ",    "\\n#{",   "\\n\" + \" ", "/^/",
                                            ".indent", "indent(", "to_yaml",     "YAML.dump",
                                            "\" \" *", "' ' *",   NULL};
    static const char *const of_lines[] = {"\\n",       "$/",     ".chr",    "lines",
                                           "each_line", "indent", "pretty_", NULL};

    if (tag.begin[2] == '#') {
        return false;
    }
    if (style == YAML_LITERAL_SCALAR_STYLE && !may_join_lines(tag)) {
        return true;
    }
    const bool is_block = style == YAML_LITERAL_SCALAR_STYLE || style == YAML_FOLDED_SCALAR_STYLE;
    return tag_has_any(tag, indenting) || (is_block && tag_has_any(tag, of_lines));
}

/* Returns the number of spaces before the first visible character of the text. */
static size_t indentation_of(const char *text)
{
    size_t n = 0;

    for (; *text == ' ' || *text == '\n'; text++) {
        n = *text == ' ' ? n + 1 : 0;
    }
    return n;
}

/* Whether an export certainly writes the scalar's lines into the columns that they have at `begin`.
 * It indents a literal block by two spaces for each level. An alias may repeat it at any level. */
static bool keeps_columns(const struct ruby_code_scan *scan, const yaml_event_t *event,
                          const char *begin)
{
    return event->data.scalar.style == YAML_LITERAL_SCALAR_STYLE &&
           event->data.scalar.anchor == NULL && scan->anchor_depth == 0 &&
           indentation_of(begin + strcspn(begin, "\n")) ==
               2 * scan->depth + indentation_of((const char *)event->data.scalar.value);
}

/* Checks the scalar of `event`, whose source lies between `begin` and `end`. */
static bool scalar_check(const struct ruby_code_scan *scan, const yaml_event_t *event,
                         const char *begin, const char *end, struct settings_format_error *error)
{
    const yaml_scalar_style_t style = event->data.scalar.style;
    const char *value = (const char *)event->data.scalar.value;
    const char *value_end = value + event->data.scalar.length;
    const bool has_lines = event->start_mark.line != event->end_mark.line;
    const bool stays = keeps_columns(scan, event, begin);

    for (struct tag tag = {.end = begin}; tag_next(&tag, end);) {
        if (tag.end > end) {
            return tag_refuse(scan, tag,
                              "YAML ends this value between <% and %>; simplify the code", error);
        }
        if (!stays && fits_its_column(tag, style)) {
            return tag_refuse(scan, tag,
                              "the output of this Ruby code depends on its column, which an import "
                              "changes; put it in a block after |, outside of anchors, and indent "
                              "each level and list item by two spaces",
                              error);
        }
        if (style == YAML_LITERAL_SCALAR_STYLE) {
            continue;
        }
        if (!may_join_lines(tag) || (has_lines && is_statement(tag))) {
            return tag_refuse(
                scan, tag, "YAML joins the lines of this Ruby code; write it on one line", error);
        }
        value = tag_find(tag, value, value_end);
        if (value == NULL) {
            return tag_refuse(scan, tag,
                              "YAML takes a part of this Ruby code for an escape or a comment; "
                              "simplify the code",
                              error);
        }
    }
    return true;
}

static void depth_follow(struct ruby_code_scan *scan, const yaml_event_t *event)
{
    if (event->type == YAML_MAPPING_START_EVENT || event->type == YAML_SEQUENCE_START_EVENT) {
        const yaml_char_t *anchor = event->type == YAML_MAPPING_START_EVENT
                                        ? event->data.mapping_start.anchor
                                        : event->data.sequence_start.anchor;
        scan->depth++;
        if (anchor != NULL && scan->anchor_depth == 0) {
            scan->anchor_depth = scan->depth;
        }
    } else if (event->type == YAML_MAPPING_END_EVENT || event->type == YAML_SEQUENCE_END_EVENT) {
        if (scan->anchor_depth == scan->depth) {
            scan->anchor_depth = 0;
        }
        scan->depth--;
    }
}

bool ruby_code_check(struct ruby_code_scan *scan, const yaml_event_t *event,
                     struct settings_format_error *error)
{
    const char *gap = scan->at;

    depth_follow(scan, event);
    if (gap >= scan->end ||
        (event->type != YAML_SCALAR_EVENT && event->type != YAML_STREAM_END_EVENT)) {
        return true;
    }
    const char *begin = advance(scan, &event->start_mark);
    if (!gap_check(scan, gap, begin, error)) {
        return false;
    }
    return event->type != YAML_SCALAR_EVENT ||
           scalar_check(scan, event, begin, advance(scan, &event->end_mark), error);
}
