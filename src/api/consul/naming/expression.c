/* See expression.h. A recursive descent; the first error stays in the form, and ends all loops.
 *
 *   any        = all {"or" all}
 *   all        = term {"and" term}
 *   term       = {"not"} ("(" any ")" | comparison)
 *   comparison = value ["not"] "in" selector | selector "is" ["not"] "empty"
 *              | selector ("==" | "!=" | ["not"] "contains" | ["not"] "matches") value
 *   selector   = name {"." name | "[" string "]"} */
#include "api/consul/naming/expression.h"

#include "base/utf8.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
#define BARE_LETTERS NAME_LETTERS "."

struct parser {
    struct form *form;
    const char *text, *at;
    const struct selector *selectors;
    struct regexes *regexes;
    size_t depth;
};

/* ---- Words ---- */

static bool has_failed(const struct parser *parser)
{
    return parser->form->status != 0;
}

static void fail_at(struct parser *parser, const char *place, const char *why)
{
    form_fail(parser->form, 400, "Invalid filter at byte %td: %s", place - parser->text + 1, why);
}

static const char *blanks_skip(struct parser *parser)
{
    return parser->at += strspn(parser->at, " \t\r\n");
}

static bool sign_take(struct parser *parser, const char *sign)
{
    const bool is_there = strncmp(blanks_skip(parser), sign, strlen(sign)) == 0;
    parser->at += is_there ? strlen(sign) : 0;
    return is_there;
}

static bool word_take(struct parser *parser, const char *word)
{
    return strspn(blanks_skip(parser), BARE_LETTERS) == strlen(word) && sign_take(parser, word);
}

static const char *letters_take(struct parser *parser, const char *letters, const char *otherwise)
{
    const size_t n = strspn(parser->at, letters);
    if (n == 0) {
        fail_at(parser, parser->at, otherwise);
    }
    parser->at += n;
    return h2o_strdup(parser->form->pool, parser->at - n, n).base;
}

static bool is_quote(char c)
{
    return c == '"' || c == '`';
}

/* Double quotes have the escapes of JSON, and back quotes none. */
static const char *string_take(struct parser *parser)
{
    const char *begin = parser->at, *end = begin + 1;
    for (; *end != *begin && *end != '\0'; end++) {
        end += *begin == '"' && end[0] == '\\' && end[1] != '\0';
    }
    if (*end == '\0') {
        fail_at(parser, begin, "the string does not end");
        return "";
    }
    parser->at = end + 1;
    if (memchr(begin, '\\', (size_t)(end - begin)) == NULL || *begin == '`') {
        return h2o_strdup(parser->form->pool, begin + 1, (size_t)(end - begin) - 1).base;
    }
    json_t *json = json_loadb(begin, (size_t)(end - begin) + 1, JSON_DECODE_ANY, NULL);
    if (json == NULL) {
        fail_at(parser, begin,
                "the string has an unknown escape: double the \\, or use back quotes");
        return "";
    }
    const char *text = h2o_strdup(parser->form->pool, json_string_value(json), SIZE_MAX).base;
    json_decref(json);
    return text;
}

static const char *value_take(struct parser *parser)
{
    return is_quote(*blanks_skip(parser)) ? string_take(parser)
                                          : letters_take(parser, BARE_LETTERS, "expected a value");
}

/* ---- Selectors ---- */

/* The next name of a selector. NULL: it has ended. */
static const char *step_take(struct parser *parser)
{
    if (*parser->at == '.') {
        parser->at++;
        return letters_take(parser, NAME_LETTERS, "expected a name");
    }
    if (*parser->at != '[') {
        return NULL;
    }
    parser->at++;
    const char *name = is_quote(*blanks_skip(parser)) ? string_take(parser) : NULL;
    if (name == NULL || !sign_take(parser, "]")) {
        fail_at(parser, parser->at, name == NULL ? "expected a string in quotes" : "expected ]");
    }
    return name;
}

static const struct selector *member_find(const struct selector *members, const char *name)
{
    for (; members != NULL && members->name != NULL; members++) {
        if (strcmp(members->name, name) == 0) {
            return members;
        }
    }
    return NULL;
}

