/* Tells which documents of a file have a *term*, so that a search need not read the others. A term
 * is any string of bytes, and a document is its position in a list. No I/O. */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_DOCUMENT_INDEX_H
#define TIERKV_CLIENT_CLI_OVERLAYS_DOCUMENT_INDEX_H

#include <stddef.h>

/* Initialize it to zeros. */
struct document_index {
    void *terms; /* The root of a tsearch() tree */
};

/* The documents that have a term, in ascending order. Valid until the index changes. */
struct document_index_hits {
    const size_t *positions;
    size_t n;
};

/* Notes whether a document has the term, which is copied. Returns false if out of memory. */
bool document_index_set(struct document_index *index, const char *term, size_t term_len,
                        size_t position, bool has_term);
struct document_index_hits document_index_find(const struct document_index *index, const char *term,
                                               size_t term_len);
/* Returns the position of the last document with the term, or 0 if there is none. */
size_t document_index_last(const struct document_index *index, const char *term, size_t term_len);
/* Frees all terms, and leaves the index empty. */
void document_index_free(struct document_index *index);

#endif
