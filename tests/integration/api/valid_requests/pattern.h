/* Makes random texts from patterns. One thread.
 *
 *   (a|b|c)    one of these
 *   ^(a|b|c)   mostly the first one
 *   ~(a|b)     mostly nothing
 *   *(a|b)     a few in a row, maybe none; rarely dozens
 *   $name      a word: one choice of its pattern, or what a response has told
 *   @          a revision: mostly near the present one
 *   #N         N letters. Up to the length of a key they are always the same
 *   <text>     percent-decoded, then as a JSON string in base64
 *   '          a double quote
 *   \*         an asterisk
 *
 * A comma before } or ] is dropped, and so is a ? or & at the end. */
#ifndef TIERKV_TESTS_VALID_REQUESTS_PATTERN_H
#define TIERKV_TESTS_VALID_REQUESTS_PATTERN_H

#include "lib/random.h"

struct word {
    const char *name; /* NULL ends a list */
    const char *pattern;
    /* If a response has this text, the word mostly stands for what follows it. May be NULL */
    const char *after;
};

/* Forgets all responses. Borrows the lists, which end with NULL. */
void patterns_begin(uint64_t seed, const struct word *const *lists);
/* From 0 to bound - 1. All choices of the test come from here. */
size_t dice(size_t bound);
/* The caller frees the text. A NULL pattern is an empty one. */
char *pattern_expand(const char *pattern);
/* Takes revisions and words from a part of a response. */
void patterns_learn(const char *bytes, size_t n);

#endif