static void unknown_fail(struct parser *parser, const char *begin, const struct selector *members)
{
    const size_t n = utf8_prefix(begin, strnlen(begin, 80) < (size_t)(parser->at - begin)
                                            ? 80
                                            : (size_t)(parser->at - begin));
    const char *why = form_print(parser->form, "unknown selector %.*s", (int)n, begin);
    for (size_t i = 0; members != NULL && members[i].name != NULL; i++) {
        why = form_print(parser->form, "%s%s%s", why, i == 0 ? "; the names here are " : ", ",
                         members[i].name);
    }
    fail_at(parser, begin, why);
}

static void selector_take(struct parser *parser, struct expression *comparison)
{
    const char *begin = blanks_skip(parser);
    const struct selector *members = parser->selectors;
    for (const char *name = letters_take(parser, NAME_LETTERS, "expected a selector");
         name != NULL && !has_failed(parser); name = step_take(parser)) {
        const struct selector *outer = comparison->selector;
        if (outer != NULL && comparison->key == NULL &&
            (outer->kind == SELECTOR_META || outer->kind == SELECTOR_ADDRESSES)) {
            comparison->key = name;
            continue;
        }
        const struct selector *found = member_find(members, name);
        if (found == NULL) {
            unknown_fail(parser, begin, members);
            return;
        }
        comparison->is_of_checks |= outer != NULL && outer->kind == SELECTOR_CHECKS;
        *(comparison->key != NULL ? &comparison->member : &comparison->selector) = found;
        members = found->members;
    }
}

/* ---- Comparisons ---- */

static enum selector_kind kind_of(const struct expression *comparison)
{
    return comparison->member != NULL              ? comparison->member->kind
           : comparison->key == NULL               ? comparison->selector->kind
           : comparison->selector->members != NULL ? SELECTOR_OBJECT
                                                   : SELECTOR_TEXT;
}

/* Returns what is wrong, or NULL. */
static const char *verb_check(enum selector_kind kind, enum expression_verb verb)
{
    switch (kind) {
    case SELECTOR_NUMBER:
    case SELECTOR_TAG_OVERRIDE:
        return verb == EXPRESSION_EQUALS ? NULL : "a number or a boolean takes only == and !=";
    case SELECTOR_TAGS:
    case SELECTOR_META:
    case SELECTOR_ADDRESSES:
        return verb == EXPRESSION_CONTAINS || verb == EXPRESSION_IS_EMPTY
                   ? NULL
                   : "a list or a map takes only in, contains and is empty";
    case SELECTOR_CHECKS:
        return verb == EXPRESSION_IS_EMPTY ? NULL : "name a field of the checks, such as Status";
    case SELECTOR_OBJECT:
        return "the selector is an object: name one of its fields";
    default:
        return NULL;
    }
}

static bool is_among(const char *text, const char *const words[static 4])
{
    return strcmp(text, words[0]) == 0 || strcmp(text, words[1]) == 0 ||
           strcmp(text, words[2]) == 0 || strcmp(text, words[3]) == 0;
}

/* Gives the value its selector's type. Returns what is wrong, or NULL. */
static const char *value_convert(struct parser *parser, struct expression *comparison)
{
    const char *text = comparison->text, *why = NULL;
    if (comparison->verb == EXPRESSION_MATCHES) {
        comparison->pattern = regexes_add(parser->regexes, text, &why);
    } else if (kind_of(comparison) == SELECTOR_NUMBER) {
        char *end;
        errno = 0;
        comparison->number = (uint64_t)strtoll(text, &end, 0);
        why = errno != 0 || end == text || *end != '\0' ? "expected an integer" : NULL;
    } else if (kind_of(comparison) == SELECTOR_TAG_OVERRIDE) {
        comparison->number = is_among(text, (const char *const[]){"true", "True", "TRUE", "1"});
        why = comparison->number != 0 ||
                      is_among(text, (const char *const[]){"false", "False", "FALSE", "0"})
                  ? NULL
                  : "expected true or false";
    }
    return why;
}

static void verb_take(struct parser *parser, struct expression *comparison)
{
    const char *begin = blanks_skip(parser);
    comparison->is_opposite = sign_take(parser, "!=");
    if (comparison->is_opposite || sign_take(parser, "==")) {
        comparison->verb = EXPRESSION_EQUALS;
        return;
    }
    const bool is = word_take(parser, "is");
    comparison->is_opposite = word_take(parser, "not");
    if (is && word_take(parser, "empty")) {
        comparison->verb = EXPRESSION_IS_EMPTY;
    } else if (!is && word_take(parser, "contains")) {
        comparison->verb = EXPRESSION_CONTAINS;
    } else if (!is && word_take(parser, "matches")) {
        comparison->verb = EXPRESSION_MATCHES;
    } else {
        fail_at(parser, begin, "expected ==, !=, in, contains, matches or is empty");
    }
}

