/* Keeps a sorted array of documents for each term. See document_index.h. */
#include "client/cli/overlays/document_index.h"

#include "base/array.h"
#include "base/key.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

struct term {
    const char *bytes; /* They follow the struct */
    size_t length;
    size_t *positions;
    size_t n, capacity;
};

static int by_bytes(const void *left, const void *right)
{
    const struct term *a = left, *b = right;
    return key_compare(a->bytes, a->length, b->bytes, b->length);
}

static struct term *term_find(const struct document_index *index, const char *bytes, size_t length)
{
    const struct term wanted = {.bytes = bytes, .length = length};
    struct term *const *found = tfind(&wanted, &index->terms, by_bytes);
    return found != NULL ? *found : NULL;
}

/* Returns NULL if out of memory. */
static struct term *term_add(struct document_index *index, const char *bytes, size_t length)
{
    struct term *term = malloc(sizeof(*term) + length);
    if (term == NULL) {
        return NULL;
    }
    *term = (struct term){.bytes = memcpy(term + 1, bytes, length), .length = length};
    if (tsearch(term, &index->terms, by_bytes) == NULL) {
        free(term);
        return NULL;
    }
    return term;
}

/* Returns how many of the term's documents come before `position`. */
static size_t count_before(const struct term *term, size_t position)
{
    size_t low = 0;
    for (size_t high = term->n; low < high;) {
        const size_t middle = (low + high) / 2;
        if (term->positions[middle] < position) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool document_index_set(struct document_index *index, const char *term, size_t term_len,
                        size_t position, bool has_term)
{
    struct term *entry = term_find(index, term, term_len);
    if (entry == NULL) {
        entry = term_add(index, term, term_len);
    }
    if (entry == NULL || !array_reserve(&entry->positions, &entry->capacity, entry->n + 1)) {
        return false;
    }
    const size_t i = count_before(entry, position);
    size_t *at = &entry->positions[i];
    const bool is_listed = i < entry->n && *at == position;
    if (has_term && !is_listed) {
        memmove(at + 1, at, (entry->n - i) * sizeof(*at));
        *at = position;
        entry->n++;
    } else if (!has_term && is_listed) {
        entry->n--;
        memmove(at, at + 1, (entry->n - i) * sizeof(*at));
    }
    return true;
}

struct document_index_hits document_index_find(const struct document_index *index, const char *term,
                                               size_t term_len)
{
    const struct term *entry = term_find(index, term, term_len);
    if (entry == NULL) {
        return (struct document_index_hits){0};
    }
    return (struct document_index_hits){entry->positions, entry->n};
}

size_t document_index_last(const struct document_index *index, const char *term, size_t term_len)
{
    const struct document_index_hits hits = document_index_find(index, term, term_len);
    return hits.n > 0 ? hits.positions[hits.n - 1] : 0;
}

static void term_free(void *term)
{
    free(((struct term *)term)->positions);
    free(term);
}

void document_index_free(struct document_index *index)
{
    tdestroy(index->terms, term_free);
    index->terms = NULL;
}
