/* Chooses the format flags of the keys that are imported from a configuration file. These flags
 * record a key's type and quoting (its "shape"), and its position in the file (its "place"). Flags
 * that can hold both are called a "note".
 *
 * New flags have the wide layout. Stored flags may have any layout of base/syntax/format_flags.h.
 */
#include "client/cli/files/import_flags.h"

#include "client/cli/files/key_order.h"
#include "client/cli/formats/shape.h"

#include <stdlib.h>

struct notes {
    const struct input *input;
    size_t n_warnings;
};

static uint32_t stored_shape(const struct input *input, size_t i)
{
    return format_flags_of_key(input->origins[i].stored_flags, input->rows[i].key,
                               input->rows[i].key_len);
}

static void warn(struct notes *notes, size_t i, const char *loss)
{
    const struct input *input = notes->input;
    input_warn(input->path, input->origins[i].line, input->rows[i].key, loss, &notes->n_warnings);
}

/* Decides whether a $word in key number `i` of a .env file is a variable reference or plain text.
 * Warns about doubtful cases, and returns the shape to store.
 *
 * If the cluster already has the same value, the word keeps its stored meaning, whatever has
 * changed in other lines of the file. The meaning changes only if the value's own quotes have
 * changed. The stored flags reveal that: SETTING_LOOSE_WORDS without SETTING_REFERENCES means plain
 * text that had no protecting quotes in the file.
 */
static uint32_t classify_dollar_words(struct notes *notes, size_t i)
{
    const struct input *input = notes->input;
    const struct input_origin *origin = &input->origins[i];
    const uint32_t both = SETTING_REFERENCES | SETTING_LOOSE_WORDS, rest = origin->shape & ~both;
    const uint32_t words = origin->shape & both, stored = stored_shape(input, i) & both;
    const bool stays = origin->has_stored_value;

    if (!input->is_env || words == 0) {
        return origin->shape;
    }
    if (stays && words != SETTING_LOOSE_WORDS &&
        (stored == SETTING_LOOSE_WORDS || !format_flags_have_shape(origin->stored_flags))) {
        warn(notes, i,
             "is stored as text, and stays text. If that is right, use 'single quotes'. For a "
             "reference, change its value, or delete the key before the import");
        return rest | SETTING_LOOSE_WORDS;
    }
    if (origin->loss != NULL) {
        input_warn(input->path, origin->line, input->rows[i].key + input->prefix_len, origin->loss,
                   &notes->n_warnings);
    }
    if (words == SETTING_REFERENCES) {
        if (stays && stored == both) {
            warn(notes, i, "has a $word that becomes a reference, since the file now defines it");
        }
        return origin->shape;
    }
    if (stays && stored == SETTING_REFERENCES) {
        warn(notes, i,
             "has a $word that is noted as a reference, though the file does not define it. "
             "If it is text, use 'single quotes'");
        return rest | SETTING_REFERENCES;
    }
    warn(notes, i,
         "has a $word that the file does not define, so it stays text. Write ${word} for a "
         "reference, or use 'single quotes'");
    return origin->shape;
}

/* Gives row `i` its flags. Keeps the stored flags if they mean the same. */
static void set_flags(struct notes *notes, size_t i, uint32_t shape, uint32_t place)
{
    struct tierkv_row *row = &notes->input->rows[i];
    const uint64_t stored = notes->input->origins[i].stored_flags;

    row->flags = shape_to_flags(shape, place);
    if (format_flags_are_foreign(stored) && row->flags != 0) {
        warn(notes, i, "has the flags of an application, so it cannot keep its order and type");
    } else if (stored_shape(notes->input, i) == shape && format_flags_place(stored) == place) {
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
    struct notes notes = {.input = input};
    uint32_t *places = places_find(input, highest);

    if (places == NULL) {
        return cli_no_memory();
    }
    for (size_t i = 0; i < input->n; i++) {
        set_flags(&notes, i, classify_dollar_words(&notes, i), places[input->origins[i].position]);
    }
    free(places);
    return CLI_OK;
}

bool import_flags_lack_only_place(const struct input *input, const struct tierkv_row *own,
                                  const struct tierkv_row *stored)
{
    if (!row_equal(own, stored, false) || format_flags_have_shape(stored->flags)) {
        return false;
    }
    uint32_t shape = format_flags_of_key(own->flags, own->key, own->key_len);
    if (input->is_env && (shape & SETTING_REFERENCES) == 0) {
        /* In a value without references, a $word is text with or without this bit. */
        shape &= ~SETTING_LOOSE_WORDS;
    }
    return shape == format_flags_of_key(stored->flags, own->key, own->key_len);
}
