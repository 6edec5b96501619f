/* Prepares log entries with packed puts or a dictionary for the journal: see the header. */
#include "history/journal/journal_dictionaries.h"

#include "state/command/packed_put.h"

#include <stdlib.h>
#include <string.h>

void journal_dictionaries_open(struct journal_dictionaries *dictionaries)
{
    pthread_mutex_init(&dictionaries->mutex, NULL);
}

void journal_dictionaries_close(struct journal_dictionaries *dictionaries)
{
    for (size_t i = 0; i < JOURNAL_DICTIONARIES_MAX; i++) {
        tiers_dictionary_release(dictionaries->known[i]);
    }
    pthread_mutex_destroy(&dictionaries->mutex);
}

void journal_dictionaries_set(struct journal_dictionaries *dictionaries,
                              const struct tiers_dictionary *dictionary)
{
    const struct tiers_dictionary **known = dictionaries->known;
    if (dictionary != NULL) {
        tiers_dictionary_retain(dictionary);
    }
    pthread_mutex_lock(&dictionaries->mutex);
    if (known[0] != NULL) {
        tiers_dictionary_release(known[JOURNAL_DICTIONARIES_MAX - 1]);
        memmove(known + 1, known,
                (JOURNAL_DICTIONARIES_MAX - 1) * sizeof(struct tiers_dictionary *));
    }
    known[0] = dictionary;
    pthread_mutex_unlock(&dictionaries->mutex);
}

/* Returns a new reference to the dictionary that packed puts name by `number`, or NULL. */
static const struct tiers_dictionary *dictionary_find(struct journal_dictionaries *dictionaries,
                                                      uint32_t number, bool *ret_is_present)
{
    const struct tiers_dictionary *found = NULL;
    pthread_mutex_lock(&dictionaries->mutex);
    for (size_t i = 0; i < JOURNAL_DICTIONARIES_MAX && found == NULL; i++) {
        const struct tiers_dictionary *known = dictionaries->known[i];
        if (known != NULL && command_dictionary_number(known) == number) {
            tiers_dictionary_retain(known);
            found = known;
            *ret_is_present = i == 0;
        }
    }
    pthread_mutex_unlock(&dictionaries->mutex);
    return found;
}

/* Replaces the entry of a COMMAND_DICTIONARY by one without the value. */
static int value_drop(struct command_entry_view view, struct log_entry *entry, void **ret_copy)
{
    struct command_view command;
    struct command_op op;
    command_entry_view_next(&view, &command);
    command_view_next(&command, &op);
    op.value_len = 0;
    const size_t bytes = command_size(COMMAND_DICTIONARY, &op, 1);
    entry->bytes = command_entry_begin_size() + command_entry_item_size(bytes);
    if ((entry->payload = *ret_copy = malloc(entry->bytes)) == NULL) {
        return -ENOMEM;
    }
    struct command_entry_writer writer;
    command_entry_begin(&writer, *ret_copy);
    command_encode(COMMAND_DICTIONARY, &op, 1, command.time_ms,
                   command_entry_reserve(&writer, bytes));
    command_entry_end(&writer);
    return 0;
}

static int unpack(struct command_entry_view view, const struct tiers_dictionary *dictionary,
                  struct log_entry *entry, void **ret_copy)
{
    entry->bytes = command_entry_unpacked_bytes(view);
    if ((entry->payload = *ret_copy = malloc(entry->bytes)) == NULL) {
        return -ENOMEM;
    }
    return volume_error(command_entry_unpack(view, dictionary, *ret_copy));
}

/* Makes the writer use the dictionary `number` if it is the present one, and else unpacks the entry.
 */
static int packed_prepare(struct journal_dictionaries *dictionaries, struct writer *writer,
                          uint32_t number, struct log_entry *entry, void **ret_copy)
{
    bool is_present = false;
    const struct tiers_dictionary *dictionary = dictionary_find(dictionaries, number, &is_present);
    struct command_entry_view view;
    int error = 0;
    if (dictionary == NULL) {
        error = -ENODATA;
    } else if (is_present) {
        writer_dictionary_set(writer, dictionary);
    } else if ((error = writer_entry_decode(writer, entry, &view)) == 0) {
        error = unpack(view, dictionary, entry, ret_copy);
    }
    tiers_dictionary_release(dictionary);
    return error;
}

int journal_dictionaries_prepare(struct journal_dictionaries *dictionaries, struct writer *writer,
                                 const struct outline *outline, struct log_entry *entry,
                                 void **ret_copy)
{
    struct command_entry_view view;
    *ret_copy = NULL;
    if (entry->type != writer->command_type) {
        return 0;
    }
    if (outline == NULL || outline->sets_dictionary) {
        const int error = writer_entry_decode(writer, entry, &view);
        if (error != 0) {
            return error;
        }
        if ((outline = outline_make(&writer->outline, view)) == NULL) {
            return -ENOMEM;
        }
        if (outline->sets_dictionary) {
            return value_drop(view, entry, ret_copy);
        }
    }
    if (outline->dictionary == 0) {
        return 0;
    }
    return packed_prepare(dictionaries, writer, outline->dictionary, entry, ret_copy);
}
