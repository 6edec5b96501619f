/* Compiles and matches regular expressions with PCRE2, and bounds the work of matching. See
 * pattern.h.
 *
 * PCRE2's own match limit is not enough: it restarts at each position of the text, and ignores the
 * bytes that a repetition reads. So PCRE2 also calls back before each item of the pattern. The
 * callback charges the item's cost to the step budget in struct walk, and aborts the match when the
 * budget is used up.
 *
 * The callback cannot see all work, so PCRE2 also runs under the thread's time limit, which may
 * abandon it anywhere. Its objects are then in no defined state. So we track the blocks that it
 * allocates, and free those instead of the objects.
 */
#include "base/form/pattern.h"

#include "base/number.h"
#include "base/text.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <ctype.h>
#include <pcre2.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/queue.h>

#define PATTERNS_BYTES_MAX (1 << 20) /* The limit for all compiled patterns of one schema */
#define CODE_POINTS        UINT64_C(0x110000)
#define FOLDED_MAX         (4 * CODE_POINTS) /* The limit for patterns.n_folded */
#define HEAP_KIB_MAX       16384 /* The limit for PCRE2's backtracking memory in one validation */

#define OPTIONS       (PCRE2_UTF | PCRE2_DOLLAR_ENDONLY | PCRE2_NEVER_BACKSLASH_C | PCRE2_AUTO_CALLOUT)
#define OPTIONS_ECMA  (PCRE2_ALT_BSUX | PCRE2_ALLOW_EMPTY_CLASS | PCRE2_MATCH_UNSET_BACKREF)
#define OPTIONS_PLAIN (PCRE2_ALT_CIRCUMFLEX | PCRE2_DUPNAMES | PCRE2_MATCH_UNSET_BACKREF)

/* The header of a block of memory that PCRE2 has allocated. */
struct block {
    LIST_ENTRY(block) link;
};

static_assert(sizeof(struct block) % alignof(max_align_t) == 0, "the memory after it is aligned");

LIST_HEAD(blocks, block);

struct pattern {
    struct pattern *older;
    struct blocks blocks; /* The memory of `code` */
    pcre2_code *code;
    /* A fixed cost that is charged to the work budget for each pattern item that PCRE2 tries. Its
     * unit is the work of reading one byte of text. It accounts for work that the callback cannot
     * see: at any item PCRE2 may copy all capture groups, or step back for a lookbehind. */
    size_t overhead;
    bool may_reach; /* item_reach() may be above 0 for some item. Most patterns have no such item */
    struct text text; /* The source of the pattern, terminated by a NUL */
};

struct matcher {
    struct blocks blocks; /* The memory of `context` and `data` */
    pcre2_match_context *context;
    pcre2_match_data *data;
    const struct pattern *pattern;
    /* The position in the text at which the previous pattern item began, and that item's cost for
     * each byte that it reads. */
    size_t position, weight;
};

/* The arguments and results of the calls of PCRE2 that run under the time limit. */
struct compilation {
    struct pattern *pattern;
    uint32_t options;
    pcre2_compile_context *context;
    int error;
};

struct match {
    const struct matcher *matcher;
    const char *text;
    size_t n;
    int result;
};

static void *block_allocate(size_t bytes, void *context)
{
    struct blocks *blocks = context;

    time_limit_hold();
    struct block *block = malloc(sizeof(*block) + bytes);
    if (block != NULL) {
        LIST_INSERT_HEAD(blocks, block, link);
    }
    time_limit_release();
    return block != NULL ? block + 1 : NULL;
}

static void block_free(void *memory, void *context)
{
    (void)context;
    if (memory != NULL) {
        struct block *block = (struct block *)memory - 1;
        time_limit_hold();
        LIST_REMOVE(block, link);
        free(block);
        time_limit_release();
    }
}

static void blocks_free(struct blocks *blocks)
{
    for (struct block *block = LIST_FIRST(blocks), *next; block != NULL; block = next) {
        next = LIST_NEXT(block, link);
        free(block);
    }
    LIST_INIT(blocks);
}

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

/* Whether the pattern may have an option that ignores case, such as (?i) or (?si:. */
static bool may_ignore_case(const char *text, size_t n)
{
    bool is_in_options = false;

    for (size_t i = 2; i < n; i++) {
        is_in_options = (is_in_options || (text[i - 2] == '(' && text[i - 1] == '?')) &&
                        (isalpha((unsigned char)text[i]) || text[i] == '^');
        if (is_in_options && text[i] == 'i') {
            return true;
        }
    }
    return false;
}

/* Returns an upper bound for the code point that begins at `at`, or 0 for ASCII. */
static uint64_t code_point_bound(const char *at, const char *end)
{
    const unsigned char first = (unsigned char)at[0];

    if (first == '\\' && end - at >= 3 && isalpha((unsigned char)at[1])) {
        if (at[2] == '{') {
            return strchr("uxoN", at[1]) != NULL ? CODE_POINTS : 0;
        }
        return at[1] == 'u' ? 0x10000 : 0;
    }
    return first >= 0xf0 ? CODE_POINTS : first >= 0xe0 ? 0x10000 : first >= 0xc0 ? 0x800 : 0;
}

