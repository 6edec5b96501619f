/* A transaction, or a put or delete alone. Part of a call. txn.c tells how it is carried out. */
#ifndef TIERKV_API_ETCD_TXN_H
#define TIERKV_API_ETCD_TXN_H

#include "api/etcd/span.h"

#include <stdint.h>

struct call;
enum step;

/* The keys of a span, as they were read for the transaction. */
struct txn_read {
    struct span span;
    struct txn_read *next; /* With the same hash */
    uint64_t at;           /* A revision that the client has named; 0: none */
    size_t keep;           /* As in struct fetch */
    bool values;

    bool known; /* The following are */
    struct etcd_kvs kvs;
    uint64_t count, revision;
    bool exact;   /* As in struct fetch */
    bool shown;   /* The answer has its keys */
    bool guarded; /* The command is refused if one of its keys has changed */
};

struct txn_compare {
    const struct etcd_compare *request;
    struct span span;
    struct txn_read *read;
};

/* An operation. All of a request stand in one array: a transaction, its success, then its failure. */
struct txn_op {
    const struct etcd_op *request;
    struct span span;
    struct txn_op *parent; /* Its transaction. NULL: this is the whole request */

    bool runs;             /* It lies on the chosen path. Only then the following count */
    struct txn_read *read; /* NULL: it needs none */
    size_t command;        /* Its place in the command, if it changes keys */

    /* Of a transaction */
    struct txn_op *failure, *end;
    struct txn_compare *compares;
    const struct txn_compare *failed; /* The first that does not hold. NULL: all hold */
    struct etcd_op_answer *answer;
};

struct txn {
    struct etcd_op request;
    struct txn_op *ops, *end;
    struct txn_compare *compares;
    size_t n_compares;

    uint64_t permitted_version;  /* Of the grants that allow it, plus 1 */
    const struct txn_op *leased; /* The last put whose lease was checked */

    bool confirmed; /* What is read is linearizable, or need not be */
    bool contended; /* A command was refused, and the history can tell what others have changed */
    bool unaided;   /* The history could not tell */
    bool committed;
    bool writes;    /* The chosen path puts or deletes */
    bool lacks_key; /* It keeps the value or lease of an absent key */

    /* Of one attempt, in call->work */
    struct txn_read **reads, **table;
    size_t n_reads, next, table_mask;
    struct command_op *command;
    size_t n_command;
    uint64_t before;        /* The revision on which the transaction works */
    const uint32_t *counts; /* See struct replica_operation */
};

static inline bool txn_op_writes(const struct txn_op *op)
{
    return op->request->type == ETCD_PUT ||
           (op->request->type == ETCD_DELETE_RANGE && !op->span.empty);
}

/* txn_check.c: lays txn->request out in txn->ops and txn->compares. ETCD_OK, or why etcd refuses it. */
enum etcd_error txn_check(struct call *call);

/* txn_rights.c. Whether the caller has the rights for all compares and operations, also those that do not
 * run. False: see permit(). */
bool txn_permit(struct call *call);
/* Goes on with `then` if the caller may also use the leases of all puts. It comes back by `again`. */
enum step txn_leases_permit(struct call *call, enum step (*again)(struct call *call),
                            enum step (*then)(struct call *call));

/* txn_path.c. Both add to txn->reads. False: out of memory. */

/* Begins an attempt, with the reads of all compares. */
bool txn_path_open(struct call *call);
/* Chooses the operations that run. The reads of the compares are known. */
bool txn_path_choose(struct call *call);

/* txn_command.c: makes txn->command for the chosen path, whose reads are known. */
enum etcd_error txn_command_make(struct call *call);

/* txn_answer.c: writes what each operation has done into call->answers. The reads that are shown are as of
 * txn->before. False: out of memory. */
bool txn_answer(struct call *call);

#endif
