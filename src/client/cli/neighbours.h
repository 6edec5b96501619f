/* A prefix without its slash matches more than its folder: shop also matches shopping/. A command that destroys names
 * such neighbours on standard error. At a terminal it asks first, if the folder shop/ exists.
 *
 * Other folders are always neighbours. Single keys such as shopping-list are so only beside the folder shop/, since
 * user1 and user2 are what the prefix user means. A prefix that cli_folder() leaves as it is has no neighbours. */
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

/* Begins as zeros but for the first three. */
struct neighbours {
    struct cli *cli;
    const char *prefix;
    bool includes_past; /* The history is searched, too */
    struct neighbour_names folders, keys;
    bool has_own_folder;
};

/* Notes a key that begins with the prefix. */
void neighbours_note(struct neighbours *neighbours, const void *key, size_t key_len);
/* Looks for neighbours with a bounded number of requests, and names all that are known. A user who may not read is
 * shown none. `may_ask`: the command is about to change something. CLI_OK: go on. CLI_NO: the user has declined. */
int neighbours_confirm(struct neighbours *neighbours, bool may_ask);

#endif
