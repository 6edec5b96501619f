/* Parses Consul's ?filter= into a syntax tree, and validates its selectors (field paths such as
 * Service.Tags) and values. Does no I/O.
 *
 * A loop is an `any` or `all` expression over a list or map. An instance is a service on one node,
 * and its checks are its health checks. The struct builder supplies the memory pool, and records
 * the first error.
 */
#ifndef TIERKV_API_CONSUL_CATALOG_EXPRESSION_H
#define TIERKV_API_CONSUL_CATALOG_EXPRESSION_H

#include "api/consul/catalog/builder.h"
#include "api/consul/catalog/selectors.h"
#include "document/schema/regex.h"

#define EXPRESSION_BYTES_MAX 4096
#define EXPRESSION_DEPTH_MAX 32 /* Nesting depth of parentheses and braces */

enum expression_verb {
    EXPRESSION_ANY, /* "or": at least one of `parts` is true */
    EXPRESSION_ALL,
    /* An `any` loop: its body, `parts`, is true for at least one element of the list or map that
     * `selector` names. An `all` loop is also stored as EXPRESSION_SOME, with the loop and its body
     * negated. */
    EXPRESSION_SOME,
    EXPRESSION_EQUALS,
    EXPRESSION_CONTAINS,
    EXPRESSION_IS_EMPTY,
    EXPRESSION_MATCHES,
};

struct expression {
    enum expression_verb verb;
    bool is_negated;                 /* The result is inverted, as by a leading `not` */
    struct expression *parts, *next; /* The first child, and the next sibling */

    /* The fields below describe a comparison. A loop (EXPRESSION_SOME) shares two of them:
     * `loop` and `selector`. */

    /* If this expression is an `any` or `all` loop: its depth, which is 1 plus the number of
     * parentheses and braces that enclose it. If it is a comparison that reads a loop variable: the
     * depth of the loop that declares the variable. Otherwise 0. */
    size_t loop;
    /* True if the operator is negated, as in != and `not in`. If the comparison is tried on each of
     * an instance's checks, this flag inverts the result for each check, whereas `is_negated`
     * inverts the combined result. */
    bool is_opposite;
    /* The selector is below `Checks`: the comparison is true if any of the instance's checks
     * matches. */
    bool is_of_checks;
    const struct selector *selector;
    const char *key; /* The key to look up, if the selector is a map; or NULL */
    /* If the map's values are objects: which field of the object stored under `key` is compared.
     * Otherwise NULL. */
    const struct selector *member;
    const char *text;
    uint64_t number; /* The value to compare with, if it is an integer or a boolean */
    const struct pattern *pattern;
};

/* Parses a filter. The tree is allocated in the builder's pool, and its compiled patterns belong to
 * `regexes`. On failure returns NULL, and sets the builder's error, which gives the position of a
 * syntax error. */
const struct expression *expression_parse(struct builder *builder, h2o_iovec_t text,
                                          const struct selector *selectors,
                                          struct regexes *regexes);

#endif
