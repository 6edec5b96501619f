/* Reports the syntax errors of a YAML text. See syntax.h. */
#include "base/utf8.h"
#include "document/flat/syntax.h"

#include <yaml.h>

#define DIRECTIVES_BYTES_MAX 1024

/* Returns the character that one of libyaml's marks points at, or the end of the text. */
static const char *character_find(const char *text, const yaml_mark_t *mark)
{
    text += utf8_mark_bytes(text, strlen(text));
    for (size_t i = 0; i < mark->index && *text != '\0'; i++) {
        text += utf8_length((const unsigned char *)text);
    }
    return text;
}

bool syntax_fail_yaml(struct settings_format_error *error, const yaml_parser_t *parser,
                      const char *text)
{
    const yaml_mark_t *mark = &parser->problem_mark;
    struct plain_text_place place = {mark->line + 1, mark->column + 1};
    const char *at = character_find(text, mark);

    if (parser->error == YAML_MEMORY_ERROR) {
        return syntax_fail_memory(error);
    }
    /* libyaml gives a forbidden character no mark, but an offset. */
    if (parser->error == YAML_READER_ERROR) {
        at = text + strnlen(text, parser->problem_offset);
        place = plain_text_place(text, strlen(text), (size_t)(at - text));
    }
    if (parser->context == NULL) {
        syntax_fail(error, place.line, "%s", parser->problem);
    } else {
        syntax_fail(error, place.line, "%s %s that begins in line %zu", parser->problem,
                    parser->context, parser->context_mark.line + 1);
    }
    error->column = place.column;
    plain_text_character_append(error->message, sizeof(error->message), at, strlen(at));
    return false;
}

/* Fails if an unquoted scalar has a leftover of pasting, such as a no-break space, at its start or
 * after a leading dash, or has a no-break space after a colon. YAML does not count a no-break space
 * as white space, so in these positions it silently changes the document's structure. */
bool syntax_check_yaml_scalar(const char *text, size_t line, struct settings_format_error *error)
{
    const char *colon = strstr(text, ":" SYNTAX_NBSP);

    return syntax_check_debris(
        &(struct syntax_cursor){colon != NULL ? colon + 1 : text + (*text == '-'), line, error});
}

bool syntax_check_yaml_directives(const char *text, struct settings_format_error *error)
{
    size_t bytes = 0;

    for (const char *at = text; (at = strchr(at, '%')) != NULL; at++) {
        if (strncmp(at, "%TAG", 4) != 0 || at[4 + strspn(at + 4, " \t")] != '!') {
            continue;
        }
        bytes += strcspn(at, "\n");
        if (bytes > DIRECTIVES_BYTES_MAX) {
            return syntax_fail(
                error, syntax_line_at(text, (size_t)(at - text)),
                "the %%TAG directives have more than %d bytes; remove them, and write "
                "each tag in full",
                DIRECTIVES_BYTES_MAX);
        }
    }
    return true;
}
