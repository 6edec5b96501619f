/* Regular expressions that match as Go's do, with a limit on their work. No I/O; one thread at a
 * time. */
#ifndef TIERKV_BASE_FORM_REGEX_H
#define TIERKV_BASE_FORM_REGEX_H

#include <stddef.h>

#define REGEXES_BYTES_MAX (64 << 10) /* The limit for all compiled patterns of one set */

struct pattern;
/* A set of compiled patterns. It owns the patterns, and the memory for matching them. */
struct regexes;

/* Creates an empty set. Returns NULL if out of memory. */
struct regexes *regexes_new(void);
void regexes_free(struct regexes *regexes); /* `regexes` may be NULL */

/* Compiles a pattern, and adds it to the set. On failure returns NULL, and sets *ret_why to a
 * message that is valid until the next call. */
const struct pattern *regexes_add(struct regexes *regexes, const char *text, const char **ret_why);
/* Returns whether the pattern matches anywhere in the UTF-8 text. Work is counted in steps, about
 * one for each pattern item tried. Subtracts the steps used from the budget *steps_left; one call
 * uses at most a million. If the match is aborted, sets *steps_left to 0, and the result means
 * nothing. */
bool regexes_match(struct regexes *regexes, const struct pattern *pattern, const char *text,
                   size_t *steps_left);
/* Frees the scratch memory for matching. The next match allocates it again. */
void regexes_rest(struct regexes *regexes);

#endif
