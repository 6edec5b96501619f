/* What an entry has done to user keys, where its bytes do not tell: which revisions the keys have, how
 * often they were set, whether a transaction's guards held, and which keys a range had. The state
 * machine writes outcomes, and the history keeps them beside the entries.
 *
 * An entry of puts alone can do without: each of its commands takes one revision. Only the fields of
 * struct outcome_put are then not known.
 *
 * An outcome is a u64: the store's revision after the entry, and OUTCOME_PUTS if the fields of struct
 * outcome_put follow. Then for each change of a user key, in their order (integers little-endian):
 *
 *   u64      revision
 *   u32      number of the command in the entry, from 0, times 2; plus 1 if the key was deleted
 *   u16      key_len, plus OUTCOME_EXPIRES; then the key
 *   varints  of a put: revision - created; version times 2; plus 1 if these follow: flags, lease,
 *            holder, lock_index, lock_token
 *   varint   with OUTCOME_EXPIRES: expires_ms
 *
 * If the entry has puts alone, there are only the varints of the puts. */
#ifndef TIERKV_STATE_COMMAND_OUTCOME_H
#define TIERKV_STATE_COMMAND_OUTCOME_H

#include "base/bytes.h"
#include "state/command/codec.h"

#define OUTCOME_PUTS    (UINT64_C(1) << 63) /* Outcomes of earlier builds are without */
#define OUTCOME_EXPIRES 0x8000u

/* What a key is after a put, beside what the command says. */
struct outcome_put {
    uint64_t created, version; /* 0: nothing is known */
    uint64_t flags;
    uint64_t expires_ms; /* See outcome_add */
    struct tiers_claims claims;
};

struct outcome_change {
    uint64_t revision;
    uint32_t command;
    bool deleted; /* Then `put` is 0 */
    const void *key;
    size_t key_len;
    struct outcome_put put;
};

/* Begins as zeros, and belongs to one thread. The memory is kept for the next entry. */
struct outcome {
    unsigned char *bytes; /* From malloc */
    size_t n, capacity;
    bool failed; /* There was no memory for a change */
};

/* Whether the history needs the outcome of the entry: it is not of puts alone. */
bool outcome_is_needed(struct command_entry_view entry);

void outcome_begin(struct outcome *outcome);
/* The command with that number has made this version of a user key, or its tombstone. `with_expiry` is
 * needed for COMMAND_KEEP_EXPIRY, but release 0.2 cannot read it. */
void outcome_add(struct outcome *outcome, uint32_t command, const struct tiers_record *record,
                 bool with_expiry);
/* The same for an entry of puts alone. `claims` may be NULL. Version 0: nothing is known. */
void outcome_add_put(struct outcome *outcome, const struct tiers_meta *meta,
                     const struct tiers_claims *claims);
/* False: out of memory. */
bool outcome_end(struct outcome *outcome, uint64_t revision);

/* A place in an outcome. */
struct outcome_reader {
    struct bytes_reader rest;
    uint64_t revision; /* The store's after the entry */
    bool has_puts;
};

/* 0, or TIERS_CORRUPT. */
int outcome_open(const void *bytes, size_t n, struct outcome_reader *ret_reader);
/* The next change. 0; TIERS_NOT_FOUND: there is none; TIERS_CORRUPT. The key lies in the bytes. */
int outcome_next(struct outcome_reader *reader, struct outcome_change *ret_change);
/* The same for an entry of puts alone. The put has made that revision. */
int outcome_next_put(struct outcome_reader *reader, uint64_t revision, struct outcome_put *ret_put);

#endif
