/* Builds and searches the tree of a parsed document, and manages its memory as an arena. See
 * tree.h. */
#include "document/tree/tree.h"

#include "base/number.h"
#include "base/plain_text.h"
#include "document/flat/syntax.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The arena's blocks grow with the tree, because most trees hold the single value of a field. */
#define BLOCK_BYTES_MIN 256
#define BLOCK_BYTES_MAX 8000
#define INSERTION_MAX   48 /* Up to this many members, insertion sort is faster than qsort() */
/* A weight in bytes may be at most EXPANSION_BYTES plus EXPANSION_FACTOR times the text's size. */
#define EXPANSION_BYTES  (32 << 20)
#define EXPANSION_FACTOR 64

/* A block of the tree's arena. tree_take() allocates from the end of the block towards its start.
 */
struct tree_block {
    struct tree_block *older;
    char bytes[];
};

/* Frees the memory that was taken after `point`. */
static void memory_drop(struct tree *tree, const struct tree_point *point)
{
    while (tree->blocks != point->blocks) {
        struct tree_block *block = tree->blocks;
        tree->blocks = block->older;
        free(block);
    }
    tree->block_left = point->block_left;
}

void tree_free(struct tree *tree)
{
    memory_drop(tree, &(struct tree_point){0});
    free(tree->open);
}

void *tree_take(struct tree *tree, size_t bytes)
{
    bytes = (bytes | (sizeof(void *) - 1)) + 1;
    if (bytes > tree->block_left) {
        const size_t usual = number_min(BLOCK_BYTES_MIN + 4 * tree->blocks_bytes, BLOCK_BYTES_MAX);
        const size_t size = number_max(bytes, usual);
        /* The length of a text must fit into a node. */
        struct tree_block *block = size <= UINT32_MAX ? malloc(sizeof(*block) + size) : NULL;
        if (block == NULL) {
            tree_fail_memory(tree);
            return NULL;
        }
        block->older = tree->blocks;
        tree->blocks = block;
        tree->block_left = size;
        tree->blocks_bytes += size;
    }
    tree->block_left -= bytes;
    return tree->blocks->bytes + tree->block_left;
}

void *tree_copy(struct tree *tree, const void *bytes, size_t n)
{
    char *copy = tree_take(tree, n + 1);

    if (copy != NULL) {
        memcpy(copy, n > 0 ? bytes : "", n);
        copy[n] = '\0';
    }
    return copy;
}

bool tree_fail(struct tree *tree, size_t line, size_t column, const char *format, ...)
{
    struct document_fault fault = {.line = line, .column = column};
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(fault.message, sizeof(fault.message), format, arguments);
    va_end(arguments);
    if (tree->purpose != TREE_CHECK) {
        return tree->error != NULL && syntax_fail(tree->error, line, "%s", fault.message);
    }
    syntax_message_clean(fault.message);
    *tree->fault = fault;
    return false;
}

bool tree_fail_memory(struct tree *tree)
{
    tree->is_out_of_memory = true;
    return tree_fail(tree, 0, 0, "out of memory");
}

bool tree_fail_syntax(struct tree *tree, const struct settings_format_error *error, size_t column)
{
    if (tree->purpose != TREE_CHECK) {
        if (tree->error != NULL) {
            *tree->error = *error;
        }
        return false;
    }
    if (error->line == 0) {
        return tree_fail_memory(tree);
    }
    tree_fail(tree, error->line, error->column != 0 ? error->column : column, "%s", error->message);
    plain_text_character_hide(tree->fault->message);
    return false;
}

bool tree_limits_check(struct tree *tree, size_t line)
{
    if (tree->purpose != TREE_CHECK) {
        const uint64_t bytes_max = EXPANSION_BYTES + EXPANSION_FACTOR * (uint64_t)tree->text_bytes;
        return tree->weight <= bytes_max ||
               tree_fail(tree, line, 0,
                         "aliases or nested names expand beyond the limit of %zu MiB",
                         (size_t)(bytes_max >> 20));
    }
    if (time_limit_is_over()) {
        return tree_fail(tree, 0, 0, TREE_TOO_SLOW);
    }
    return tree->weight <= TREE_NODES_MAX ||
           tree_fail(tree, 0, 0, "the document has more than %d values", TREE_NODES_MAX);
}

bool tree_depth_check(struct tree *tree, size_t n_levels, const struct tree_node *place)
{
    const size_t n_max = tree->purpose == TREE_CHECK ? TREE_DEPTH_MAX : TREE_FILE_DEPTH_MAX;

    return n_levels <= n_max || tree_fail(tree, place->line, place->column,
                                          "the document has more than %zu levels", n_max);
}

