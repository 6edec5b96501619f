/* Finds *leftovers* that would change their meaning. A leftover is a stored key that the imported
 * file lacks, and that stays without --delete.
 *
 * The documents of a file are stored by their number: the second in the folder ---2/, and so on. If
 * a document is removed or inserted, the later ones move. The leftovers of one profile or object
 * would then become fields of another. */
#ifndef TIERKV_CLIENT_CLI_FILES_LEFTOVERS_H
#define TIERKV_CLIENT_CLI_FILES_LEFTOVERS_H

#include "client/cli/files/input.h"

/* Documents are counted from 1. */
struct leftovers {
    const struct input *input;
    size_t n_documents;    /* In the file */
    bool has_identities;   /* A document of the file has a condition or an object's name */
    size_t first_replaced; /* The first document that becomes another one, or SIZE_MAX */
    size_t last_left;      /* The last document with a leftover, or 0 */
};

void leftovers_begin(struct leftovers *leftovers, const struct input *input);
/* Takes note of a key that differs. The arguments are those of input_differs. */
void leftovers_note(struct leftovers *leftovers, const struct tierkv_row *own,
                    const struct tierkv_row *stored);
/* Refuses the import if leftovers would change their meaning. Returns an exit code. */
int leftovers_check(const struct leftovers *leftovers);

#endif
