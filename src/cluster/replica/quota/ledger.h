/* How much room the keys of each rule take. Every member keeps a ledger, so a new leader knows it at once.
 *
 * The keys of a rule are counted once, page by page. Each change of a key that the count has passed is added when it is
 * applied. So the usage is exact from the last page on. Pure except for memory.
 *
 * Each rule has a second account, for its keys below FORM_STAGE. So a rollout is bounded, but takes no room from the real keys.
 * That account is counted only when a write needs it. */
#ifndef TIERKV_CLUSTER_REPLICA_QUOTA_LEDGER_H
#define TIERKV_CLUSTER_REPLICA_QUOTA_LEDGER_H

#include "state/rules/rules.h"
#include "tiers/sizes.h"

/* What the index takes for a key, beside the key itself. */
#define QUOTA_INDEX_BYTES 36
/* Of the changes that are kept while a page is read. If they need more, the page is read again. */
#define LEDGER_LATE_BYTES_MAX (4u << 20)
#define LEDGER_FILTER_WORDS   256

enum quota_measure { QUOTA_BYTES, QUOTA_KEYS, QUOTA_MEASURES };

struct quota_amount {
    int64_t of[QUOTA_MEASURES];
};

/* The length may be TIERS_ABSENT. */
static inline struct quota_amount quota_amount_of(size_t key_len, size_t value_len)
{
    return value_len == TIERS_ABSENT
               ? (struct quota_amount){{0, 0}}
               : (struct quota_amount){{(int64_t)(key_len + value_len + QUOTA_INDEX_BYTES), 1}};
}

static inline void quota_amount_add(struct quota_amount *sum, int sign, struct quota_amount amount)
{
    sum->of[QUOTA_BYTES] += sign * amount.of[QUOTA_BYTES];
    sum->of[QUOTA_KEYS] += sign * amount.of[QUOTA_KEYS];
}

/* Locks have a bucket of their own, so that the debt of a large document stops none. */
enum quota_flow { QUOTA_DOCUMENTS, QUOTA_LOCKS, QUOTA_FLOWS };

struct quota_bucket {
    uint64_t full_ns; /* When it is full again */
    int last_class;   /* Of the size of the write that was charged last */
};

struct quota_account {
    const struct rule *rule;
    struct quota_account *real; /* NULL, unless this is the rule's second account */
    bool is_dormant;            /* Its count has not begun */
    struct quota_amount used;   /* Until it is counted: by the keys up to `last` */
    bool is_counted;
    size_t last_len; /* 0: the count has passed no key */
    unsigned char last[TIERS_LONG_KEY_BYTES_MAX];

    /* For verdict.c */
    struct quota_amount in_flight; /* The most that charged writes can add */
    bool has_freeing_write;        /* One of them needs the room that it frees itself */
    struct quota_bucket buckets[QUOTA_FLOWS];
    /* For quotas.c */
    uint64_t refusals[RULE_OVER_RATE + 1];
    uint64_t refused_ms, logged_ms; /* The last refusal, and the last one in the log; 0: none */
    size_t n_parked, parked_bytes;
    bool has_parked_write; /* A write waits until nothing is in flight */
};

struct ledger {
    const struct rules *rules;
    bool has_changed;             /* Some usage, since the owner has cleared this */
    size_t n_uncounted;           /* Accounts that are not dormant */
    struct quota_account *paging; /* Whose page is being read; or NULL */
    unsigned char *late;          /* Changes that this page may have missed */
    size_t late_bytes, late_capacity;
    bool late_are_lost;
    /* A bit for the first bytes of each prefix, as many as the shortest has */
    size_t filter_len;
    uint64_t filter[LEDGER_FILTER_WORDS];
    size_t n;
    const struct rule *rule_of[RULES_MAX]; /* Those of the accounts, close together for a search */
    struct quota_account accounts[]; /* `n` in the order of the rules, then their second ones */
};

/* Has an account for each rule about room, and a reference to `rules`. It takes over from `before`, which may be NULL,
 * the counts of the same prefix and suffix, and the buckets of unchanged rates. Nothing is in flight, and no page is
 * being read. NULL: out of memory. */
struct ledger *ledger_new(const struct rules *rules, const struct ledger *before);
/* `ledger` may be NULL. */
void ledger_free(struct ledger *ledger);

/* Cheap. False: the key surely has no account. */
bool ledger_may_match(const struct ledger *ledger, const void *key, size_t key_len);
/* Returns how many accounts the key has, and their places. */
size_t ledger_match(const struct ledger *ledger, const void *key, size_t key_len,
                    uint16_t ret_places[static RULES_MAX]);
/* The entry of that log index has changed a key. Either length may be TIERS_ABSENT. */
void ledger_changed(struct ledger *ledger, uint64_t index, const void *key, size_t key_len,
                    size_t former_len, size_t value_len);

/* Has the account counted, if it is dormant. */
void ledger_wake(struct ledger *ledger, struct quota_account *account);
/* Sets the bounds of the next page of an account that is not counted. They point into the account, its rule and `end`.
 * The page must have room for two keys. */
void ledger_page_begin(struct ledger *ledger, struct quota_account *account,
                       struct tiers_range *range,
                       unsigned char end[static TIERS_LONG_KEY_BYTES_MAX]);
/* Takes its rows, `more` and `position`. NULL: the page could not be read. */
void ledger_page_end(struct ledger *ledger, const struct tiers_range *range);

/* The larger of the used fractions of the two limits; 0 without any. */
double quota_account_share(const struct quota_account *account);

#endif
