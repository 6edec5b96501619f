/* Builds and searches the tree of a parsed document, and manages its memory as an arena. See
 * tree.h. */
#include "document/tree/tree.h"

#include "base/array.h"
#include "base/number.h"
#include "base/plain_text.h"
#include "base/utf8.h"
#include "document/flat/settings.h"
#include "document/tree/time_limit.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The arena's blocks grow with the tree, because most trees hold the single value of a field. */
#define BLOCK_BYTES_MIN 256
#define BLOCK_BYTES_MAX 8000
#define INSERTION_MAX   48 /* Up to this many members, insertion sort is faster than qsort() */

/* A block of the tree's arena. tree_take() allocates from the end of the block towards its start.
 */
struct tree_block {
    struct tree_block *older;
    char bytes[];
};

void tree_free(struct tree *tree)
{
    while (tree->blocks != NULL) {
        struct tree_block *block = tree->blocks;
        tree->blocks = block->older;
        free(block);
    }
    free(tree->open);
}

void *tree_take(struct tree *tree, size_t bytes)
{
    bytes = (bytes | (sizeof(void *) - 1)) + 1;
    if (bytes > tree->block_left) {
        const size_t usual = number_min(BLOCK_BYTES_MIN + 4 * tree->blocks_bytes, BLOCK_BYTES_MAX);
        const size_t size = number_max(bytes, usual);
        struct tree_block *block = malloc(sizeof(*block) + size);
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

const char *tree_copy(struct tree *tree, const char *bytes, size_t n)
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
    struct document_fault *fault = tree->fault;
    va_list arguments;

    *fault = (struct document_fault){.line = line, .column = column};
    va_start(arguments, format);
    vsnprintf(fault->message, sizeof(fault->message), format, arguments);
    va_end(arguments);
    /* Sanitize the message. A name from a schema may contain control characters, which could move a
     * terminal's cursor, or may be cut off within a UTF-8 character. */
    for (char *c = fault->message; *c != '\0'; c++) {
        if (utf8_is_control((const unsigned char *)c)) {
            *c = '?';
        }
    }
    utf8_repair(fault->message, strlen(fault->message));
    return false;
}

bool tree_fail_memory(struct tree *tree)
{
    tree->is_out_of_memory = true;
    return tree_fail(tree, 0, 0, "out of memory");
}

/* Copies a parser's error into the tree's fault. An error without a line number means out of
 * memory. `column` is used if the error has none. */
bool tree_fail_syntax(struct tree *tree, const struct settings_format_error *error, size_t column)
{
    if (error->line == 0) {
        return tree_fail_memory(tree);
    }
    tree_fail(tree, error->line, error->column != 0 ? error->column : column, "%s", error->message);
    plain_text_character_hide(tree->fault->message);
    return false;
}

bool tree_count(struct tree *tree, size_t n_nodes)
{
    if (time_limit_is_over()) {
        return tree_fail(tree, 0, 0, TREE_TOO_SLOW);
    }
    tree->n_nodes += n_nodes;
    return tree->n_nodes <= TREE_NODES_MAX ||
           tree_fail(tree, 0, 0, "the document has more than %d values", TREE_NODES_MAX);
}

bool tree_push(struct tree *tree, const struct tree_node *node)
{
    if (tree->n_open == tree->open_capacity &&
        !array_reserve(&tree->open, &tree->open_capacity, tree->n_open + 1)) {
        return tree_fail_memory(tree);
    }
    tree->open[tree->n_open++] = *node;
    return true;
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

static void members_sort(const struct tree_node *members, size_t n, const struct tree_node **sorted)
{
    for (size_t i = 0; i < n; i++) {
        const struct tree_node *member = &members[i];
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

/* Copies the members to `kept`, sorted by name, and updates *n. Drops inherited members that are
 * overridden. Fails on any other duplicate name. */
static bool members_keep(struct tree *tree, const struct tree_node *members, size_t *n,
                         struct tree_node *kept)
{
    const struct tree_node *few[INSERTION_MAX];
    const struct tree_node **sorted = few;
    size_t n_kept = 0;

    if (*n > INSERTION_MAX) {
        sorted = tree_take(tree, *n * sizeof(*sorted));
        if (sorted == NULL) {
            return false;
        }
    }
    members_sort(members, *n, sorted);
    for (size_t i = 0; i < *n; i++) {
        if (i == 0 || tree_name_order(sorted[i - 1], sorted[i]) != 0) {
            kept[n_kept++] = *sorted[i];
        } else if (!sorted[i]->is_inherited) {
            return tree_fail(tree, sorted[i]->line, sorted[i]->column,
                             "duplicate name: it is set before; remove one of the two");
        }
    }
    *n = n_kept;
    return true;
}

bool tree_close(struct tree *tree, size_t first, struct tree_node *parent)
{
    size_t n = tree->n_open - first;
    struct tree_node *members = tree_take(tree, n * sizeof(*members));

    if (members == NULL) {
        return false;
    }
    if (n > 0 && parent->kind == TREE_ARRAY) {
        memcpy(members, tree->open + first, n * sizeof(*members));
    } else if (n > 0 && !members_keep(tree, tree->open + first, &n, members)) {
        return false;
    }
    tree->n_open = first;
    parent->members = members;
    parent->n = (uint32_t)n;
    parent->n_nodes = 1;
    parent->height = 1;
    for (size_t i = 0; i < n; i++) {
        parent->n_nodes += members[i].n_nodes;
        if (members[i].height >= parent->height) {
            parent->height = (uint8_t)(members[i].height + 1);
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
