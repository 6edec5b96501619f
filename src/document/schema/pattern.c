/* Compiles and matches regular expressions with PCRE2, and bounds the work of matching. See
 * pattern.h.
 *
 * PCRE2's own match limit is not enough: it restarts at each position of the text, and ignores the
 * bytes that a repetition reads. So PCRE2 also calls back before each item of the pattern. The
 * callback charges the item's cost to the step budget in struct walk, and aborts the match when the
 * budget is used up.
 *
 * The callback also polls the thread's time limit. But nothing can stop PCRE2 within one item, or
 * while it compiles a pattern. So that work begins only if its estimate (pattern_cost.h) fits into
 * the time that is left.
 */
#include "document/schema/pattern.h"

#include "base/number.h"
#include "base/text.h"
#include "document/schema/pattern_cost.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdlib.h>

#define PATTERNS_BYTES_MAX (1 << 20) /* The limit for all compiled patterns of one schema */
#define SOURCE_BYTES_MAX   65535     /* PCRE2 tells the callback an item's position in 16 bits */
#define FOLDED_MAX         (4 * PATTERN_COST_CODE_POINTS) /* The limit for patterns.n_folded */
#define COMPILE_MS_MAX     1000 /* The limit for one pattern's estimate. A stop may wait that long */
#define NS_PER_MS          1000000
#define HEAP_KIB_MAX       16384 /* The limit for PCRE2's backtracking memory in one validation */

#define OPTIONS       (PCRE2_UTF | PCRE2_DOLLAR_ENDONLY | PCRE2_NEVER_BACKSLASH_C | PCRE2_AUTO_CALLOUT)
#define OPTIONS_ECMA  (PCRE2_ALT_BSUX | PCRE2_ALLOW_EMPTY_CLASS | PCRE2_MATCH_UNSET_BACKREF)
#define OPTIONS_PLAIN (PCRE2_ALT_CIRCUMFLEX | PCRE2_DUPNAMES | PCRE2_MATCH_UNSET_BACKREF)

struct pattern {
    struct pattern *older;
    pcre2_code *code;
    struct pattern_cost cost;
    /* A fixed cost that is charged to the work budget for each pattern item that PCRE2 tries. Its
     * unit is the work of reading one byte of text. It accounts for work that the callback cannot
     * see: at any item PCRE2 may copy all capture groups, or step back for a lookbehind. */
    size_t overhead;
    bool may_reach; /* item_reach() may be above 0 for some item. Most patterns have no such item */
    struct text text; /* The source of the pattern, terminated by a NUL */
};

struct matcher {
    pcre2_match_context *context;
    pcre2_match_data *data;
    const struct pattern *pattern;
    /* The position in the text at which the previous pattern item began, and that item's cost for
     * each byte that it reads. */
    size_t position, weight;
    uint64_t text_ns; /* The result of pattern_cost_text_ns() */
};

static bool is_class_escape(const char *at, const char *end)
{
    return end - at >= 2 && at[0] == '\\' && at[1] != '\0' && strchr("dDsSwW", at[1]) != NULL;
}

/* Copies a pattern to `out`, and escapes each hyphen that stands beside an escape such as \w in a
 * character class. In [\w-.] JavaScript takes the hyphen literally, while PCRE2 rejects it. */
static void hyphens_escape(const char *at, const char *end, struct text *out)
{
    bool is_in_class = false, follows_escape = false;

    while (at < end) {
        const size_t n = *at == '\\' && end - at >= 2 ? 2 : 1;
        if (*at == '-' && is_in_class && (follows_escape || is_class_escape(at + 1, end))) {
            text_add(out, "\\", 1);
        }
        is_in_class = *at == '[' || (is_in_class && *at != ']');
        follows_escape = is_class_escape(at, end);
        text_add(out, at, n);
        at += n;
    }
}

/* Compiles pattern->text into pattern->code. Returns 0, or a PCRE2 error code. */
static int compile(struct pattern *pattern, bool is_plain)
{
    pcre2_compile_context *context = pcre2_compile_context_create(NULL);
    int error;
    size_t offset;

    if (context == NULL) {
        return PCRE2_ERROR_HEAP_FAILED;
    }
    pcre2_set_max_pattern_length(context, SOURCE_BYTES_MAX);
    pcre2_set_newline(context, is_plain ? PCRE2_NEWLINE_LF : PCRE2_NEWLINE_ANYCRLF);
    pcre2_set_compile_extra_options(context, is_plain ? 0 : PCRE2_EXTRA_ALT_BSUX);
    pattern->code = pcre2_compile((PCRE2_SPTR)pattern->text.bytes, pattern->text.n - 1,
                                  OPTIONS | (is_plain ? OPTIONS_PLAIN : OPTIONS_ECMA), &error,
                                  &offset, context);
    pcre2_compile_context_free(context);
    return pattern->code != NULL ? 0 : error;
}

