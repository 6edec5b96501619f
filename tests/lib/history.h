/* Histories of operations on one register, and the check whether they are linearizable.
 *
 * A register holds a number; 0 means absent. An operation took effect between the moment when its
 * client sent it and the moment when the client had the answer. If its outcome is unknown, it may
 * have taken effect at any later time, or never.
 */
#ifndef TIERKV_TESTS_HISTORY_H
#define TIERKV_TESTS_HISTORY_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#define HISTORY_UNKNOWN UINT64_MAX

struct history_op {
    bool write;
    bool compares;  /* The write took effect only where it found `expected` */
    bool refused;   /* It found something else, and did nothing. Only for writes that compare */
    uint64_t value; /* Written or read */
    uint64_t expected;
    uint64_t begin;
    uint64_t end;     /* HISTORY_UNKNOWN: there was no answer. Only for writes */
    const char *note; /* For history_explain(), such as the node. Borrowed; may be NULL */
};

enum history_verdict {
    HISTORY_LINEARIZABLE,
    HISTORY_NOT_LINEARIZABLE,
    HISTORY_UNDECIDED /* The search took too long */
};

/* The register is absent at first. Values may repeat. At most 64 operations with a known outcome
 * may be under way at once. No I/O. */
enum history_verdict history_check(const struct history_op *ops, size_t n);

/* Prints why a history is not linearizable: the first operation that fits no order, and the few that
 * it conflicts with. Prints nothing for a history that is linearizable. */
void history_explain(FILE *out, const struct history_op *all, size_t n_all);

/* A read that may return an old value. */
struct history_read {
    uint64_t value;
    uint64_t revision; /* Of the write that it saw; 0: absent, without a revision */
    uint64_t end;      /* When the client had the answer */
};

/* Whether these reads of one session, in this order, never went back to an older write, and always
 * saw the same value of a write. No I/O. */
bool history_is_monotonic(const struct history_read *reads, size_t n);

/* Whether an operation wrote each of the values and had begun before the answer. For `ops` see
 * history_check(). No I/O. */
bool history_was_written(const struct history_op *ops, size_t n_ops,
                         const struct history_read *reads, size_t n);

/* Somebody got a lock. */
struct history_grant {
    uint64_t token;
    uint64_t end; /* When the client had the answer */
};

/* A write that took effect, with the token of a lock. */
struct history_guarded {
    uint64_t token;
    uint64_t revision;
    uint64_t begin;
};

/* Whether only the latest holder of a lock wrote: no two holders have the same token, no write began
 * after somebody had got a newer token, and no revision has an older token than one before it. No
 * I/O. */
bool history_is_fenced(const struct history_grant *grants, size_t n_grants,
                       const struct history_guarded *writes, size_t n);

#endif
