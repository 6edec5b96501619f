/* The parsed tree of a document or a schema, with limits on its depth and size. Private to this
 * folder.
 *
 * A parser pushes each value onto a stack with tree_push(). At the end of an array or object,
 * tree_close() moves the members from the stack into their parent. A YAML alias shares the members
 * of its anchor, so aliases are never expanded in memory.
 */
#ifndef TIERKV_DOCUMENT_TREE_TREE_H
#define TIERKV_DOCUMENT_TREE_TREE_H

#include "document/tree/fault.h"

#include <stdint.h>

#define TREE_DEPTH_MAX 64
#define TREE_NODES_MAX 100000 /* The limit of nodes, counted as if YAML aliases were expanded */

#define TREE_TOO_DEEP "the document has more than 64 levels"
#define TREE_TOO_SLOW "the check takes too much processor time"

enum tree_kind {
    TREE_NULL,
    TREE_BOOLEAN,
    TREE_NUMBER,
    TREE_STRING,
    TREE_ARRAY,
    TREE_OBJECT,
    TREE_KINDS
};

/* One value of a document. Names and texts are UTF-8, may contain NULs, and are not NUL-terminated.
 */
struct tree_node {
    const char *name; /* The member's name, if the parent is an object */
    union {
        const char *text; /* The bytes of a string, or the decimal text of a number */
        /* The members of an array or object. An object's members are sorted by tree_name_order().
         */
        const struct tree_node *members;
    };
    uint32_t name_len;
    uint32_t n; /* The length of `text`, or the number of members. For a boolean, 1 or 0 */
    /* The position in the source: of the name if there is one, otherwise of the value. For JSON,
     * `line` is 0 and `column` is the byte offset. */
    uint32_t line, column;
    uint32_t n_nodes; /* The size of the subtree, including this node */
    uint8_t kind, height;
    /* The second kind as which this string can be read: TREE_NUMBER or TREE_BOOLEAN, or 0 if there
     * is none. Only strings from an untyped format, such as .env, have a second kind. */
    uint8_t also;
    bool is_text; /* A string of .env in which $ is literal, and not a variable reference */
    /* True if the object or array is incomplete: it was built as one level of a path such as
     * db/port, and its other members are unknown. */
    bool is_part;
    /* The member comes from a YAML merge key (<<). The object's own members, and members merged
     * earlier, override it. */
    bool is_inherited;
};

/* Initialize a tree to zeros, and set `fault`. A function that fails returns false or NULL, and
 * describes the error in *fault. */
struct tree {
    struct document_fault *fault;
    struct document_known
        *known; /* Violations of a schema that do not fail the tree. May be NULL */
    bool is_out_of_memory;
    enum document_syntax syntax;
    document_tell *tell; /* Receives warnings about syntax that some parsers reject. May be NULL */
    /* The stack of values that have no parent yet. After parsing, it holds the root of each
     * document. */
    struct tree_node *open;
    size_t n_open, open_capacity;
    size_t n_nodes;
    struct tree_block *blocks;
    size_t block_left, blocks_bytes;
};

/* Parses `bytes` into the tree. Nodes may point into `bytes`, which must outlive the tree. */
typedef bool tree_reader(struct tree *tree, const char *bytes, size_t n);
tree_reader tree_read_json, tree_read_yaml, tree_read_properties, tree_read_env;

/* Parses with the parser for tree->syntax. */
tree_reader tree_read_text;
/* Returns TREE_NUMBER or TREE_BOOLEAN if the string can also be read as that kind, and otherwise 0.
 */
uint8_t tree_other_kind(const char *text, size_t n);

static inline bool tree_is_flat(const struct tree *tree)
{
    return tree->syntax == DOCUMENT_PROPERTIES || tree->syntax == DOCUMENT_ENV;
}

static inline bool tree_may_be_of_spring(const struct tree *tree)
{
    return tree->syntax == DOCUMENT_YAML || tree->syntax == DOCUMENT_PROPERTIES;
}

static inline enum document_result tree_failure(const struct tree *tree)
{
    return tree->is_out_of_memory ? DOCUMENT_NO_MEMORY : DOCUMENT_BROKEN;
}

void tree_free(struct tree *tree);
/* Allocates memory that tree_free() releases. */
void *tree_take(struct tree *tree, size_t bytes);
const char *tree_copy(struct tree *tree, const char *bytes, size_t n);

/* The tree_fail functions store an error in tree->fault, and always return false. */
bool tree_fail(struct tree *tree, size_t line, size_t column, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
bool tree_fail_memory(struct tree *tree);
struct settings_format_error;
bool tree_fail_syntax(struct tree *tree, const struct settings_format_error *error, size_t column);

/* Counts the nodes that a parser is about to add. Fails if the total exceeds TREE_NODES_MAX, or if
 * the thread's time limit is over. */
bool tree_count(struct tree *tree, size_t n_nodes);
bool tree_push(struct tree *tree, const struct tree_node *node);
/* Pops the values from index `first` on from the stack, and makes them the members of `parent`.
 * Fails on a duplicate name; the fault then has the line and column of the duplicate's node. */
bool tree_close(struct tree *tree, size_t first, struct tree_node *parent);

int tree_name_order(const struct tree_node *a, const struct tree_node *b);
/* Returns the member with this name. Returns NULL if there is none, or if `object` is not an
 * object. */
const struct tree_node *tree_find(const struct tree_node *object, const char *name, size_t n);

#endif
