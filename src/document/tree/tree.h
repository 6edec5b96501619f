/* The parsed tree of a document, with limits on its depth and size. No I/O; any thread may call.
 *
 * A parser pushes each value onto a stack with tree_add(). At the end of an array or object,
 * tree_close() moves the members from the stack into their parent. A YAML alias shares the members
 * of its anchor, so aliases are never expanded in memory. The *weight* of a value measures its size
 * as if they were. So an oversized document is refused before anything is expanded.
 *
 * A tree is read for one of three purposes:
 *
 *                     TREE_CHECK               TREE_IMPORT            TREE_EXPORT
 *   the text is       a value or a schema      a file to split        the stored array of one key
 *   JSON              is strict                may have comments      may have comments and marks
 *   a YAML tag        may be any               must be standard       must be standard
 *   members are       sorted by name           in the text's order    in the text's order
 *   weight counts     values                   bytes                  bytes
 *   errors go to      `fault`                  `error`                nowhere
 *
 * A scalar is *bare* if it has no quotes in YAML. A key stores an array as JSON. A *mark* is a space
 * after a string in such an array. It records that the string was bare, and that quotes would change
 * its meaning, as for no, 0644 or ${PORT}. After a string with a placeholder, further spaces record
 * its enum quoting.
 */
#ifndef TIERKV_DOCUMENT_TREE_TREE_H
#define TIERKV_DOCUMENT_TREE_TREE_H

#include "base/array.h"
#include "document/tree/fault.h"
#include "document/tree/time_limit.h"

#include <stdint.h>

/* The limits of TREE_CHECK. */
#define TREE_DEPTH_MAX 64
#define TREE_NODES_MAX 100000
/* The limit of the other purposes, and what each value weighs there beside its text. */
#define TREE_FILE_DEPTH_MAX 128
#define TREE_NODE_BYTES     32

#define TREE_TOO_DEEP "the document has more than 64 levels"
#define TREE_TOO_SLOW "the check takes too much processor time"

enum tree_purpose { TREE_CHECK, TREE_IMPORT, TREE_EXPORT };

enum tree_kind {
    TREE_NULL,
    TREE_BOOLEAN,
    TREE_NUMBER,
    TREE_STRING,
    TREE_ARRAY,
    TREE_OBJECT,
    TREE_KINDS,
    TREE_PACKED /* An array of an imported JSON file. It has its compact text, and no members */
};

/* One value of a document. Names and texts are UTF-8, and may contain NULs. A NUL follows them,
 * except in TREE_CHECK. */
struct tree_node {
    const char *name; /* The member's name, if the parent is an object */
    union {
        /* The text of a scalar, as it is written. In TREE_CHECK, every number is decimal. */
        const char *text;
        struct tree_node *members; /* The members of an array or object */
    };
    uint64_t weight;
    uint32_t name_len;
    uint32_t n; /* The length of `text`, or the number of members */
    /* The position in the source: of the name if there is one, otherwise of the value. For JSON,
     * `column` is the byte offset, and `line` is not counted in TREE_CHECK. */
    uint32_t line, column;
    uint8_t kind, height;
    /* The second kind as which this string can be read: TREE_NUMBER or TREE_BOOLEAN, or 0 if there
     * is none. Only strings from an untyped format, such as .env, have a second kind. */
    uint8_t also;
    uint8_t quoting, name_quoting; /* An enum quoting. Counts only if the text has a placeholder */
    bool is_bare : 1, has_bare_name : 1; /* Known from parsing YAML, or from a mark */
    bool lacks_tag : 1; /* It is or contains an integer whose !!float tag is lost on import */
    bool is_text : 1;   /* A string of .env in which $ is literal, and not a variable reference */
    /* True if the object or array is incomplete: it was built as one level of a path such as
     * db/port, and its other members are unknown. */
    bool is_part : 1;
    /* The member comes from a YAML merge key (<<). The object's own members, and members merged
     * earlier, override it. */
    bool is_inherited : 1;
};

/* Initialize a tree to zeros, and set `purpose` and where its errors go. A function that fails
 * returns false or NULL, and describes the error there. */
struct tree {
    enum tree_purpose purpose;
    enum document_syntax syntax;
    struct document_fault *fault;
    struct settings_format_error *error;
    struct document_known *known; /* Violations of a schema that pass. May be NULL */
    document_tell *tell; /* Receives warnings about syntax that some parsers reject. May be NULL */
    bool is_out_of_memory;
    bool only_counts; /* TREE_IMPORT keeps no member, and only checks the number of names */
    /* The stack of values that have no parent yet. After parsing, it holds the root of each
     * document. */
    struct tree_node *open;
    size_t n_open, open_capacity;
    size_t text_bytes; /* The size of the text, on which the limit of a weight in bytes depends */
    uint64_t weight;
    size_t n_names; /* The settings that TREE_IMPORT has found so far, without those of aliases */
    struct tree_block *blocks;
    size_t block_left, blocks_bytes;
};

