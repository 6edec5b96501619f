/* A selector is a field that Consul's ?filter= may name, such as Service.Tags. Constant tables list
 * the selectors of each kind of response, and say where their values are stored. */
#ifndef TIERKV_API_CONSUL_CATALOG_SELECTORS_H
#define TIERKV_API_CONSUL_CATALOG_SELECTORS_H

#include "api/consul/catalog/render.h"

enum selector_kind {
    SELECTOR_TEXT,
    SELECTOR_STATUS,     /* A string: the name of a check's status */
    SELECTOR_DATACENTER, /* A string: the name of the data centre */
    SELECTOR_NUMBER,
    SELECTOR_INDEX,        /* A number: the index of the element in an any/all loop */
    SELECTOR_TAG_OVERRIDE, /* A boolean: the flag EnableTagOverride */
    SELECTOR_TAGS,         /* A list of strings */
    SELECTOR_META,         /* A map from strings to strings */
    /* A map stored as JSON. Its values are strings, or objects if `members` is set. */
    SELECTOR_ADDRESSES,
    SELECTOR_CHECKS, /* A list of checks, whose fields are in `members` */
    SELECTOR_OBJECT, /* An object. Only its fields, in `members`, can be compared */
};

enum selector_item {
    SELECTOR_OF_NOTHING, /* A field of Consul that TierKV lacks: always empty, 0 or false */
    SELECTOR_OF_NODE,
    SELECTOR_OF_SERVICE,
    SELECTOR_OF_CHECK,
};

struct selector {
    const char *name; /* NULL ends a table */
    enum selector_kind kind;
    enum selector_item item;
    size_t offset; /* The value's offset in struct catalog_item */
    const struct selector *members;
};

/* A filter can loop over tags or metadata pairs with `any` or `all`. These two selectors read the
 * key and the value of the loop's current element. Selectors can only read a struct catalog_item, so
 * filter.c stores the element in a dummy item. */
extern const struct selector selector_key, selector_value;

/* Returns the top-level selectors for responses of this shape, or NULL if Consul does not filter
 * them. */
const struct selector *selectors_of(enum render_shape shape);

#endif