/* Returns about how many characters PCRE2 may look up to compile the pattern. To ignore case, it
 * visits each character of a range, which takes milliseconds for the widest. Any character might
 * end a range. */
static uint64_t folded_count(const char *text, size_t n)
{
    uint64_t sum = 0;

    if (!may_ignore_case(text, n)) {
        return 0;
    }
    for (size_t i = 0; i < n; i++) {
        sum += code_point_bound(text + i, text + n);
    }
    return sum;
}

static void compilation_run(void *context)
{
    struct compilation *compilation = context;
    struct pattern *pattern = compilation->pattern;
    size_t offset;

    pattern->code =
        pcre2_compile((PCRE2_SPTR)pattern->text.bytes, pattern->text.n - 1, compilation->options,
                      &compilation->error, &offset, compilation->context);
}

/* Compiles pattern->text into pattern->code. Returns 0, or a PCRE2 error code. The result means
 * nothing if the time limit is over. */
static int compile(struct pattern *pattern, bool is_plain)
{
    pcre2_general_context *memory =
        pcre2_general_context_create(block_allocate, block_free, &pattern->blocks);
    pcre2_compile_context *context = memory != NULL ? pcre2_compile_context_create(memory) : NULL;
    struct compilation compilation = {.pattern = pattern,
                                      .options =
                                          OPTIONS | (is_plain ? OPTIONS_PLAIN : OPTIONS_ECMA),
                                      .context = context,
                                      .error = PCRE2_ERROR_HEAP_FAILED};

    if (context != NULL && !pattern->text.failed) {
        pcre2_set_newline(context, is_plain ? PCRE2_NEWLINE_LF : PCRE2_NEWLINE_ANYCRLF);
        pcre2_set_compile_extra_options(context, is_plain ? 0 : PCRE2_EXTRA_ALT_BSUX);
        (void)time_limit_run(compilation_run, &compilation);
    }
    block_free(context, NULL);
    block_free(memory, NULL);
    return pattern->code != NULL ? 0 : compilation.error;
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
    if (patterns->is_hurried) {
        patterns->n_folded += folded_count(text, n);
    }
    if (patterns->n_folded > FOLDED_MAX) {
        walk_fail(walk, spot,
                  "patterns with (?i) have too many characters beyond ASCII to compile quickly");
        return NULL;
    }
    if (patterns->is_plain) {
        text_add(&pattern->text, text, n);
    } else {
        hyphens_escape(text, text + n, &pattern->text);
    }
    text_add(&pattern->text, "", 1);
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
        blocks_free(&pattern->blocks);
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
    return brace != NULL ? number_least(strtoul(brace + 1, NULL, 10), left) : 0;
}

/* The callback that PCRE2 invokes before each item of the pattern. Charges the work budget for the
 * bytes that the previous item has read, and for trying the next item. Aborts the match if the
 * budget is used up. It runs within time_limit_run(), so it only computes. */
static int charge_item(pcre2_callout_block *block, void *context)
{
    struct walk *walk = context;
    struct matcher *matcher = walk->matcher;
    const size_t position = block->current_position;
    const size_t moved =
        position > matcher->position ? position - matcher->position : matcher->position - position;
    const size_t left = block->subject_length - position;
    const struct pattern *pattern = matcher->pattern;
    const size_t reach = pattern->may_reach
                             ? item_reach(pattern->text.bytes + block->pattern_position,
                                          block->next_item_length, left)
                             : 0;
    /* A long character class costs more, because PCRE2 searches it for each character of the text.
     */
    const size_t weight = 1 + block->next_item_length / WALK_STEP_BYTES;
    const size_t bytes = moved * matcher->weight + reach * weight + pattern->overhead;

    /* A repetition is charged only after it has run. So abort now if this item alone could exceed
     * the whole budget. */
    if (left * weight / WALK_STEP_BYTES > WALK_STEPS_MAX) {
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
    pcre2_general_context *memory =
        pcre2_general_context_create(block_allocate, block_free, &matcher->blocks);
    if (memory == NULL) {
        return walk_stop_memory(walk);
    }
    matcher->context = pcre2_match_context_create(memory);
    matcher->data = pcre2_match_data_create(1, memory);
    if (matcher->context == NULL || matcher->data == NULL) {
        return walk_stop_memory(walk);
    }
    pcre2_set_match_limit(matcher->context, WALK_STEPS_MAX);
    pcre2_set_heap_limit(matcher->context, HEAP_KIB_MAX);
    pcre2_set_callout(matcher->context, charge_item, walk);
    return true;
}

static void match_run(void *context)
{
    struct match *match = context;
    const struct matcher *matcher = match->matcher;

    match->result = pcre2_match(matcher->pattern->code, (PCRE2_SPTR)match->text, match->n, 0, 0,
                                matcher->data, matcher->context);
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
    struct match match = {.matcher = matcher, .text = text, .n = n};
    if (!time_limit_run(match_run, &match)) {
        return walk_stop(walk, TREE_TOO_SLOW);
    }
    /* This stops the walk if charge_item() has used up the steps. */
    if (!walk_spend(walk, 0)) {
        return false;
    }
    const int result = match.result;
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
        blocks_free(&matcher->blocks);
        free(matcher);
    }
}
