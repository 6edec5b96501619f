/* Knows the dictionaries that the packed puts of the log's entries need (command/packed_put.h), and
 * gives each entry the form in which the journal may store it.
 *
 * A dictionary contains pieces of values, so it must not enter a volume after an erasure has passed
 * through. The cluster stops using it at such an erasure. So the journal stores only the *present*
 * dictionary, and unpacks the entries that need an earlier one. It keeps no COMMAND_DICTIONARY with
 * its value.
 *
 * The engine does not flush a change of the dictionary before the history has its entry. So after a
 * start, the state has the oldest dictionary that the history can need.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_JOURNAL_JOURNAL_DICTIONARIES_H
#define TIERKV_HISTORY_JOURNAL_JOURNAL_DICTIONARIES_H

#include "history/journal/writer.h"

#include <pthread.h>

/* If the history lags behind more changes of the dictionary than this, it has a gap. */
#define JOURNAL_DICTIONARIES_MAX 8

struct journal_dictionaries {
    pthread_mutex_t mutex;
    /* Each is referenced, or NULL. The first is the present one. */
    const struct tiers_dictionary *known[JOURNAL_DICTIONARIES_MAX];
};

void journal_dictionaries_open(struct journal_dictionaries *dictionaries);
void journal_dictionaries_close(struct journal_dictionaries *dictionaries);

/* Sets the present dictionary, or none. Any thread. */
void journal_dictionaries_set(struct journal_dictionaries *dictionaries,
                              const struct tiers_dictionary *dictionary);

/* Prepares the writer for a log entry, whose outline may be NULL. If the entry must change for the
 * journal, *entry then points to *ret_copy, which the caller frees; otherwise that is NULL. Returns
 * 0, -ENODATA if the entry's dictionary is unknown, or another negative errno number. */
int journal_dictionaries_prepare(struct journal_dictionaries *dictionaries, struct writer *writer,
                                 const struct outline *outline, struct log_entry *entry,
                                 void **ret_copy);

#endif
