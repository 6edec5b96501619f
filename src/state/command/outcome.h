/* An *outcome* records the effects of a log entry on user keys that the entry itself does not show.
 * Examples are the keys' revisions and versions, whether a transaction's guards held, and which
 * keys a deleted range contained. The state machine writes outcomes, and the history stores them
 * beside the entries.
 *
 * For an entry that has only plain puts, the outcome is optional, because each command takes
 * exactly one revision. Without it, only the fields of struct outcome_put are unknown.
 *
 * Integers are little-endian. An outcome begins with a u64: the store's revision after the entry,
 * plus OUTCOME_PUTS. Then follows, for each change of a user key in order:
 *
 *   u64      revision
 *   u32      index of the command in the entry, times 2; plus 1 if the key was deleted
 *   u16      key_len, plus OUTCOME_EXPIRES if expires_ms follows
 *            the key
 *   then, only for a put:
 *   varint   revision - created
 *   varint   version times 2; plus 1 if the next five varints follow
 *   varints  flags, lease, holder, lock_index, lock_token
 *   varint   expires_ms, only with OUTCOME_EXPIRES
 *
 * If the entry has only plain puts, each change consists of the varints alone.
 */
#ifndef TIERKV_STATE_COMMAND_OUTCOME_H
#define TIERKV_STATE_COMMAND_OUTCOME_H

#include "base/bytes.h"
#include "state/command/codec.h"

/* Flag in an outcome's first u64: each put is stored with the key's metadata (struct outcome_put).
 * Earlier builds wrote outcomes without this metadata. */
#define OUTCOME_PUTS    (UINT64_C(1) << 63)
#define OUTCOME_EXPIRES 0x8000u

/* The metadata of a key after a put, which the command alone does not tell. */
struct outcome_put {
    uint64_t created, version; /* Create revision and version; 0 if the metadata is unknown */
    uint64_t flags;
    uint64_t expires_ms; /* Only recorded if outcome_add was called with `with_expiry` */
    struct tiers_claims claims;
};

struct outcome_change {
    uint64_t revision;
    uint32_t command;
    bool deleted; /* The key was deleted, and `put` is all zeros */
    const void *key;
    size_t key_len;
    struct outcome_put put;
};

/* The buffer in which one thread builds an outcome. Initialise it with zeros. Its memory is reused
 * for the next entry. */
struct outcome {
    unsigned char *bytes; /* Allocated with malloc; the owner frees it */
    size_t n, capacity;
    bool failed; /* An allocation failed, so the outcome is incomplete */
};

/* Whether the history needs the outcome of the entry. True unless the entry has only plain puts,
 * which are the puts of a COMMAND_WRITE. */
bool outcome_is_needed(struct command_entry_view entry);

void outcome_begin(struct outcome *outcome);
/* Appends a change. `record` is the new version of a user key, or its tombstone. `command` is the
 * index of the command in the entry. `with_expiry` also stores the key's expiry time, which a put
 * that keeps the old expiry does not show. Release 0.2 cannot read outcomes with expiry times. */
void outcome_add(struct outcome *outcome, uint32_t command, const struct tiers_record *record,
                 bool with_expiry);
/* Appends a put to the outcome of an entry that has only plain puts. `claims` (the key's lease and
 * lock) may be NULL. A version of 0 in `meta` means that the metadata is unknown. */
void outcome_add_put(struct outcome *outcome, const struct tiers_meta *meta,
                     const struct tiers_claims *claims);
/* Completes the outcome with the store's revision after the entry. Returns false if memory ran out
 * since outcome_begin. */
bool outcome_end(struct outcome *outcome, uint64_t revision);

/* A cursor over an encoded outcome. */
struct outcome_reader {
    struct bytes_reader rest;
    uint64_t revision; /* The store's revision after the entry */
    bool has_puts;
};

/* Starts reading an encoded outcome. Returns 0 or TIERS_CORRUPT. */
int outcome_open(const void *bytes, size_t n, struct outcome_reader *ret_reader);
/* Reads the next change, whose key points into the encoded outcome. Returns 0, TIERS_NOT_FOUND at
 * the end, or TIERS_CORRUPT. */
int outcome_next(struct outcome_reader *reader, struct outcome_change *ret_change);
/* Like outcome_next, for an entry that has only plain puts. `revision` is the revision that the put
 * took. */
int outcome_next_put(struct outcome_reader *reader, uint64_t revision, struct outcome_put *ret_put);

#endif
