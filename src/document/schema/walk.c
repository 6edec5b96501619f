/* Helpers for validation against a JSON Schema: reports errors with their JSON pointer, and
 * compares and sorts values. A "walk" is one validation, which stops when its work exceeds a limit.
 * A "spot" is a node together with its ancestors. See walk.h. */
#include "document/schema/walk.h"

#include "base/key.h"
#include "base/number.h"
#include "base/utf8.h"
#include "document/schema/numeral.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Appends the JSON pointer of `spot` to `out`. Returns false if the pointer ends at an ancestor
 * instead, because a name is too long or not printable. */
static bool pointer_write(const struct walk_spot *spot, char *out, size_t size)
{
    if (spot->parent == NULL) {
        return true;
    }
    if (!pointer_write(spot->parent, out, size)) {
        return false;
    }
    const struct tree_node *node = spot->node, *parent = spot->parent->node;
    const size_t begin = strlen(out);
    size_t n = begin + 1;

    out[begin] = '/';
    if (parent->kind == TREE_ARRAY) {
        /* Derive the index from the node's address. A temporary copy of an element lies outside the
         * array and has no index, so its JSON pointer names only the array. */
        const size_t i = ((uintptr_t)node - (uintptr_t)parent->members) / sizeof(*node);
        if (i < parent->n) {
            n += (size_t)snprintf(out + n, size - n, "%zu", i);
        } else {
            n = size;
        }
    }
    for (size_t i = 0; parent->kind == TREE_OBJECT && i < node->name_len && n < size; i++) {
        const char c = node->name[i];
        if (utf8_is_control((const unsigned char *)node->name + i)) {
            n = size;
        } else if (c == '~' || c == '/') {
            n += (size_t)snprintf(out + n, size - n, "~%d", c == '/');
        } else {
            out[n++] = c;
        }
    }
    out[n < size ? n : begin] = '\0';
    return n < size;
}

bool walk_fail(struct walk *walk, const struct walk_spot *spot, const char *format, ...)
{
    struct document_fault *fault = walk->tree->fault;
    char message[sizeof(fault->message)];
    va_list arguments;

    walk->miss = (struct walk_miss){.depth = walk_spot_depth(spot)};
    if (walk->n_trials > 0 || walk->is_stopped) {
        return false;
    }
    va_start(arguments, format);
    vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    tree_fail(walk->tree, 0, 0, "%s", message);
    if (spot != NULL) {
        fault->has_pointer = true;
        pointer_write(spot, fault->pointer, sizeof(fault->pointer));
    }
    return false;
}

bool walk_stop(struct walk *walk, const char *message)
{
    if (!walk->is_stopped) {
        walk->is_stopped = true;
        tree_fail(walk->tree, 0, 0, "%s", message);
    }
    return false;
}

bool walk_stop_memory(struct walk *walk)
{
    walk->is_stopped = true;
    return tree_fail_memory(walk->tree);
}

static int members_order(struct walk *walk, const struct tree_node *a, const struct tree_node *b)
{
    int order = (a->n > b->n) - (a->n < b->n);

    for (size_t i = 0; order == 0 && i < a->n && !walk->is_stopped; i++) {
        const struct tree_node *left = &a->members[i], *right = &b->members[i];
        if (a->kind == TREE_OBJECT && walk_spend(walk, left->name_len / WALK_STEP_BYTES)) {
            order = tree_name_order(left, right);
        }
        if (order != 0) {
            return order;
        }
        order = walk_order(walk, left, right);
    }
    return order;
}

int walk_order(struct walk *walk, const struct tree_node *a, const struct tree_node *b)
{
    if (!walk_spend(walk, 1)) {
        return 0;
    }
    if (a->kind != b->kind) {
        return a->kind - b->kind;
    }
    switch (a->kind) {
    case TREE_NUMBER: {
        const struct numeral left = numeral_of(a), right = numeral_of(b);
        return walk_spend(walk, ((size_t)a->n + b->n) / WALK_STEP_BYTES)
                   ? numeral_order(&left, &right)
                   : 0;
    }
    case TREE_STRING:
        return walk_spend(walk, number_min(a->n, b->n) / WALK_STEP_BYTES)
                   ? key_compare(a->text, a->n, b->text, b->n)
                   : 0;
    case TREE_ARRAY:
    case TREE_OBJECT:
        return members_order(walk, a, b);
    case TREE_BOOLEAN:
        return tree_is_true(a) - tree_is_true(b);
    default:
        return 0;
    }
}

static int by_value_and_place(const void *left, const void *right, void *context)
{
    const struct tree_node *a = *(const struct tree_node *const *)left;
    const struct tree_node *b = *(const struct tree_node *const *)right;
    struct walk *walk = context;
    const int order = walk_order(walk, a, b);

    return order != 0 || walk->is_stopped ? order : (a > b) - (a < b);
}

const struct tree_node **walk_sort(struct walk *walk, const struct tree_node *array)
{
    const struct tree_node **sorted = malloc(((size_t)array->n + 1) * sizeof(*sorted));

    if (sorted == NULL) {
        walk_stop_memory(walk);
        return NULL;
    }
    for (size_t i = 0; i < array->n; i++) {
        sorted[i] = &array->members[i];
    }
    qsort_r(sorted, array->n, sizeof(*sorted), by_value_and_place, walk);
    if (walk->is_stopped) {
        free(sorted);
        return NULL;
    }
    return sorted;
}

bool walk_check_unique(struct walk *walk, const struct walk_spot *array)
{
    const struct tree_node **sorted = walk_sort(walk, array->node);
    bool fits = sorted != NULL;

    for (size_t i = 1; fits && i < array->node->n; i++) {
        fits = walk_order(walk, sorted[i - 1], sorted[i]) != 0 ||
               walk_fail(walk, &(struct walk_spot){sorted[i], array},
                         "repeats element %td, but the elements must be unique",
                         sorted[i - 1] - array->node->members);
    }
    free(sorted);
    return fits;
}
