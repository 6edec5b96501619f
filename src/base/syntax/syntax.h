/* The readers and writers of .env and .properties, and what those of all configuration files share. No I/O. */
#ifndef TIERKV_BASE_SYNTAX_SYNTAX_H
#define TIERKV_BASE_SYNTAX_SYNTAX_H

#include "base/syntax/settings.h"
#include "base/text.h"

#define SYNTAX_DIGITS  "0123456789"
#define SYNTAX_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define SYNTAX_NBSP    "\xc2\xa0"
#define SYNTAX_BOM     "\xef\xbb\xbf"

/* A place in a string of UTF-8 whose lines end with \n. */
struct cursor {
    const char *at;
    size_t line;
    struct format_error *error;
};

/* A reader adds settings in the order of the file, and may repeat names. */
typedef bool syntax_reader(struct cursor *cursor, struct settings *settings);
/* A writer gets sorted settings in UTF-8, and no empty name. The caller checks out->failed. */
typedef bool syntax_writer(const struct settings *settings, struct text *out,
                           struct format_error *error);

syntax_reader syntax_read_env, syntax_read_properties;
syntax_writer syntax_write_env, syntax_write_properties;
/* Completes the shapes of a file's settings, which must be sorted: sets SHAPE_LOOSE_WORDS, and clears
 * SHAPE_REFERENCES if no reference is left. */
void syntax_env_words_judge(struct settings *settings);
bool syntax_env_has_escapes(const struct setting *setting);

/* Turns the bytes of a file into a string for a cursor. The caller frees out->bytes, also after a failure. */
bool syntax_file_decode(const char *bytes, size_t n, bool may_be_latin1, struct text *out,
                        struct format_error *error);
/* Decodes and reads a file. The settings are sorted and their names differ. Free them after success. */
bool syntax_file_read(syntax_reader *read, bool may_be_latin1, const char *bytes, size_t n,
                      struct settings *ret_settings, struct format_error *ret_error);

/* These fill in the error and return false. Messages never show a value, which may be a secret. */
bool syntax_fail(struct format_error *error, size_t line, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool syntax_fail_memory(struct format_error *error);
bool syntax_fail_duplicate(struct format_error *error, const char *name, size_t first_line,
                           size_t line);
bool syntax_fail_key(struct format_error *error, const struct setting *setting, const char *cause);
/* Explains why libyaml has failed on the string. */
struct yaml_parser_s;
bool syntax_fail_yaml(struct format_error *error, const struct yaml_parser_s *parser,
                      const char *text);
/* Fails at debris in a scalar of YAML that has no quotes. */
bool syntax_check_yaml_scalar(const char *text, size_t line, struct format_error *error);

/* Whether the text begins as a page of HTML or XML does. YAML and .properties would take many of those. */
bool syntax_is_web_page(const char *text, size_t n);
#define SYNTAX_WEB_PAGE "this is HTML or XML, perhaps the error page of a download"

/* Adds a setting, unless its name is empty or memory has run out. */
bool syntax_add(struct settings *settings, const struct text *name, const struct text *value,
                size_t line, struct format_error *error);
/* A file's second document lies in the folder ---2, and so on. Returns the number of such a name, or 0. */
size_t syntax_document(const char *name, size_t n);

/* A name that a writer has to write, with the `n` settings that it stands for. */
struct turn {
    const struct setting *first;
    size_t n, document;
    uint32_t rank;
};

/* Sorts by document, then by rank, then by name. */
void syntax_turns_sort(struct turn *turns, size_t n);
/* Those without a place come last. */
static inline uint32_t syntax_rank(const struct setting *setting)
{
    return setting->place != 0 ? setting->place : UINT32_MAX;
}

/* The line of the byte at `offset`. */
size_t syntax_line_at(const char *text, size_t offset);

void cursor_advance(struct cursor *cursor, size_t n);
/* Skips any run of these characters. */
void cursor_skip(struct cursor *cursor, const char *characters);
/* Skips `word` if it comes next. */
bool cursor_take(struct cursor *cursor, const char *word);
/* Moves to the first of `stops`, or to the end. Appends the bytes before it to `out`, unless that is NULL. */
void cursor_until(struct cursor *cursor, const char *stops, struct text *out);
/* Fails at what pasting or merging leaves behind. Call it where a name or an unquoted value begins. */
bool cursor_check_debris(const struct cursor *cursor);
/* Also fails at a [section], and at a no-break space after the name. Call it where an assignment begins. */
bool cursor_check_line(const struct cursor *cursor);
/* The further document in whose folder the setting lies, or 0. */
size_t syntax_document_of(const struct setting *setting);
/* The length of that folder's name with its slash, or 0. */
size_t syntax_document_folder_len(const struct setting *setting);
/* Whether Spring takes the name for a condition of its document: spring.config.activate.*, or the older
 * spring.profiles. `is_nested`: a slash counts as a dot. */
bool syntax_is_condition(const char *name, size_t n, bool is_nested);
/* Whether .properties writes them as several documents. */
bool syntax_properties_split(const struct settings *settings);

#endif
