/* Regular expressions that match as Go's do, with a limit on their work. No I/O; one thread at a
 * time. */
#ifndef TIERKV_DOCUMENT_SCHEMA_REGEX_H
#define TIERKV_DOCUMENT_SCHEMA_REGEX_H

#include <stddef.h>

#define REGEXES_BYTES_MAX    (64 << 10) /* The limit for all compiled patterns of one set */
#define REGEXES_MATCH_MS_MAX 250 /* The processor time for all matches until regexes_rest() */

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
 * uses at most a million. If the steps or the time run out, sets *steps_left to 0. The result then
 * means nothing, and no match may follow before regexes_rest(). */
bool regexes_match(struct regexes *regexes, const struct pattern *pattern, const char *text,
                   size_t *steps_left);
/* Returns the memory of the set and its compiled patterns. */
size_t regexes_bytes(const struct regexes *regexes);
/* Ends a series of matches: frees their scratch memory, and renews their time. Until then, the
 * thread must use no other set and no other time limit. */
void regexes_rest(struct regexes *regexes);

#endif
