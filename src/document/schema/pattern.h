/* Regular expressions, implemented with PCRE2. For JSON Schema, PCRE2 is configured to behave like
 * JavaScript (ECMA-262). Private to this folder.
 *
 * A "walk" (struct walk) is the state of one compilation or validation. It receives the error,
 * counts the work in "steps", and stops when they exceed a limit.
 */
#ifndef TIERKV_DOCUMENT_SCHEMA_PATTERN_H
#define TIERKV_DOCUMENT_SCHEMA_PATTERN_H

#include "document/schema/walk.h"

struct pattern;

/* Owns the compiled patterns of one schema. Initialize it to zeros. */
struct patterns {
    struct pattern *newest;
    size_t bytes;
    bool is_plain;     /* Use PCRE2's own syntax instead of JavaScript's; only \n ends a line */
    bool is_hurried;   /* Refuse patterns that could take long to compile */
    uint64_t n_folded; /* With `is_hurried`: the most characters whose case PCRE2 has looked up */
};

/* Compiles a pattern, which `patterns` then owns. On failure, reports the error to `walk` with the
 * location `spot`, and returns NULL. */
const struct pattern *pattern_new(struct patterns *patterns, struct walk *walk,
                                  const struct walk_spot *spot, const char *text, size_t n);
void patterns_free(struct patterns *patterns);

/* Returns whether the pattern matches anywhere in the text. The work counts against the walk's step
 * limit, and may stop the walk. */
bool pattern_matches(const struct pattern *pattern, struct walk *walk, const char *text, size_t n);
/* Frees walk->matcher, which pattern_matches() allocates on first use. `matcher` may be NULL. */
void pattern_matcher_free(struct matcher *matcher);

#endif
