/* The parsers ("readers") and writers of .env and .properties files, and helpers for all formats of
 * configuration files. A "setting" is one name with its value. No I/O. */
#ifndef TIERKV_DOCUMENT_FLAT_SYNTAX_H
#define TIERKV_DOCUMENT_FLAT_SYNTAX_H

#include "base/plain_text.h"
#include "base/text.h"
#include "document/flat/settings.h"

#define SYNTAX_DIGITS  "0123456789"
#define SYNTAX_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define SYNTAX_NBSP    "\xc2\xa0"
#define SYNTAX_BOM     "\xef\xbb\xbf"

/* A read position in a NUL-terminated UTF-8 string whose lines end with \n. */
struct syntax_cursor {
    const char *at;
    size_t line;
    struct settings_format_error *error;
};

/* A reader parses a file, and adds its settings in the file's order. It may then sort them, and
 * need not reject duplicate names. */
typedef bool syntax_reader(struct syntax_cursor *cursor, struct settings *settings);
/* A writer appends the settings to `out` as a file. The settings must be sorted, be UTF-8, and have
 * no empty name. The caller checks out->failed. */
typedef bool syntax_writer(const struct settings *settings, struct text *out,
                           struct settings_format_error *error);

syntax_reader syntax_read_env, syntax_read_properties;
syntax_writer syntax_write_env, syntax_write_properties;
/* Sets setting->loss for each value of a .env file with a $word that the file does not define. The
 * settings must be sorted. */
void syntax_env_words_judge(struct settings *settings);
bool syntax_env_has_escapes(const struct setting *setting);

/* Converts a file to NUL-terminated UTF-8 whose lines end with \n, as struct syntax_cursor needs
 * it. The caller frees out->bytes, also after a failure. */
bool syntax_file_decode(const char *bytes, size_t n, bool may_be_latin1, struct text *out,
                        struct settings_format_error *error);
/* Parses a text from syntax_file_decode() with `read`. The caller frees the settings, also after a
 * failure. */
bool syntax_text_read(syntax_reader *read, const struct text *text, struct settings *settings,
                      struct settings_format_error *error);
/* Decodes a file, parses it with `read`, and sorts the settings. Fails on a duplicate name. After
 * success, the caller frees the settings. */
bool syntax_file_read(syntax_reader *read, bool may_be_latin1, const char *bytes, size_t n,
                      struct settings *ret_settings, struct settings_format_error *ret_error);

/* Fails if a file has more than SETTINGS_NAMES_MAX names. Takes almost no memory, because `read` only
 * counts them. Other faults are left to syntax_file_read(), and so are names that aliases add.
 * Overwrites the bytes, which a NUL must follow. */
bool syntax_file_names_check(syntax_reader *read, char *bytes, size_t n,
                             struct settings_format_error *ret_error);

/* Replaces control characters and invalid UTF-8. A message goes to a terminal, and a name in it may
 * hold any bytes, or be cut off within a character. */
void syntax_message_clean(char *message);
/* The syntax_fail functions fill in `error`, and always return false. Messages show at most one
 * character of a value, because it may be a secret. */
