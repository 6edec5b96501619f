/* The formats of documents, and how a parser or a check reports what is wrong with a document. */
#ifndef TIERKV_DOCUMENT_TREE_FAULT_H
#define TIERKV_DOCUMENT_TREE_FAULT_H

#include <stddef.h>

/* The formats of documents. The numeric values are stored on disk, so they must not change. */
enum document_syntax {
    DOCUMENT_NONE,
    DOCUMENT_JSON,
    DOCUMENT_YAML,
    DOCUMENT_PROPERTIES,
    DOCUMENT_ENV
};

/* The location and message of an error or a warning. Both strings are UTF-8. */
struct document_fault {
    size_t line, column; /* Counted from 1; 0 if unknown */
    bool has_pointer;    /* `pointer` is valid. An empty pointer means the whole document */
    char pointer[256];   /* A JSON pointer to the error, or to an ancestor if that is too long */
    char message[256];   /* The description, which never quotes the checked value */
};

enum document_result { DOCUMENT_FITS, DOCUMENT_BROKEN, DOCUMENT_NO_MEMORY };

/* Receives a warning. */
typedef void document_tell(const struct document_fault *doubt);

#endif
