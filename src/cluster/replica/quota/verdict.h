/* Whether the quotas take a write. For the leader. Pure except for memory.
 *
 * Until it is applied, a write is charged as if all its keys were new. Far from the limits that is all. Near them, the
 * present sizes of its keys decide: a write that makes nothing larger passes, and only what is stored can refuse one.
 * If writes in flight would decide, it waits for them. So no limit is exceeded, however many write.
 *
 * The rate is a token bucket that holds one second. A write of any size passes unless the bucket is in debt. One of
 * another size than the last passes up to a debt of one second, so a writer that loops cannot keep it out.
 *
 * Deletes and releases without a value are never charged or refused. Nor is a release refused that grows nothing. */
#ifndef TIERKV_CLUSTER_REPLICA_QUOTA_VERDICT_H
#define TIERKV_CLUSTER_REPLICA_QUOTA_VERDICT_H

#include "cluster/replica/quota/ledger.h"
#include "state/command/codec.h"

/* From the mildest on: of several rules the hardest decides. */
enum verdict_kind {
    VERDICT_FREE,               /* No quota is about it */
    VERDICT_FITS,               /* Charge it */
    VERDICT_FITS_AFTER_DELETES, /* The same, but it fits only by what it frees itself */
    VERDICT_WAITS_FOR_WRITES,   /* It fits, unless the writes in flight take the room */
    VERDICT_UNCOUNTED,          /* It grows, and the usage is not known yet */
    VERDICT_NEEDS_SIZES,        /* Ask again, with them */
    VERDICT_OVER,
    VERDICT_NO_MEMORY,
};

struct quota_verdict {
    enum verdict_kind kind;
    struct quota_account *account; /* That decides */
    /* Of VERDICT_OVER */
    int cause;            /* Of struct rule_refusal */
    struct tiers_key key; /* In the command */
    int64_t needed;       /* More bytes or keys; or for the rate, nanoseconds */
};

/* Gives the length of a key's value, or TIERS_ABSENT. */
struct verdict_sizes {
    size_t (*find)(void *context, const void *key, size_t key_len);
    void *context;
};

/* Changes nothing. `sizes` may be NULL. Then an account with a parked write gives VERDICT_NEEDS_SIZES, too, so that the write
 * overtakes no other. */
struct quota_verdict verdict_find(struct ledger *ledger, const struct command_view *command,
                                  const struct verdict_sizes *sizes, uint64_t now_ns);
/* For VERDICT_OVER. From malloc; NULL: out of memory. */
struct rule_refusal *verdict_refusal(const struct quota_verdict *verdict);

/* Notes a write with this verdict as in flight, and takes its tokens. */
void verdict_charge(struct ledger *ledger, const struct command_view *command,
                    enum verdict_kind kind, uint64_t now_ns);
/* The same without tokens, for a write that an earlier ledger has taken. */
void verdict_carry(struct ledger *ledger, const struct command_view *command);
/* The write is no longer in flight. If it has changed nothing, its tokens return. True: a parked write need no longer wait. */
bool verdict_settle(struct ledger *ledger, const struct command_view *command, bool refunds);

#endif
