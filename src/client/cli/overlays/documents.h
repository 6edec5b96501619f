/* The documents of a YAML or .properties file. The keys of the second document are in the folder
 * ---2/, and so on. No I/O. */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_DOCUMENTS_H
#define TIERKV_CLIENT_CLI_OVERLAYS_DOCUMENTS_H

#include "client/cli/overlays/document_index.h"
#include "document/flat/settings.h"

struct document {
    /* Sorted by name; the names lack the document's folder, such as ---2/. */
    struct settings settings;
    size_t number; /* The document's position in the file, from 1 */
    /* The document was imported from a file: at least one setting records its position in that
     * file. */
    bool is_imported;
    bool is_taken; /* The current layer has added or changed this object */
    /* Private to document_part.c. */
    struct document_index slots;
    uint32_t last_place;
};

struct documents {
    struct document *list; /* Sorted by document number */
    size_t n, capacity;
};

void documents_free(struct documents *documents);
struct document *document_numbered(const struct documents *documents, size_t number);
/* Appends an empty document, and returns it. Returns NULL if out of memory. */
struct document *document_append(struct documents *documents, size_t number);
/* Splits a layer's settings into documents. Returns false if out of memory. */
bool documents_split(const struct settings *layer, struct documents *documents);
/* Copies the document's settings to `joined`, with the document's folder before each name. Returns
 * false if out of memory. */
bool document_store(const struct document *document, struct settings *joined);

#endif
