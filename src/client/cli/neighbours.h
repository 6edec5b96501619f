/* Protects against a forgotten slash. The prefix "shop" matches not only the folder shop/, but also
 * its neighbour shopping/. A destructive command names such neighbours on standard error. On a
 * terminal it also asks for confirmation, if the folder shop/ exists.
 *
 * Other folders always count as neighbours. A single key such as shopping-list counts only if the
 * folder shop/ exists, because the prefix "user" is usually meant to match user1 and user2. A
 * prefix to which cli_folder() adds no slash has no neighbours.
 */
#ifndef TIERKV_CLIENT_CLI_NEIGHBOURS_H
#define TIERKV_CLIENT_CLI_NEIGHBOURS_H

#include "client/cli/cli.h"

#define NEIGHBOURS_NAMED_MAX 5

struct neighbour_names {
    struct {
        char bytes[TIERKV_LONG_KEY_BYTES_MAX];
        size_t n;
    } list[NEIGHBOURS_NAMED_MAX];
    size_t n;
    bool has_more;
};

/* A search for neighbours. The caller sets the first three fields, and zeroes the rest. */
struct neighbours {
    struct cli *cli;
    const char *prefix;
    /* Also search the history of changes, to find neighbours that were deleted. */
    bool includes_past;
    struct neighbour_names folders, keys;
    bool has_own_folder;
};

/* Records the key, or its folder, if it may be a neighbour. The key must begin with the prefix. */
void neighbours_note(struct neighbours *neighbours, const void *key, size_t key_len);
/* Searches for neighbours with a bounded number of requests, and warns of those found. A user
 * without the right to read gets no warning. Set `may_ask` if the command is about to change
 * something. Returns CLI_OK to continue, CLI_NO if the user has declined, or the exit code of a
 * failure. */
int neighbours_confirm(struct neighbours *neighbours, bool may_ask);

#endif
