/* Requests on one key that libtierkv does not offer. They return an exit code; failures are
 * reported. */
#ifndef TIERKV_CLIENT_CLI_KEY_H
#define TIERKV_CLIENT_CLI_KEY_H

#include "client/cli/cli.h"

struct cli_key_write {
    const char *key, *query; /* `query` is empty, or begins with "?" */
    const char *body;
    size_t body_len;
    bool is_patch;
    bool is_conditional;
    /* With is_conditional: the revision that the key must have; 0: the key must be absent. */
    uint64_t revision;
};

#define CLI_CONDITION_BYTES 48
/* Returns the HTTP header which requires that the key has this revision, or is absent if `revision`
 * is 0. The result may point into `buffer`. */
const char *cli_key_condition(uint64_t revision, char buffer[static CLI_CONDITION_BYTES]);

/* Reads the key's flags, and writes "?flags=N" to `query` so that a put preserves them. This
 * applies only to format flags, in which an import records the key's type and its position in the
 * imported file. The server would keep them too, but would not fit them to the new value. Leaves `query` unchanged if the key has no such
 * flags, or if the user may not read it. */
int cli_key_shape_keep(struct cli *cli, const struct cli_key_write *write, char *query,
                       size_t capacity);
/* Sends the put or patch, and prints the new revision. */
int cli_key_write(struct cli *cli, const struct cli_key_write *write);
/* Reads and prints the key's value at --revision, or the part of it that --pointer selects. */
int cli_key_print(struct cli *cli, const char *key);

#endif
