/* The names that a filter may use in each kind of answer, and where their values are. Constant tables. */
#ifndef TIERKV_API_CONSUL_NAMING_SELECTORS_H
#define TIERKV_API_CONSUL_NAMING_SELECTORS_H

#include "api/consul/naming/render.h"

enum selector_kind {
    SELECTOR_TEXT,
    SELECTOR_STATUS,     /* A text */
    SELECTOR_DATACENTER, /* A text */
    SELECTOR_NUMBER,
    SELECTOR_INDEX,        /* A number: the place of a loop's element */
    SELECTOR_TAG_OVERRIDE, /* A boolean */
    SELECTOR_TAGS,         /* A list of texts */
    SELECTOR_META,         /* A map of texts */
    SELECTOR_ADDRESSES,    /* A map in JSON: of texts, or of objects with `members` */
    SELECTOR_CHECKS,       /* A list of objects with `members` */
    SELECTOR_OBJECT,       /* Only its `members` have values */
};

enum selector_item {
    SELECTOR_OF_NOTHING, /* Consul has it, and here it is always empty, 0 or false */
    SELECTOR_OF_NODE,
    SELECTOR_OF_SERVICE,
    SELECTOR_OF_CHECK,
};

struct selector {
    const char *name; /* NULL ends a table */
    enum selector_kind kind;
    enum selector_item item;
    size_t offset; /* In struct naming_item */
    const struct selector *members;
};

/* A loop shows an element of tags or of a map as a check with these members. */
extern const struct selector selector_key, selector_value;

/* NULL: Consul does not filter such answers. */
const struct selector *selectors_of(enum render_shape shape);

#endif
