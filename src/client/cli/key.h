/* Requests on one key that libtierkv does not offer. They return an exit code; failures are reported. */
#ifndef TIERKV_CLIENT_CLI_KEY_H
#define TIERKV_CLIENT_CLI_KEY_H

#include "client/cli/cli.h"

/* No server takes a longer value (the largest max_value_bytes). */
#define CLI_VALUE_BYTES_MAX ((size_t)16 << 20)

struct cli_key_write {
    const char *key, *query; /* The query is empty, or has its question mark */
    const char *body;
    size_t body_len;
    bool is_patch;
    bool is_conditional;
    uint64_t revision; /* Which the key must then have; 0: it must be absent */
};

#define CLI_CONDITION_BYTES 48
/* Returns the header which demands that the key has this revision; 0: that it is absent. */
const char *cli_key_condition(uint64_t revision, char room[static CLI_CONDITION_BYTES]);

/* A put would clear the flags in which an import has noted the key's place and shape. This gives them to the
 * write, in `query`. It leaves the query empty if there are none, or if the user may not read them. */
int cli_key_shape_keep(struct cli *cli, const struct cli_key_write *write, char *query,
                       size_t capacity);
/* Prints the new revision. */
int cli_key_write(struct cli *cli, const struct cli_key_write *write);
/* Prints the part that --pointer names. */
int cli_key_print_part(struct cli *cli, const char *key);

#endif
