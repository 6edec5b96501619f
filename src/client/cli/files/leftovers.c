/* See leftovers.h. A document is identified by Spring's conditions, or by the kind, name and
 * namespace of a Kubernetes object. It becomes another one if the import changes any of these. */
#include "client/cli/files/leftovers.h"

#include "base/number.h"
#include "document/flat/syntax.h"

#include <string.h>

/* What a key is to the document that has it. */
struct field {
    size_t document;
    bool is_condition, names_object;
};

static struct field field_of(const struct input *input, const struct tierkv_row *row)
{
    const struct setting setting = {.name = row->key + input->prefix_len,
                                    .name_len = row->key_len - input->prefix_len};
    const size_t skip = syntax_document_folder_len(&setting);
    const char *name = setting.name + skip;
    return (struct field){.document = number_max(1, syntax_document_of(&setting)),
                          .is_condition = syntax_is_condition(name, setting.name_len - skip, true),
                          .names_object = strcmp(name, "kind") == 0 ||
                                          strcmp(name, "metadata/name") == 0 ||
                                          strcmp(name, "metadata/namespace") == 0};
}

void leftovers_begin(struct leftovers *leftovers, const struct input *input)
{
    *leftovers = (struct leftovers){.input = input, .first_replaced = SIZE_MAX};
    for (size_t i = 0; input->has_shapes && i < input->n; i++) {
        const struct field field = field_of(input, &input->rows[i]);
        leftovers->n_documents = number_max(leftovers->n_documents, field.document);
        leftovers->has_identities |= field.is_condition || field.names_object;
    }
}

void leftovers_note(struct leftovers *leftovers, const struct tierkv_row *own,
                    const struct tierkv_row *stored)
{
    const bool is_in_both = own != NULL && stored != NULL;
    if (!leftovers->input->has_shapes || (is_in_both && row_equal(own, stored, false))) {
        return;
    }
    const struct field field = field_of(leftovers->input, own != NULL ? own : stored);
    if (own == NULL) {
        leftovers->last_left = number_max(leftovers->last_left, field.document);
    }
    /* A file may update a part of an object without naming it. But a missing condition means that
     * the document has none. */
    if (field.document <= leftovers->n_documents &&
        (field.is_condition || (field.names_object && is_in_both))) {
        leftovers->first_replaced = number_min(leftovers->first_replaced, field.document);
    }
}

int leftovers_check(const struct leftovers *leftovers)
{
    const size_t n = leftovers->n_documents, last_left = leftovers->last_left;
    if (n <= 1 && last_left <= 1) {
        return CLI_OK;
    }
    if (leftovers->first_replaced <= last_left) {
        (void)cli_file_fail(leftovers->input->path,
                            "nothing was written: document %zu is another profile or object than "
                            "the stored one. Stored keys that the file lacks would end up in the "
                            "wrong document. Add --delete to remove them; --dry-run shows which",
                            leftovers->first_replaced);
        return CLI_REFUSED;
    }
    if (!leftovers->has_identities && n > 1 && last_left > n) {
        (void)cli_file_fail(
            leftovers->input->path,
            "nothing was written: it has %zu documents, and %zu are stored. Nothing "
            "tells which are gone, so their keys could end up in the wrong "
            "document. Add --delete to remove them; --dry-run shows which",
            n, last_left);
        return CLI_REFUSED;
    }
    return CLI_OK;
}
