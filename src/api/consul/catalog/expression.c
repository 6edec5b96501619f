/* A recursive descent parser for Consul's ?filter= expressions. The first error is recorded in
 * parser->builder, and stops the parsing. A function named *_take() consumes input. The grammar:
 *
 *   any        = all {"or" all}
 *   all        = term {"and" term}
 *   term       = {"not"} ("(" any ")" | loop | comparison)
 *   loop       = ("any" | "all") selector "as" name ["," name] "{" any "}"
 *   comparison = value ["not"] "in" selector | selector "is" ["not"] "empty"
 *              | selector ("==" | "!=" | ["not"] "contains" | ["not"] "matches") value
 *   selector   = name {"." name | "[" string "]"} | a JSON pointer in quotes
 */
#include "api/consul/catalog/expression.h"

#include "base/utf8.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
#define BARE_LETTERS NAME_LETTERS "."

/* The variables of an `any` or `all` loop, which name an element's key or index, and its value. */
struct binding {
    const struct binding *outer;
    const struct expression *loop;
    struct selector names[3];
};

struct parser {
    struct builder *builder;
    const char *text, *at;
    const struct selector *selectors;
    struct regexes *regexes;
    size_t depth;
    const struct binding *scope; /* The variables of the innermost loop, or NULL */
};

/* ---- Tokens ---- */

static bool has_failed(const struct parser *parser)
{
    return parser->builder->status != 0;
}

static void fail_at(struct parser *parser, const char *place, const char *why)
{
    builder_fail(parser->builder, 400, "Invalid filter at byte %td: %s", place - parser->text + 1,
                 why);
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
    return h2o_strdup(parser->builder->pool, parser->at - n, n).base;
}

static bool is_quote(char c)
{
    return c == '"' || c == '`';
}

/* Parses a quoted string. Within double quotes JSON's escapes apply. Within back quotes there are
 * no escapes. */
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
        return h2o_strdup(parser->builder->pool, begin + 1, (size_t)(end - begin) - 1).base;
    }
    json_t *json = json_loadb(begin, (size_t)(end - begin) + 1, JSON_DECODE_ANY, NULL);
    if (json == NULL) {
        fail_at(parser, begin,
                "the string has an unknown escape: double the \\, or use back quotes");
        return "";
    }
    const char *text = h2o_strdup(parser->builder->pool, json_string_value(json), SIZE_MAX).base;
    json_decref(json);
    return text;
}

static const char *value_take(struct parser *parser)
{
    if (is_quote(*blanks_skip(parser))) {
        return string_take(parser);
    }
    return letters_take(parser, BARE_LETTERS, "expected a value");
}

/* ---- Parsing selectors: paths to a field, such as Service.Tags ---- */

/* Parses the next part of a selector, .name or ["name"]. Returns the name, or NULL at the
 * selector's end. */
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
    if (!is_quote(*blanks_skip(parser))) {
        fail_at(parser, parser->at, "expected a string in quotes");
        return NULL;
    }
    const char *name = string_take(parser);
    if (!sign_take(parser, "]")) {
        fail_at(parser, parser->at, "expected ]");
    }
    return name;
}

/* Returns the next segment of a JSON pointer, unescaped, and advances *pointer. Returns NULL at the
 * pointer's end. */
static const char *segment_take(struct parser *parser, const char **pointer)
{
    if (**pointer != '/') {
        return NULL;
    }
    const char *at = *pointer + 1;
    char *name = h2o_strdup(parser->builder->pool, at, strcspn(at, "/")).base, *end = name;
    for (; *at != '/' && *at != '\0'; at++) {
        if (at[0] == '~' && (at[1] == '0' || at[1] == '1')) {
            *end++ = *++at == '0' ? '~' : '/';
        } else {
            *end++ = *at;
        }
    }
    *end = '\0';
    *pointer = at;
    return name;
}

/* Returns the next name of a selector, or NULL at its end. *pointer is the rest of the selector if
 * that is a JSON pointer, and otherwise NULL. */
static const char *next_name_take(struct parser *parser, const char **pointer)
{
    if (*pointer != NULL) {
        return segment_take(parser, pointer);
    }
    return step_take(parser);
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
    const char *why = builder_print(parser->builder, "unknown selector %.*s", (int)n, begin);
    for (size_t i = 0; members != NULL && members[i].name != NULL; i++) {
        why = builder_print(parser->builder, "%s%s%s", why, i == 0 ? "; the names here are " : ", ",
                            members[i].name);
    }
    fail_at(parser, begin, why);
}

