/* Matches regular expressions in Go's syntax, by translating them for pattern.c. See regex.h.
 *
 * pattern.c needs a struct walk, which counts its steps, and a struct tree, which receives its
 * error message. The tree here stays empty, and the step count is set anew for each match.
 *
 * The steps do not bound the time of every pattern. So the thread's timer (time_limit.h) runs from
 * the first match until regexes_rest().
 */
#include "document/schema/regex.h"

#include "base/number.h"
#include "document/schema/go_pattern.h"
#include "document/schema/pattern.h"

#include <stdlib.h>
#include <string.h>

struct regexes {
    struct patterns patterns;
    struct document_fault fault;
    struct tree tree;
    struct walk walk;
    bool is_timed;     /* The thread's timer runs */
    uint64_t match_ms; /* The processor time of the matches since regexes_rest() */
};

struct regexes *regexes_new(void)
{
    struct regexes *regexes = calloc(1, sizeof(*regexes));
    if (regexes != NULL) {
        regexes->patterns.is_plain = regexes->patterns.is_hurried = true;
        regexes->tree.fault = &regexes->fault;
        regexes->walk.tree = &regexes->tree;
    }
    return regexes;
}

void regexes_free(struct regexes *regexes)
{
    if (regexes != NULL) {
        regexes_rest(regexes);
        patterns_free(&regexes->patterns);
        free(regexes);
    }
}

/* Translates and compiles a pattern. `translated` is a scratch buffer, which the caller frees. */
static const struct pattern *compile_translated(struct regexes *regexes, const char *text,
                                                struct text *translated, const char **ret_why)
{
    const char *why = go_pattern_translate(text, translated);
    text_add(translated, "", 1);
    if (why != NULL || translated->failed) {
        *ret_why = why != NULL ? why : "out of memory";
        return NULL;
    }
    const struct pattern *pattern =
        pattern_new(&regexes->patterns, &regexes->walk, NULL, translated->bytes, translated->n - 1);
    const bool is_large = regexes->patterns.bytes > REGEXES_BYTES_MAX;
    if (pattern == NULL || is_large) {
        *ret_why =
            is_large ? "the patterns take more than 64 KiB when compiled; use fewer or shorter ones"
                     : regexes->fault.message;
        return NULL;
    }
    return pattern;
}

const struct pattern *regexes_add(struct regexes *regexes, const char *text, const char **ret_why)
{
    struct text translated = {0};
    const struct pattern *pattern = compile_translated(regexes, text, &translated, ret_why);
    free(translated.bytes);
    return pattern;
}

bool regexes_match(struct regexes *regexes, const struct pattern *pattern, const char *text,
                   size_t *steps_left)
{
    struct walk *walk = &regexes->walk;
    const size_t before = WALK_STEPS_MAX - number_min(*steps_left, WALK_STEPS_MAX);
    walk->n_steps = before;
    walk->is_stopped = false;
    if (!regexes->is_timed) {
        regexes->is_timed = true;
        (void)time_limit_open(NULL); /* Without a timer, the steps remain as a limit */
    }
    const uint64_t began_ms = time_limit_used_ms();
    time_limit_begin(REGEXES_MATCH_MS_MAX - (uint32_t)regexes->match_ms);
    const bool matches = pattern_matches(pattern, walk, text, strlen(text));
    (void)time_limit_end(); /* An end of the time within the match has stopped the walk */
    regexes->match_ms += time_limit_used_ms() - began_ms;
    const bool is_aborted = walk->is_stopped || regexes->match_ms >= REGEXES_MATCH_MS_MAX;
    *steps_left = is_aborted ? 0 : *steps_left - (walk->n_steps - before);
    return matches;
}

size_t regexes_bytes(const struct regexes *regexes)
{
    return sizeof(*regexes) + regexes->patterns.bytes;
}

void regexes_rest(struct regexes *regexes)
{
    pattern_matcher_free(regexes->walk.matcher);
    regexes->walk.matcher = NULL;
    if (regexes->is_timed) {
        time_limit_close();
    }
    regexes->is_timed = false;
    regexes->match_ms = 0;
}