bool syntax_fail(struct settings_format_error *error, size_t line, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Names the character at the cursor. syntax_text_read() then adds its column. */
bool syntax_fail_at(const struct syntax_cursor *cursor, const char *message);
bool syntax_fail_encoding(struct settings_format_error *error, struct plain_text_place place);
bool syntax_fail_memory(struct settings_format_error *error);
bool syntax_fail_names(struct settings_format_error *error, size_t line, size_t n_max);
bool syntax_fail_duplicate(struct settings_format_error *error, const char *name, size_t first_line,
                           size_t line);
bool syntax_fail_key(struct settings_format_error *error, const struct setting *setting,
                     const char *cause);
/* Copies libyaml's error. `text` is the parser's input as plain text, or "" if it is none. */
struct yaml_parser_s;
bool syntax_fail_yaml(struct settings_format_error *error, const struct yaml_parser_s *parser,
                      const char *text);
/* Returns false, and fills in `error`, if an unquoted YAML scalar has debris where it would change
 * the document's structure. See syntax_check_debris(). */
bool syntax_check_yaml_scalar(const char *text, size_t line, struct settings_format_error *error);
/* Returns false, and fills in `error`, if a YAML text has so many %TAG directives that libyaml,
 * which needs quadratic time for them, must not see it. */
bool syntax_check_yaml_directives(const char *text, struct settings_format_error *error);

#define SYNTAX_DESCRIPTION_BYTES 576
/* Writes the error as "line 2, column 5: MESSAGE", without the parts that are unknown. Returns
 * `description`. */
const char *syntax_error_describe(const struct settings_format_error *error,
                                  char description[static SYNTAX_DESCRIPTION_BYTES]);

/* Returns whether the text begins like HTML or XML. This check is needed because many web pages are
 * also valid YAML or .properties. */
bool syntax_is_web_page(const char *text, size_t n);
#define SYNTAX_WEB_PAGE "this is HTML or XML, perhaps the error page of a download"

/* Adds a parsed setting with its line and position. Fails if the name is empty, the list is at its
 * limit, or memory has run out. */
bool syntax_add(struct settings *settings, const struct text *name, const struct text *value,
                size_t line, struct settings_format_error *error);
/* Returns N if `name` is a document folder "---N", and otherwise 0. If a file has several
 * documents, the keys of the second lie in the folder ---2, those of the third in ---3, and so on.
 */
size_t syntax_document(const char *name, size_t n);
/* Appends the folder of the document with this number, with its slash. The first has none. */
void syntax_document_folder_add(struct text *name, size_t number);

/* A *run* is one entry in the list that a writer sorts to get its order of output. It stands for `n`
 * consecutive settings from `first` on: a single setting, or all that are nested under one name. */
struct syntax_run {
    const struct setting *first;
    size_t n, document;
    uint32_t rank;
};

/* Sorts the entries by the number of their document, then by `rank` (the position in the original
 * file), then by name. */
void syntax_runs_sort(struct syntax_run *runs, size_t n);

/* The orders of a flat list. Each follows the positions in the original file. */
enum syntax_order {
    SYNTAX_BY_RANK,     /* Settings with no recorded position come last */
    SYNTAX_BY_DOCUMENT, /* Likewise, within each document */
    SYNTAX_BY_PLACE,    /* They come first, because variables may refer to them */
};

/* Returns one entry for each setting, in this order. The caller frees them. Returns NULL if out of
 * memory. */
struct syntax_run *syntax_runs_new(const struct settings *settings, enum syntax_order order);

/* Returns the setting's sort key for output: its position in the original file. Settings with no
 * recorded position come last. */
static inline uint32_t syntax_rank(const struct setting *setting)
{
    return setting->place != 0 ? setting->place : UINT32_MAX;
}

/* The line of the byte at `offset`. */
size_t syntax_line_at(const char *text, size_t offset);

void syntax_advance(struct syntax_cursor *cursor, size_t n);
/* Skips any run of these characters. */
void syntax_skip(struct syntax_cursor *cursor, const char *characters);
/* Skips `word` if it comes next. */
bool syntax_take(struct syntax_cursor *cursor, const char *word);
/* Moves to the first of `stops`, or to the end. Appends the bytes before it to `out`, unless that
 * is NULL. */
void syntax_until(struct syntax_cursor *cursor, const char *stops, struct text *out);
/* Fails if the text at the cursor is *debris*: a leftover of pasting or merging that
 * the format's grammar would silently take for part of a name or value. Call it where a name or an
 * unquoted value begins. */
bool syntax_check_debris(const struct syntax_cursor *cursor);
/* Returns N if the setting's name begins with a document folder "---N/". Returns 0 for a setting of
 * the first document. */
size_t syntax_document_of(const struct setting *setting);
/* Returns the length of the prefix "---N/" of the setting's name, or 0 if it has none. */
size_t syntax_document_folder_len(const struct setting *setting);
/* Returns whether the name is one of Spring's conditions for activating a document:
 * spring.config.activate.*, or the older spring.profiles. If `is_nested` is set, a slash counts as
 * a dot. */
bool syntax_is_condition(const char *name, size_t n, bool is_nested);

#endif
