/* Works out a transaction: what its operations find and change, one after the other. Each sees what earlier ones
 * have changed. No I/O; any thread. */
#ifndef TIERKV_API_CONSUL_TXN_STATE_H
#define TIERKV_API_CONSUL_TXN_STATE_H

#include "api/consul/txn_ops.h"
#include "base/text.h"
#include "replica/replica.h"

/* Stands for the revision that the transaction will get. */
#define TXN_REVISION UINT64_MAX

struct txn_key {
    const char *key;
    size_t key_len;
    const struct tiers_record *record; /* As it was read; NULL: there was none */
    bool is_blind;                     /* It is only set and deleted, whatever it was */
    bool
        is_hidden; /* The caller may not read it: it has no results, and no write of it is left out */
    struct tiers_row now; /* After the operations so far; mod_revision 0: absent */
};

struct txn_state {
    const struct txn_ops *body;
    struct txn_key *keys; /* All different ones in order, without prefixes: see txn_op.at */
    size_t n_keys;
    bool
        overwrites; /* Blind keys get no guard. So they are written even if that seems to change nothing */

    struct tiers_row *results; /* From malloc */
    size_t n_results, results_capacity;
    size_t results_bytes;       /* Beyond TREE_BYTES_MAX, or without memory, results are missing */
    struct command_op *changes; /* Room for one for each operation */
    size_t n_changes;
    struct text errors; /* JSON objects of the operations that fail, with commas between them */
};

/* Fills in results, changes and errors. */
void txn_state_work_out(struct txn_state *state);
/* The state machine has refused that change, a lock: adds the error of its operation. */
void txn_state_lock_fail(struct txn_state *state, size_t change, bool is_delayed);
/* Writes the results, as {"KV":…} with commas between them. */
void txn_state_write(const struct txn_state *state, uint64_t revision, struct text *json);

#endif