/* Returns the table in which to look up a selector's first name: the variables of an enclosing loop
 * if one has this name, or else the top-level selectors. */
static const struct selector *roots_find(const struct parser *parser, const char *name,
                                         struct expression *comparison)
{
    for (const struct binding *scope = parser->scope; scope != NULL; scope = scope->outer) {
        if (member_find(scope->names, name) != NULL) {
            comparison->loop = scope->loop->loop;
            return scope->names;
        }
    }
    return parser->selectors;
}

/* Parses a selector (a path to a field), such as Service.Meta.version. Sets comparison->selector to
 * the field's description. If the path continues into a map, also sets comparison->key to the map
 * key, and comparison->member to the field of the object at that key, if any. */
static void selector_take(struct parser *parser, struct expression *comparison)
{
    const char *begin = blanks_skip(parser);
    const char *pointer = NULL, *name;
    if (*begin == '"' && begin[1] == '/') {
        pointer = string_take(parser);
        name = segment_take(parser, &pointer);
    } else {
        name = letters_take(parser, NAME_LETTERS, "expected a selector");
    }
    if (name == NULL) {
        return;
    }
    const struct selector *members = roots_find(parser, name, comparison);
    for (; name != NULL && !has_failed(parser); name = next_name_take(parser, &pointer)) {
        const struct selector *outer = comparison->selector;
        if (outer != NULL && comparison->key == NULL &&
            (outer->kind == SELECTOR_META || outer->kind == SELECTOR_ADDRESSES)) {
            comparison->key = name;
            continue;
        }
        const struct selector *found = member_find(members, name);
        if (outer != NULL && (outer->kind == SELECTOR_TAGS || outer->kind == SELECTOR_CHECKS) &&
            *name >= '0' && *name <= '9') {
            fail_at(parser, begin, "an index into a list is not supported: use any");
            return;
        }
        if (found == NULL) {
            unknown_fail(parser, begin, members);
            return;
        }
        comparison->is_of_checks |= outer != NULL && outer->kind == SELECTOR_CHECKS;
        if (comparison->key != NULL) {
            comparison->member = found;
        } else {
            comparison->selector = found;
        }
        members = found->members;
    }
}

/* ---- Comparisons ---- */

static enum selector_kind kind_of(const struct expression *comparison)
{
    if (comparison->member != NULL) {
        return comparison->member->kind;
    }
    if (comparison->key == NULL) {
        return comparison->selector->kind;
    }
    return comparison->selector->members != NULL ? SELECTOR_OBJECT : SELECTOR_TEXT;
}

/* Checks that the operator `verb` applies to this kind of selector. Returns an error text, or NULL.
 */