static void comparison_take(struct parser *parser, struct expression *comparison)
{
    const char *begin = blanks_skip(parser), *value_at = begin;
    if (!is_quote(*begin) && strspn(begin, BARE_LETTERS) == 0) {
        fail_at(parser, begin, "expected a comparison");
        return;
    }
    comparison->text = value_take(parser);
    comparison->is_opposite = word_take(parser, "not");
    if (word_take(parser, "in")) {
        comparison->verb = EXPRESSION_CONTAINS;
        selector_take(parser, comparison);
    } else if (is_quote(*begin)) {
        fail_at(parser, parser->at, "expected in or not in after a value");
    } else {
        parser->at = begin;
        selector_take(parser, comparison);
        verb_take(parser, comparison);
        value_at = blanks_skip(parser);
        comparison->text = comparison->verb != EXPRESSION_IS_EMPTY ? value_take(parser) : "";
    }
    if (has_failed(parser) || comparison->selector == NULL) {
        return;
    }
    const char *why = verb_check(kind_of(comparison), comparison->verb);
    if (why != NULL) {
        fail_at(parser, begin, why);
    } else if ((why = value_convert(parser, comparison)) != NULL) {
        fail_at(parser, value_at, why);
    }
}

/* ---- Logic ---- */

static struct expression *expression_new(struct parser *parser)
{
    struct expression *expression = h2o_mem_alloc_pool(parser->form->pool, sizeof(*expression));
    *expression = (struct expression){0};
    return expression;
}

static struct expression *parts_take(struct parser *parser, enum expression_verb verb);

static struct expression *term_take(struct parser *parser)
{
    bool is_negated = false;
    struct expression *term;
    while (word_take(parser, "not")) {
        is_negated = !is_negated;
    }
    if (!sign_take(parser, "(")) {
        term = expression_new(parser);
        comparison_take(parser, term);
    } else if (parser->depth == EXPRESSION_DEPTH_MAX) {
        fail_at(parser, parser->at - 1, "parentheses are nested more than 32 deep");
        term = expression_new(parser);
    } else {
        parser->depth++;
        term = parts_take(parser, EXPRESSION_ANY);
        parser->depth--;
        if (!sign_take(parser, ")")) {
            fail_at(parser, parser->at, "expected and, or, or )");
        }
    }
    term->is_negated ^= is_negated;
    return term;
}

static struct expression *parts_take(struct parser *parser, enum expression_verb verb)
{
    struct expression *first = NULL, **end = &first;
    do {
        *end = verb == EXPRESSION_ANY ? parts_take(parser, EXPRESSION_ALL) : term_take(parser);
        end = &(*end)->next;
    } while (!has_failed(parser) && word_take(parser, verb == EXPRESSION_ANY ? "or" : "and"));
    if (first->next == NULL) {
        return first;
    }
    struct expression *whole = expression_new(parser);
    whole->verb = verb;
    whole->parts = first;
    return whole;
}

const struct expression *expression_parse(struct form *form, h2o_iovec_t text,
                                          const struct selector *selectors, struct regexes *regexes)
{
    if (text.len > EXPRESSION_BYTES_MAX) {
        form_fail(form, 400, "Invalid filter: it has more than %d bytes", EXPRESSION_BYTES_MAX);
        return NULL;
    }
    const char *copy = h2o_strdup(form->pool, text.base, text.len).base;
    struct parser parser = {form, copy, copy, selectors, regexes, 0};
    const size_t n_good = utf8_prefix(copy, strlen(copy));
    if (n_good < text.len) {
        fail_at(&parser, copy + n_good, "it is not UTF-8, or has a NUL");
        return NULL;
    }
    const struct expression *expression = parts_take(&parser, EXPRESSION_ANY);
    if (*blanks_skip(&parser) != '\0') {
        fail_at(&parser, parser.at, "expected and, or, or the end");
    }
    return has_failed(&parser) ? NULL : expression;
}
