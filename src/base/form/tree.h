/* The tree of a document or a schema, within the limits of form.h. A reader pushes each value, and closes an array or
 * object over its members. An alias shares the members of its anchor, so nothing expands. Private to this folder. */
#ifndef TIERKV_BASE_FORM_TREE_H
#define TIERKV_BASE_FORM_TREE_H

#include "base/form/form.h"

#include <stdint.h>

#define TREE_DEPTH_MAX 64
#define TREE_NODES_MAX 100000 /* With aliases expanded */

#define TREE_TOO_DEEP "the document has more than 64 levels"
#define TREE_NOT_UTF8 "this is not UTF-8; save the file with the encoding UTF-8"
#define TREE_WIDE     "the document is %s or binary; save it as UTF-8"

enum tree_kind {
    TREE_NULL,
    TREE_BOOLEAN,
    TREE_NUMBER,
    TREE_STRING,
    TREE_ARRAY,
    TREE_OBJECT,
    TREE_KINDS
};

/* Texts are UTF-8, may hold NULs, and do not end with one. */
struct tree_node {
    const char *name; /* In an object */
    union {
        const char *text;                /* A string, or a number as numeral.h reads it */
        const struct tree_node *members; /* Those of an object are sorted by tree_name_order() */
    };
    uint32_t name_len;
    uint32_t n;            /* Bytes or members; 1 for true */
    uint32_t line, column; /* Of its name, if it has one. For JSON: 0, and the offset */
    uint32_t n_nodes;      /* Itself and all below */
    uint8_t kind, height;
    uint8_t also; /* A string of a syntax without types may also be a number or a boolean; else 0 */
    bool is_text; /* A string of .env whose $ refers to nothing */
    bool
        is_part; /* An object or array that stands for one step of a path. Its other members are unknown */
    bool
        is_inherited; /* From a merge key: it yields to the object's own members, and to earlier ones */
};

/* Begins as zeros, with `fault`. Functions that return false or NULL have filled in the fault. */
struct tree {
    struct form_fault *fault;
    bool is_out_of_memory;
    enum form_syntax syntax;
    bool is_former;         /* As in struct form_rule */
    form_tell *tell;        /* Gets what some parsers cannot read. May be NULL */
    struct tree_node *open; /* Values without a parent so far. In the end: the documents */
    size_t n_open, open_capacity;
    size_t n_nodes;
    struct tree_block *blocks;
    size_t block_left;
};

/* The tree may point into `bytes`. */
typedef bool tree_reader(struct tree *tree, const char *bytes, size_t n);
tree_reader tree_read_json, tree_read_yaml, tree_read_properties, tree_read_env;

/* By the tree's syntax. */
tree_reader tree_read_text;
/* What else a text without a type can be read as: TREE_NUMBER, TREE_BOOLEAN or 0. */
uint8_t tree_other_kind(const char *text, size_t n);

static inline bool tree_is_flat(const struct tree *tree)
{
    return tree->syntax == FORM_PROPERTIES || tree->syntax == FORM_ENV;
}

static inline bool tree_may_be_of_spring(const struct tree *tree)
{
    return tree->syntax == FORM_YAML || tree->syntax == FORM_PROPERTIES;
}

static inline enum form_result tree_failure(const struct tree *tree)
{
    return tree->is_out_of_memory ? FORM_NO_MEMORY : FORM_BROKEN;
}

void tree_free(struct tree *tree);
/* Memory that lives as long as the tree. */
void *tree_take(struct tree *tree, size_t bytes);
const char *tree_copy(struct tree *tree, const char *bytes, size_t n);

/* These return false. */
bool tree_fail(struct tree *tree, size_t line, size_t column, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
bool tree_fail_memory(struct tree *tree);
struct format_error;
bool tree_fail_syntax(struct tree *tree, const struct format_error *error, size_t column);

/* Counts the nodes that a reader is about to add. */
bool tree_count(struct tree *tree, size_t n_nodes);
bool tree_push(struct tree *tree, const struct tree_node *node);
/* Moves the open values from `first` on into `parent`. A duplicate name's fault has the place of its node. */
bool tree_close(struct tree *tree, size_t first, struct tree_node *parent);

int tree_name_order(const struct tree_node *a, const struct tree_node *b);
/* NULL: there is none, or it is no object. */
const struct tree_node *tree_find(const struct tree_node *object, const char *name, size_t n);

#endif
