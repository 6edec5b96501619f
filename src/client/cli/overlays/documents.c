/* Splits settings into documents, and joins them again. See documents.h. */
#include "client/cli/overlays/documents.h"

#include "base/array.h"
#include "document/flat/syntax.h"

#include <stdlib.h>

void documents_free(struct documents *documents)
{
    for (size_t i = 0; i < documents->n; i++) {
        settings_free(&documents->list[i].settings);
        document_index_free(&documents->list[i].slots);
    }
    free(documents->list);
}

static int by_number(const void *left, const void *right)
{
    const struct document *a = left, *b = right;
    return (a->number > b->number) - (a->number < b->number);
}

struct document *document_numbered(const struct documents *documents, size_t number)
{
    const struct document wanted = {.number = number};
    if (documents->n == 0) {
        return NULL;
    }
    return bsearch(&wanted, documents->list, documents->n, sizeof(wanted), by_number);
}

struct document *document_append(struct documents *documents, size_t number)
{
    if (!array_reserve(&documents->list, &documents->capacity, documents->n + 1)) {
        return NULL;
    }
    documents->list[documents->n] = (struct document){.number = number};
    return &documents->list[documents->n++];
}

static size_t number_of(const struct setting *setting)
{
    return syntax_document_folder_len(setting) > 0 ? syntax_document_of(setting) : 1;
}

/* Fills the empty list with an empty document for each number in the layer. Returns false if out of
 * memory. */
static bool documents_prepare(const struct settings *layer, struct documents *documents)
{
    for (size_t i = 0; i < layer->n; i++) {
        const size_t number = number_of(&layer->list[i]);
        const bool is_new = documents->n == 0 || documents->list[documents->n - 1].number != number;
        if (is_new && document_append(documents, number) == NULL) {
            return false;
        }
    }
    if (documents->n < 2) {
        return true;
    }
    qsort(documents->list, documents->n, sizeof(*documents->list), by_number);
    size_t n_distinct = 1;
    for (size_t i = 1; i < documents->n; i++) {
        if (documents->list[i].number != documents->list[n_distinct - 1].number) {
            documents->list[n_distinct++] = documents->list[i];
        }
    }
    documents->n = n_distinct;
    return true;
}

bool documents_split(const struct settings *layer, struct documents *documents)
{
    if (!documents_prepare(layer, documents)) {
        return false;
    }
    for (size_t i = 0; i < layer->n; i++) {
        struct setting inner = layer->list[i];
        const size_t folder_len = syntax_document_folder_len(&inner);
        struct document *document = document_numbered(documents, number_of(&inner));
        inner.name += folder_len;
        inner.name_len -= folder_len;
        if (document == NULL || settings_copy(&document->settings, &inner) == NULL) {
            return false;
        }
        document->is_imported |= inner.place != 0;
    }
    return true;
}

bool document_store(const struct document *document, struct settings *joined)
{
    struct text name = {0};
    bool ok = true;

    for (size_t i = 0; ok && i < document->settings.n; i++) {
        struct setting outer = document->settings.list[i];
        name.n = 0;
        syntax_document_folder_add(&name, document->number);
        text_add(&name, outer.name, outer.name_len);
        outer.name = name.bytes;
        outer.name_len = name.n;
        ok = !name.failed && settings_copy(joined, &outer) != NULL;
    }
    free(name.bytes);
    return ok;
}