static const char *verb_check(enum selector_kind kind, enum expression_verb verb)
{
    switch (kind) {
    case SELECTOR_NUMBER:
    case SELECTOR_INDEX:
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

/* Converts the comparison's value into a regular expression, an integer or a boolean, if the
 * operator or the selector requires that. Returns an error text, or NULL. */
static const char *value_convert(struct parser *parser, struct expression *comparison)
{
    const char *text = comparison->text, *why = NULL;
    if (comparison->verb == EXPRESSION_MATCHES) {
        comparison->pattern = regexes_add(parser->regexes, text, &why);
    } else if (kind_of(comparison) == SELECTOR_NUMBER || kind_of(comparison) == SELECTOR_INDEX) {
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
    } else if (is && word_take(parser, "nil")) {
        fail_at(parser, begin, "is nil is not supported: use is empty");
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
    } else if (is_quote(*begin) && strncmp(begin, "\"/", 2) != 0) {
        fail_at(parser, parser->at, "expected in or not in after a value");
    } else {
        parser->at = begin;
        selector_take(parser, comparison);
        verb_take(parser, comparison);
        value_at = blanks_skip(parser);
        if (comparison->verb == EXPRESSION_IS_EMPTY) {
            comparison->text = "";
        } else {
            comparison->text = value_take(parser);
        }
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

/* ---- Boolean operators and loops ---- */

static struct expression *expression_new(struct parser *parser)
{
    struct expression *expression = h2o_mem_alloc_pool(parser->builder->pool, sizeof(*expression));
    *expression = (struct expression){0};
    return expression;
}

static struct expression *parts_take(struct parser *parser, enum expression_verb verb);

/* Parses the expression after an opening parenthesis or brace, and the `closing` character. */
static struct expression *group_take(struct parser *parser, const char *closing)
{
    if (parser->depth == EXPRESSION_DEPTH_MAX) {
        fail_at(parser, parser->at - 1, "parentheses are nested more than 32 deep");
        return expression_new(parser);
    }
    parser->depth++;
    struct expression *group = parts_take(parser, EXPRESSION_ANY);
    parser->depth--;
    if (!sign_take(parser, closing)) {
        fail_at(parser, parser->at,
                builder_print(parser->builder, "expected and, or, or %s", closing));
    }
    return group;
}

/* Consumes the keyword `word`, which is "any" or "all". If "in" or "not" follows, the word is an
 * unquoted value instead, and nothing is consumed. */
static bool quantifier_take(struct parser *parser, const char *word)
{
    const char *begin = parser->at;
    if (word_take(parser, word) && !word_take(parser, "in") && !word_take(parser, "not")) {
        return true;
    }
    parser->at = begin;
    return false;
}

/* Parses the one or two loop variables after "as". A single variable stands for the key in a map,
 * but for the value in a list. */
static void names_take(struct parser *parser, const struct selector *collection,
                       struct selector names[static 3])
{
    const bool is_map = collection->kind == SELECTOR_META;
    blanks_skip(parser);
    const char *first = letters_take(parser, NAME_LETTERS, "expected a name");
    const struct selector value =
        collection->kind == SELECTOR_CHECKS
            ? (struct selector){.kind = SELECTOR_OBJECT, .members = collection->members}
            : selector_value;
    names[0] = is_map ? selector_key : value;
    if (sign_take(parser, ",")) {
        blanks_skip(parser);
        names[0] = is_map ? selector_key : (struct selector){.kind = SELECTOR_INDEX};
        names[1] = value;
        names[1].name = letters_take(parser, NAME_LETTERS, "expected a name");
    }
    names[0].name = first;
}

/* Parses a loop after its keyword. `all X { P }` is stored as `not any X { not P }`. */
static struct expression *loop_take(struct parser *parser, bool is_all)
{
    struct expression *loop = expression_new(parser);
    const char *begin = blanks_skip(parser);
    selector_take(parser, loop);
    if (has_failed(parser) || loop->selector == NULL) {
        return loop;
    }
    const enum selector_kind kind = kind_of(loop);
    if (loop->is_of_checks || loop->loop != 0 ||
        (kind != SELECTOR_TAGS && kind != SELECTOR_META && kind != SELECTOR_CHECKS)) {
        fail_at(parser, begin,
                "any and all are supported only on tags, metadata and Checks, not within a check");
    } else if (!word_take(parser, "as")) {
        fail_at(parser, parser->at, "expected as");
    }
    struct binding *scope = h2o_mem_alloc_pool(parser->builder->pool, sizeof(*scope));
    *scope = (struct binding){.outer = parser->scope, .loop = loop};
    names_take(parser, loop->selector, scope->names);
    if (has_failed(parser) || !sign_take(parser, "{")) {
        fail_at(parser, parser->at, "expected {");
        return loop;
    }
    loop->verb = EXPRESSION_SOME;
    loop->loop = parser->depth + 1;
    parser->scope = scope;
    loop->parts = group_take(parser, "}");
    parser->scope = scope->outer;
    loop->parts->is_negated ^= is_all;
    loop->is_negated = is_all;
    return loop;
}

static struct expression *term_take(struct parser *parser)
{
    bool is_negated = false;
    struct expression *term;
    while (word_take(parser, "not")) {
        is_negated = !is_negated;
    }
    const bool is_all = quantifier_take(parser, "all");
    if (is_all || quantifier_take(parser, "any")) {
        term = loop_take(parser, is_all);
    } else if (sign_take(parser, "(")) {
        term = group_take(parser, ")");
    } else {
        term = expression_new(parser);
        comparison_take(parser, term);
    }
    term->is_negated ^= is_negated;
    return term;
}

static struct expression *parts_take(struct parser *parser, enum expression_verb verb)
{
    struct expression *first = NULL, **end = &first;
    do {
        if (verb == EXPRESSION_ANY) {
            *end = parts_take(parser, EXPRESSION_ALL);
        } else {
            *end = term_take(parser);
        }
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

const struct expression *expression_parse(struct builder *builder, h2o_iovec_t text,
                                          const struct selector *selectors, struct regexes *regexes)
{
    if (text.len > EXPRESSION_BYTES_MAX) {
        builder_fail(builder, 400, "Invalid filter: it has more than %d bytes",
                     EXPRESSION_BYTES_MAX);
        return NULL;
    }
    const char *copy = h2o_strdup(builder->pool, text.base, text.len).base;
    struct parser parser = {builder, copy, copy, selectors, regexes, 0, NULL};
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