/* Returns whether a pattern of this cost may be compiled. If not, reports the error to `walk`. */
static bool compilation_admit(struct patterns *patterns, struct walk *walk,
                              const struct walk_spot *spot, const struct pattern_cost *cost)
{
    const uint64_t ms = cost->compile_ns / NS_PER_MS;

    if (patterns->is_hurried) {
        patterns->n_folded += cost->n_folded;
    }
    if (patterns->n_folded > FOLDED_MAX) {
        return walk_fail(
            walk, spot,
            "patterns with (?i) have too many characters beyond ASCII to compile quickly; "
            "use narrower ranges, or leave (?i) out");
    }
    if (!time_limit_admit(ms)) {
        return walk_stop(walk, TREE_TOO_SLOW);
    }
    if (ms > COMPILE_MS_MAX) {
        return walk_fail(walk, spot,
                         "the pattern could take more than 1 s to compile; use fewer wide ranges "
                         "with (?i), or fewer calls of groups");
    }
    return true;
}

const struct pattern *pattern_new(struct patterns *patterns, struct walk *walk,
                                  const struct walk_spot *spot, const char *text, size_t n)
{
    struct pattern *pattern = calloc(1, sizeof(*pattern));
    uint32_t n_groups = 0, lookbehind = 0, last_reference = 0;
    size_t bytes = 0;

    if (pattern == NULL) {
        walk_stop_memory(walk);
        return NULL;
    }
    pattern->older = patterns->newest;
    patterns->newest = pattern;
    if (patterns->is_plain) {
        text_add(&pattern->text, text, n);
    } else {
        hyphens_escape(text, text + n, &pattern->text);
    }
    text_add(&pattern->text, "", 1);
    if (pattern->text.failed) {
        walk_stop_memory(walk);
        return NULL;
    }
    pattern->cost = pattern_cost_of(pattern->text.bytes, pattern->text.n - 1);
    if (!compilation_admit(patterns, walk, spot, &pattern->cost)) {
        return NULL;
    }
    const int error = compile(pattern, patterns->is_plain);
    if (time_limit_is_over()) {
        walk_stop(walk, TREE_TOO_SLOW);
        return NULL;
    }
    if (error == PCRE2_ERROR_HEAP_FAILED) {
        walk_stop_memory(walk);
        return NULL;
    }
    if (error != 0) {
        PCRE2_UCHAR cause[128];
        pcre2_get_error_message(error, cause, sizeof(cause));
        walk_fail(walk, spot, "the pattern is no regular expression: %s", (const char *)cause);
        return NULL;
    }
    pcre2_pattern_info(pattern->code, PCRE2_INFO_CAPTURECOUNT, &n_groups);
    pcre2_pattern_info(pattern->code, PCRE2_INFO_MAXLOOKBEHIND, &lookbehind);
    pattern->overhead = (size_t)n_groups + lookbehind;
    pcre2_pattern_info(pattern->code, PCRE2_INFO_BACKREFMAX, &last_reference);
    pattern->may_reach = last_reference > 0 || memchr(text, '{', n) != NULL;
    pcre2_pattern_info(pattern->code, PCRE2_INFO_SIZE, &bytes);
    pattern->cost.compiled_bytes = bytes;
    pattern->cost.lookbehind = lookbehind;
    patterns->bytes += bytes;
    if (patterns->bytes > PATTERNS_BYTES_MAX) {
        walk_fail(walk, spot, "the patterns of the schema take more than 1 MiB when compiled");
        return NULL;
    }
    return pattern;
}

void patterns_free(struct patterns *patterns)
{
    while (patterns->newest != NULL) {
        struct pattern *pattern = patterns->newest;
        patterns->newest = pattern->older;
        pcre2_code_free(pattern->code);
        free(pattern->text.bytes);
        free(pattern);
    }
}

