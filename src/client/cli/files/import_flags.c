/* Chooses the format flags of the keys that are imported from a configuration file. These flags
 * record a key's type and quoting (its "shape"), and its position in the file (its "place").
 *
 * New flags have the wide layout. Stored flags may have any layout of document/flat/format_flags.h.
 */
#include "client/cli/files/import_flags.h"

#include "client/cli/files/key_order.h"
#include "client/cli/overlays/shape.h"

#include <stdlib.h>

#define WARNINGS_MAX 10

/* Warns that row `i` gets no format flags. Prints only the first few such warnings. */
static void foreign_warn(const struct input *input, size_t i, size_t *n_warnings)
{
    if (++*n_warnings <= WARNINGS_MAX) {
        fprintf(stderr,
                "tierkv: warning: %s has the flags of an application, so it cannot keep its order "
                "and type\n",
                cli_line(input->rows[i].key, input->rows[i].key_len, 200).text);
    } else if (*n_warnings == WARNINGS_MAX + 1) {
        fputs("tierkv: further warnings are omitted\n", stderr);
    }
}

/* Gives row `i` its flags. Keeps the stored flags if they mean the same. */
static void set_flags(const struct input *input, size_t i, uint32_t place, size_t *n_warnings)
{
    struct tierkv_row *row = &input->rows[i];
    const uint32_t shape = input->origins[i].shape;
    const uint64_t stored = input->origins[i].stored_flags;

    row->flags = shape_to_flags(shape, place);
    if (format_flags_are_foreign(stored) && row->flags != 0) {
        foreign_warn(input, i, n_warnings);
    } else if (format_flags_of_key(stored, row->key, row->key_len) == shape &&
               format_flags_place(stored) == place) {
        row->flags = stored;
    }
}

/* Chooses a place for each row. Returns an array in the file's order, which the caller frees, or
 * NULL if out of memory. */
static uint32_t *places_find(const struct input *input, uint32_t highest)
{
    uint32_t *places = calloc(input->n + 1, sizeof(*places));
    bool is_new = true, is_sorted = true;

    for (size_t i = 0; places != NULL && i < input->n; i++) {
        const struct input_origin *origin = &input->origins[i];
        places[origin->position] = format_flags_place(origin->stored_flags);
        is_new = is_new && !origin->is_stored;
        is_sorted = is_sorted && origin->position == i;
    }
    /* Keys without places are rendered in sorted order. So if the file is sorted too, existing keys
     * need no places, and stay unchanged. */
    if (places != NULL && (is_new || highest != 0 || !is_sorted) &&
        !key_order_assign(places, input->n, input->prefix != NULL ? highest : 0)) {
        free(places);
        return NULL;
    }
    return places;
}

int import_flags_set(const struct input *input, uint32_t highest)
{
    size_t n_warnings = 0;
    uint32_t *places = places_find(input, highest);

    if (places == NULL) {
        return cli_no_memory();
    }
    for (size_t i = 0; i < input->n; i++) {
        set_flags(input, i, places[input->origins[i].position], &n_warnings);
    }
    free(places);
    return CLI_OK;
}

bool import_flags_lack_only_place(const struct tierkv_row *own, const struct tierkv_row *stored)
{
    return row_equal(own, stored, false) && !format_flags_have_shape(stored->flags) &&
           format_flags_of_key(own->flags, own->key, own->key_len) ==
               format_flags_of_key(stored->flags, own->key, own->key_len);
}