bool tree_add_imported(struct tree *tree, const struct tree_node *parent,
                       const struct tree_node *member, const struct tree_point *before)
{
    /* Check the limit on names while parsing, so that the rest of an oversized file takes no memory.
     * A member of an object counts unless its own members have. An array is one value. */
    if (parent->kind != TREE_OBJECT) {
        tree->n_names = before->n_names;
    } else if (tree->n_names == before->n_names && ++tree->n_names > SETTINGS_NAMES_MAX) {
        return syntax_fail_names(tree->error, member->line, SETTINGS_NAMES_MAX);
    }
    if (tree->only_counts || parent->kind == TREE_PACKED) {
        memory_drop(tree, before);
        return true;
    }
    return tree_push(tree, member);
}

int tree_name_order(const struct tree_node *a, const struct tree_node *b)
{
    if (a->name_len != b->name_len) {
        return a->name_len < b->name_len ? -1 : 1;
    }
    return memcmp(a->name, b->name, a->name_len);
}

/* Orders members by name. Among equal names, the member that takes effect comes first: own members
 * before those inherited by a YAML merge key, and then earlier before later. */
static int by_name_and_rank(const void *left, const void *right)
{
    const struct tree_node *a = *(const struct tree_node *const *)left;
    const struct tree_node *b = *(const struct tree_node *const *)right;
    const int order = tree_name_order(a, b);

    if (order != 0) {
        return order;
    }
    return a->is_inherited != b->is_inherited ? a->is_inherited - b->is_inherited
                                              : (a > b) - (a < b);
}

static void members_sort(struct tree_node *members, size_t n, struct tree_node **sorted)
{
    for (size_t i = 0; i < n; i++) {
        struct tree_node *member = &members[i];
        size_t k = i;
        for (; n <= INSERTION_MAX && k > 0 && by_name_and_rank(&sorted[k - 1], &member) > 0; k--) {
            sorted[k] = sorted[k - 1];
        }
        sorted[k] = member;
    }
    if (n > INSERTION_MAX) {
        qsort(sorted, n, sizeof(*sorted), by_name_and_rank);
    }
}

static bool duplicate_fail(struct tree *tree, const struct tree_node *first,
                           const struct tree_node *again)
{
    if (tree->purpose == TREE_IMPORT) {
        return syntax_fail_duplicate(tree->error, again->name, first->line, again->line);
    }
    return tree_fail(tree, again->line, again->column,
                     "duplicate name: it is set before; remove one of the two");
}

/* Copies an object's members to `kept`, in the order that the tree's purpose demands, and updates *n.
 * Drops inherited members that are overridden. Fails on any other duplicate name. */
static bool members_keep(struct tree *tree, struct tree_node *members, size_t *n,
                         struct tree_node *kept)
{
    struct tree_node *few[INSERTION_MAX], **sorted = few;
    size_t n_kept = 0;

    if (*n > INSERTION_MAX) {
        sorted = tree_take(tree, *n * sizeof(*sorted));
        if (sorted == NULL) {
            return false;
        }
    }
    members_sort(members, *n, sorted);
    struct tree_node *winner = NULL;
    for (size_t i = 0; i < *n; i++) {
        struct tree_node *member = sorted[i];
        if (winner == NULL || tree_name_order(winner, member) != 0) {
            winner = member;
            kept[n_kept++] = *member;
        } else if (!member->is_inherited) {
            return duplicate_fail(tree, winner, member);
        } else if (member > winner) {
            member->name = NULL;
        } else { /* The winner moves to the position where the name first appeared */
            *member = *winner;
            winner->name = NULL;
            winner = member;
        }
    }
    for (size_t i = 0, k = 0; tree->purpose != TREE_CHECK && k < n_kept; i++) {
        if (members[i].name != NULL) {
            kept[k++] = members[i];
        }
    }
    *n = n_kept;
    return true;
}

bool tree_close(struct tree *tree, size_t first, struct tree_node *parent)
{
    assert(first <= tree->n_open && (parent->kind == TREE_ARRAY || parent->kind == TREE_OBJECT));
    size_t n = tree->n_open - first;
    struct tree_node *members = tree_take(tree, n * sizeof(*members));

    if (members == NULL) {
        return false;
    }
    if (n == 1 || (n > 1 && parent->kind == TREE_ARRAY)) {
        memcpy(members, tree->open + first, n * sizeof(*members));
    } else if (n > 1 && !members_keep(tree, tree->open + first, &n, members)) {
        return false;
    }
    tree->n_open = first;
    parent->members = members;
    parent->n = (uint32_t)n;
    parent->weight = tree_own_weight(tree, 0);
    parent->height = 1;
    for (const struct tree_node *member = members; member < members + n; member++) {
        parent->weight += member->weight;
        if (member->lacks_tag) {
            parent->lacks_tag = true;
        }
        if (member->height >= parent->height) {
            parent->height = (uint8_t)(member->height + 1);
        }
    }
    return true;
}

static int by_name(const void *left, const void *right)
{
    return tree_name_order(left, right);
}

const struct tree_node *tree_find(const struct tree_node *object, const char *name, size_t n)
{
    const struct tree_node wanted = {.name = name, .name_len = (uint32_t)n};

    return object->kind == TREE_OBJECT
               ? bsearch(&wanted, object->members, object->n, sizeof(wanted), by_name)
               : NULL;
}
