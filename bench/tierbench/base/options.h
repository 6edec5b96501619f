/* Parses command-line options of the form --name VALUE or --name=VALUE into a struct. A table gives
 * each option's name, type, default and range. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_OPTIONS_H
#define TIERKV_BENCH_TIERBENCH_BASE_OPTIONS_H

#include <stddef.h>
#include <stdint.h>

/* The types of options, and the C type of the field that receives each:
 *
 * - count: uint64_t, a whole number.
 * - bytes: uint64_t, optionally given in KiB, MiB, GiB or TiB.
 * - real: double.
 * - text: const char *.
 * - list: struct option_list.
 */
enum option_type { OPTION_count, OPTION_bytes, OPTION_real, OPTION_text, OPTION_list };

#define OPTION_LIST_MAX 16

/* The texts of an option that may be given several times. The default is the only text if the
 * option is missing. */
struct option_list {
    const char *texts[OPTION_LIST_MAX];
    size_t n;
};

#define OPTION_FIELD_count(field) uint64_t field;
#define OPTION_FIELD_bytes(field) uint64_t field;
#define OPTION_FIELD_real(field)  double field;
#define OPTION_FIELD_text(field)  const char *field;
#define OPTION_FIELD_list(field)  struct option_list field;

struct option_entry {
    enum option_type type;
    const char *name; /* As on the command line, but with _ instead of - */
    size_t offset;    /* Offset of the option's field in the caller's struct */
    const char *text_default;
    double least, most; /* Allowed range of a numeric option */
    const char *help;
};

#define OPTIONS_MAX 48

/* The options of one command. --help prints `usage` before the list of options. */
struct option_table {
    const char *usage;
    const struct option_entry *entries;
    size_t n;
    /* Called for each option on the command line, by its entry's name, after all fields are filled.
     * Returns why the command would not use the option, which is then refused, or NULL. The
     * callback may be NULL. */
    const char *(*why_unused)(const void *options, const char *name);
};

/* Fills all fields, with defaults for missing options. Texts are borrowed from argv.
 *
 * *ret_argument becomes the one argument that is not an option, and stays untouched if there is
 * none. `ret_argument` is NULL if no such argument is allowed.
 *
 * Returns 0 to go on, 1 after printing the help, or -1 after a message about a mistake on stderr.
 */
int options_parse(const struct option_table *table, void *options, int argc, char **argv,
                  const char **ret_argument);

/* Like options_parse(), but accepts up to `n_arguments` arguments that are not options. */
int options_parse_arguments(const struct option_table *table, void *options, int argc, char **argv,
                            const char **ret_arguments, size_t n_arguments);

/* Prints on stderr why `text` is invalid for `option`. Returns -1. */
int options_refuse(const char *option, const char *text, const char *why);

/* Prints on stderr that the command would not use `option`, and why. Returns -1. */
int options_refuse_unused(const char *option, const char *why);

/* Returns the index of `text` in `words`, which end with NULL. Returns -1 after a message on stderr
 * if it is none of them. */
int options_choose(const char *option, const char *text, const char *const *words);

/* Returns 1024 for "KiB", and so on up to "TiB"; 1 for "", and 0 for any other text. */
double options_unit_factor(const char *unit);

/* Parses a size in bytes, optionally with KiB, MiB, GiB or TiB. Returns 0, or -1 if the text is
 * invalid. */
int options_bytes(const char *text, uint64_t *ret_bytes);

#endif
