/* Sends one transaction of a command that writes many keys. Such a transaction is called a step. */
#ifndef TIERKV_CLIENT_CLI_CHANGES_STEP_H
#define TIERKV_CLIENT_CLI_CHANGES_STEP_H

#include "client/cli/cli.h"

#include <jansson.h>

/* The most changes of one transaction. */
#define STEP_CHANGES_MAX 4096

struct step {
    const struct tierkv_operation *operations;
    /* In the order of the operations. A condition points to the same copy of the key as its
     * operation. */
    const struct tierkv_condition *conditions;
    size_t n, n_conditions;
    unsigned options; /* CALL_KEEPS and CALL_DRY */
    /* The step is one large value, which would exceed the server's limit as JSON. It is sent with
     * PUT. */
    bool is_plain_put;
    /* If another client has changed a key, that key stays, and the others are written in one
     * transaction. Otherwise the step fails with TIERKV_CHANGED. */
    bool lets_keys_stay;

    /* The results. */
    uint64_t revision; /* 0 if nothing was written */
    size_t n_written, n_stayed;
};

/* Sends the step, and names the keys that stay. Returns 0 or a TIERKV_ code, and reports no
 * failure. Only the main thread may call it. */
int step_send(struct tierkv_client *client, struct step *step);
/* Sets one key with a plain PUT request. If `present` is not NULL, the key must have that revision.
 * `options` are those of a step. Returns 0 or a TIERKV_ code. */
int step_put_alone(struct tierkv_client *client, const struct tierkv_operation *operation,
                   const uint64_t *present, unsigned options, uint64_t *ret_revision);
/* Names a key that stays because of another write. `change` is that write, with the fields of a version in the history.
 * It may lack any of them, or be NULL. */
void step_stay_tell(const void *key, size_t key_len, bool is_deleted, const json_t *change);

#endif
