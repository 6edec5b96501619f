/* Parses the text of Consul's ?filter= into a tree whose selectors and values are checked. No I/O. */
#ifndef TIERKV_API_CONSUL_NAMING_EXPRESSION_H
#define TIERKV_API_CONSUL_NAMING_EXPRESSION_H

#include "api/consul/naming/form.h"
#include "api/consul/naming/selectors.h"
#include "base/form/regex.h"

#define EXPRESSION_BYTES_MAX 4096
#define EXPRESSION_DEPTH_MAX 32 /* Of parentheses and braces */

enum expression_verb {
    EXPRESSION_ANY, /* Of its parts */
    EXPRESSION_ALL,
    EXPRESSION_SOME, /* Its one part holds for an element of its selector */
    EXPRESSION_EQUALS,
    EXPRESSION_CONTAINS,
    EXPRESSION_IS_EMPTY,
    EXPRESSION_MATCHES,
};

struct expression {
    enum expression_verb verb;
    bool is_negated;                 /* By `not` before it */
    struct expression *parts, *next; /* Its first part, and the next part of its parent */

    /* Of a comparison. EXPRESSION_SOME has `loop` and `selector` too */
    size_t loop;       /* The depth of the loop that it is, or whose element it reads; 0: none */
    bool is_opposite;  /* As != is of ==. It differs from `is_negated` with several checks */
    bool is_of_checks; /* It must hold for one of an instance's checks */
    const struct selector *selector;
    const char *key;               /* In the selector's map; NULL: the whole */
    const struct selector *member; /* Of the object with that key, or NULL */
    const char *text;
    uint64_t number; /* Also a boolean */
    const struct pattern *pattern;
};

/* The tree lives in the form's pool, and its patterns in `regexes`. NULL: the form has failed, and names the place. */
const struct expression *expression_parse(struct form *form, h2o_iovec_t text,
                                          const struct selector *selectors,
                                          struct regexes *regexes);

#endif