/* The state of a tree before a member was parsed. */
struct tree_point {
    const struct tree_block *blocks;
    size_t block_left, n_names;
};

/* Parses `bytes` into the tree. In TREE_CHECK, nodes may point into `bytes`, which must outlive the
 * tree. Otherwise the bytes must be a text as for struct syntax_cursor, and a JSON text without
 * content yields no root. The flat formats have only TREE_CHECK. */
typedef bool tree_reader(struct tree *tree, const char *bytes, size_t n);
tree_reader tree_read_json, tree_read_yaml, tree_read_properties, tree_read_env;

struct text;
/* Appends the node to `out` as compact JSON. If `marks` is set, each string that must keep its
 * quoting in YAML gets its mark. Not for TREE_CHECK. */
void tree_to_json(const struct tree_node *node, bool marks, struct text *out);
/* Whether the node is a bare string that must stay unquoted in YAML. */
bool tree_needs_mark(const struct tree_node *node);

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

static inline bool tree_is_true(const struct tree_node *boolean)
{
    return *boolean->text == 't' || *boolean->text == 'T';
}

/* Returns the number of members, which is 0 for a scalar. */
static inline size_t tree_n_members(const struct tree_node *node)
{
    return node->kind == TREE_ARRAY || node->kind == TREE_OBJECT ? node->n : 0;
}

/* Returns the name of an object's member as a string. */
static inline struct tree_node tree_name(const struct tree_node *member)
{
    return (struct tree_node){.kind = TREE_STRING,
                              .text = member->name,
                              .n = member->name_len,
                              .is_bare = member->has_bare_name,
                              .quoting = member->name_quoting};
}

void tree_free(struct tree *tree);
/* Allocates memory that tree_free() releases. */
void *tree_take(struct tree *tree, size_t bytes);
/* Like tree_take(), for a copy of the bytes with a NUL after them. */
void *tree_copy(struct tree *tree, const void *bytes, size_t n);

/* The tree_fail functions report an error, and always return false. Only `fault` gets `column`. */
bool tree_fail(struct tree *tree, size_t line, size_t column, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
bool tree_fail_memory(struct tree *tree);
/* Passes on the error of another parser, in which no line means out of memory. `column` is used if
 * the error has none. */
bool tree_fail_syntax(struct tree *tree, const struct settings_format_error *error, size_t column);

/* ---- For the parsers ---- */

/* Returns the weight of a value without its members, whose text has `n` bytes. */
static inline uint64_t tree_own_weight(const struct tree *tree, size_t n)
{
    return tree->purpose == TREE_CHECK ? 1 : TREE_NODE_BYTES + n;
}

static inline struct tree_point tree_point(const struct tree *tree)
{
    return (struct tree_point){tree->blocks, tree->block_left, tree->n_names};
}

/* Fails if the tree's weight is above its limit, or if the time limit of a check is over. */
bool tree_limits_check(struct tree *tree, size_t line);

/* Adds to the tree's weight, and fails like tree_limits_check(). No purpose has a lower limit than
 * TREE_NODES_MAX. */
static inline bool tree_count(struct tree *tree, uint64_t weight, size_t line)
{
    tree->weight += weight;
    return (tree->weight <= TREE_NODES_MAX && !time_limit_is_over()) ||
           tree_limits_check(tree, line);
}

/* Fails at `place` if so many nested arrays and objects are too many. */
bool tree_depth_check(struct tree *tree, size_t n_levels, const struct tree_node *place);

static inline bool tree_push(struct tree *tree, const struct tree_node *node)
{
    if (tree->n_open == tree->open_capacity &&
        !array_reserve(&tree->open, &tree->open_capacity, tree->n_open + 1)) {
        return tree_fail_memory(tree);
    }
    tree->open[tree->n_open++] = *node;
    return true;
}

/* Private to tree_add(). */
bool tree_add_imported(struct tree *tree, const struct tree_node *parent,
                       const struct tree_node *member, const struct tree_point *before);

/* Pushes a member of `parent` that was parsed since `before`. TREE_IMPORT also checks the limit on
 * names, and frees the member instead if the parent is packed, or if the tree only counts. */
static inline bool tree_add(struct tree *tree, const struct tree_node *parent,
                            const struct tree_node *member, const struct tree_point *before)
{
    if (tree->purpose == TREE_IMPORT) {
        return tree_add_imported(tree, parent, member, before);
    }
    return tree_push(tree, member);
}

/* Pops the values from index `first` on from the stack, and makes them the members of `parent`.
 * Fails on a duplicate name; the fault then has the line and column of the duplicate's node. */
bool tree_close(struct tree *tree, size_t first, struct tree_node *parent);

/* ---- For TREE_CHECK ---- */

/* The order of an object's members. */
int tree_name_order(const struct tree_node *a, const struct tree_node *b);
/* Returns the member with this name. Returns NULL if there is none, or if `object` is not an
 * object. */
const struct tree_node *tree_find(const struct tree_node *object, const char *name, size_t n);

#endif