/* Returns how many bytes a pattern item, such as a{1000} or a back reference, may read before it
 * fails. A failed item does not advance the position, so the callback could not see that work
 * afterwards. */
static size_t item_reach(const char *item, size_t n, size_t left)
{
    if (n >= 2 && item[0] == '\\' && item[1] != '\0' && strchr("123456789gk", item[1]) != NULL) {
        return left;
    }
    const char *brace = memrchr(item, '{', n);
    return brace != NULL ? number_min(strtoul(brace + 1, NULL, 10), left) : 0;
}

/* The callback that PCRE2 invokes before each item of the pattern. Charges the work budget for the
 * bytes that the previous item has read, and for trying the next item. Aborts the match if the
 * budget is used up, or if the item may not end within the time limit. */
static int charge_item(pcre2_callout_block *block, void *context)
{
    struct walk *walk = context;
    struct matcher *matcher = walk->matcher;
    const size_t position = block->current_position;
    const size_t moved =
        position > matcher->position ? position - matcher->position : matcher->position - position;
    const size_t left = block->subject_length - position;
    const struct pattern *pattern = matcher->pattern;
    const char *item = pattern->text.bytes + block->pattern_position;
    const size_t reach = pattern->may_reach ? item_reach(item, block->next_item_length, left) : 0;
    /* A long character class costs more, because PCRE2 searches it for each character of the text.
     */
    const size_t weight = 1 + block->next_item_length / WALK_STEP_BYTES;
    const size_t bytes = moved * matcher->weight + reach * weight + pattern->overhead;

    /* A repetition is charged only after it has run. So abort now if this item alone could exceed
     * the whole budget. */
    if (left * weight / WALK_STEP_BYTES > WALK_STEPS_MAX) {
        return PCRE2_ERROR_CALLOUT;
    }
    const uint64_t item_ns =
        pattern_cost_item_ns(&pattern->cost, item, block->next_item_length, left);
    if (!time_limit_admit((matcher->text_ns + item_ns) / NS_PER_MS)) {
        return PCRE2_ERROR_CALLOUT;
    }
    matcher->position = position;
    matcher->weight = weight;
    walk->n_steps += weight + bytes / WALK_STEP_BYTES;
    return walk->n_steps <= WALK_STEPS_MAX ? 0 : PCRE2_ERROR_CALLOUT;
}

static bool matcher_prepare(struct walk *walk)
{
    if (walk->matcher != NULL) {
        return true;
    }
    struct matcher *matcher = calloc(1, sizeof(*matcher));
    if (matcher == NULL) {
        return walk_stop_memory(walk);
    }
    walk->matcher = matcher;
    matcher->context = pcre2_match_context_create(NULL);
    matcher->data = pcre2_match_data_create(1, NULL);
    if (matcher->context == NULL || matcher->data == NULL) {
        return walk_stop_memory(walk);
    }
    pcre2_set_match_limit(matcher->context, WALK_STEPS_MAX);
    pcre2_set_heap_limit(matcher->context, HEAP_KIB_MAX);
    pcre2_set_callout(matcher->context, charge_item, walk);
    return true;
}

bool pattern_matches(const struct pattern *pattern, struct walk *walk, const char *text, size_t n)
{
    if (!walk_spend(walk, 1 + n / WALK_STEP_BYTES) || !matcher_prepare(walk)) {
        return false;
    }
    struct matcher *matcher = walk->matcher;
    matcher->pattern = pattern;
    matcher->position = 0;
    matcher->weight = 1;
    matcher->text_ns = pattern_cost_text_ns(&pattern->cost, text, n);
    const int result =
        pcre2_match(pattern->code, (PCRE2_SPTR)text, n, 0, 0, matcher->data, matcher->context);
    /* This stops the walk if charge_item() has used up the steps or the time. */
    if (!walk_spend(walk, 0)) {
        return false;
    }
    if (result >= 0 || result == PCRE2_ERROR_NOMATCH) {
        return result >= 0;
    }
    if (result == PCRE2_ERROR_NOMEMORY) {
        return walk_stop_memory(walk);
    }
    return walk_stop(walk, "a pattern of the schema takes too many steps or too much memory");
}

void pattern_matcher_free(struct matcher *matcher)
{
    if (matcher != NULL) {
        pcre2_match_data_free(matcher->data);
        pcre2_match_context_free(matcher->context);
        free(matcher);
    }
}
