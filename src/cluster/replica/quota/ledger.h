/* The ledger tracks the usage of the quotas. Each rule with a quota has an "account": the number
 * and size of the keys that it covers. Every member keeps a ledger, so a new leader knows the usage
 * at once.
 *
 * The keys of a rule are counted once, page by page. Once the count has passed a key, each change
 * of that key is added when it is applied. So the usage is exact from the last page on. The
 * functions do no I/O.
 *
 * Each rule has a second account, the "rollout account", for the copies of its keys under
 * DOCUMENT_STAGE (".rollout/"). A rollout stages new values there before they replace the real ones. So
 * a rollout is bounded, but does not use up the quota of the real keys. The rollout account is
 * counted only when a write needs it.
 */
#ifndef TIERKV_CLUSTER_REPLICA_QUOTA_LEDGER_H
#define TIERKV_CLUSTER_REPLICA_QUOTA_LEDGER_H

#include "state/rules/rules.h"
#include "tiers/sizes.h"

/* Memory limit for the changes that are saved while a page is read. If they need more, the page is
 * read again. */
#define LEDGER_LATE_BYTES_MAX (4u << 20)
#define LEDGER_FILTER_WORDS   256

enum quota_measure { QUOTA_BYTES, QUOTA_KEYS, QUOTA_MEASURES };

struct quota_amount {
    int64_t of[QUOTA_MEASURES];
};

/* Returns the bytes and keys that one key counts for. Both are 0 if value_len is TIERS_ABSENT. */
static inline struct quota_amount quota_amount_of(size_t key_len, size_t value_len)
{
    return value_len == TIERS_ABSENT
               ? (struct quota_amount){{0, 0}}
               : (struct quota_amount){
                     {(int64_t)(key_len + value_len + RULE_QUOTA_INDEX_BYTES), 1}};
}

static inline void quota_amount_add(struct quota_amount *sum, int sign, struct quota_amount amount)
{
    sum->of[QUOTA_BYTES] += sign * amount.of[QUOTA_BYTES];
    sum->of[QUOTA_KEYS] += sign * amount.of[QUOTA_KEYS];
}

/* The rate limit has two token buckets: one for writes that take a lock, and one for all other
 * writes. So the write of a large value, which uses up the tokens of its bucket, does not block
 * locks. */
enum quota_flow { QUOTA_DOCUMENTS, QUOTA_LOCKS, QUOTA_FLOWS };

struct quota_bucket {
    uint64_t full_ns; /* The time at which the token bucket will be full again */
    /* Size class of the last write that took tokens; sizes in a class differ by less than a factor
     * of 4. */
    int last_class;
};

struct quota_account {
    const struct rule *rule;
    struct quota_account *real; /* In a rollout account: the rule's main account. Else NULL */
    bool is_dormant; /* This is a rollout account, and no write has needed its count yet. */
    /* The usage. Until is_counted is set, it covers only the keys up to `last`. */
    struct quota_amount used;
    bool is_counted;
    size_t last_len;     /* Length of `last`, the last key counted; 0: none yet */
    unsigned char *last; /* Points into ledger->lasts */

    /* verdict.c writes the next three fields. */
    struct quota_amount in_flight; /* The most that accepted, unapplied writes can add */
    /* An accepted write may fit only because it also frees space. Stays set until no accepted write
     * to this account is in flight. */
    bool has_freeing_write;
    struct quota_bucket buckets[QUOTA_FLOWS];
    /* quotas.c writes the remaining fields. */
    uint64_t refusals[RULE_OVER_RATE + 1];
    /* When a write was last refused, and when a warning about that was last logged; 0: never. */
    uint64_t refused_ms, logged_ms;
    size_t n_parked, parked_bytes;
    /* A write is held back until the accepted writes to this account have finished. */
    bool has_parked_write;
};

struct ledger {
    const struct rules *rules;
    bool has_changed;   /* Usage or refusal counts have changed since quotas.c published them. */
    size_t n_uncounted; /* Number of accounts still being counted, without the dormant ones. */
    struct quota_account *paging; /* The account for which a page is being read, or NULL */
    /* Changes applied while that page is read, which the page may have missed. */
    unsigned char *late;
    size_t late_bytes, late_capacity;
    bool late_are_lost;
    /* A filter for ledger_may_match(). Each rule sets one bit, chosen by a hash of the first
     * filter_len bytes of its prefix. filter_len is the length of the shortest prefix. */
    size_t filter_len;
    uint64_t filter[LEDGER_FILTER_WORDS];
    /* Room for the longest key of each account. It is apart from the accounts, so that it stays
     * untouched unless keys are counted. */
    unsigned char *lasts;
    size_t n;
    /* The rule of each main account, in a compact array for fast searches. */
    const struct rule *rule_of[RULES_MAX];
    /* `n` main accounts in the order of the rules, followed by their `n` rollout accounts. */
    struct quota_account accounts[];
};

/* Creates a ledger with accounts for each rule that has a quota, and takes a reference to `rules`.
 * Returns NULL if memory runs out.
 *
 * From the previous ledger `before`, which may be NULL, it copies the counts of rules with the same
 * prefix and suffix, and the token buckets of unchanged rates. The new ledger has no writes in
 * flight, and no page being read.
 */
struct ledger *ledger_new(const struct rules *rules, const struct ledger *before);
/* Switches the ledger to `rules` if these have the very same quotas, and returns whether it has.
 * The accounts stay as they are, and a page that is being read stays valid. */
bool ledger_adopt(struct ledger *ledger, const struct rules *rules);
/* Frees the ledger, which may be NULL. */
void ledger_free(struct ledger *ledger);

/* Quickly tests whether a quota may cover the key. If it returns false, certainly none does. */
bool ledger_may_match(const struct ledger *ledger, const void *key, size_t key_len);
/* Finds the accounts that cover the key. Returns their number, and puts their indexes into
 * ret_places. */
size_t ledger_match(const struct ledger *ledger, const void *key, size_t key_len,
                    uint16_t ret_places[static RULES_MAX]);
/* Updates the usage after the log entry `index` has changed a key's value from former_len to
 * value_len bytes. Either length may be TIERS_ABSENT. */
void ledger_changed(struct ledger *ledger, uint64_t index, const void *key, size_t key_len,
                    size_t former_len, size_t value_len);

/* Requests that the keys of a rollout account be counted, if no write has needed that so far
 * (is_dormant). Does nothing for other accounts. */
void ledger_wake(struct ledger *ledger, struct quota_account *account);
/* Sets in `range` the bounds of the next page for an account that is not counted yet. The bounds
 * point into the account and into the buffer `end`. The page must have room for at least two keys.
 */
void ledger_page_begin(struct ledger *ledger, struct quota_account *account,
                       struct tiers_range *range,
                       unsigned char end[static TIERS_LONG_KEY_BYTES_MAX]);
/* Adds a finished page to the count, using the rows, `more` and `position` of `range`. Pass NULL if
 * the page could not be read. */
void ledger_page_end(struct ledger *ledger, const struct tiers_range *range);

/* Returns the used fraction of the byte limit or of the key limit, whichever is larger. Returns 0
 * if the rule has neither limit. */
double quota_account_share(const struct quota_account *account);

#endif
