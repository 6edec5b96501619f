/* The rules by prefix, as of one moment. A struct rules never changes: a change makes a new one, which shares the
 * other rules. Any thread may read it, and count references.
 *
 * Rules are checked before a write is proposed, never while it is applied. Every matching rule must hold. */
#ifndef TIERKV_STATE_RULES_RULES_H
#define TIERKV_STATE_RULES_RULES_H

#include "base/form/form.h"
#include "base/form/marker.h"
#include "base/published.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RULES_MAX             256
#define RULE_BYTES_MAX        65536 /* Of its schema, as compact JSON */
#define RULE_NAME_BYTES_MAX   255
#define RULE_SUFFIX_BYTES_MAX 64
#define RULES_CLUSTER_VERSION 3
/* Below this one, all members judge values as release 0.4 does. */
#define RULES_SETTINGS_CLUSTER_VERSION 4

/* It matches the keys that begin with `prefix` and end with `suffix`. The strings are UTF-8. */
struct rule {
    atomic_uint references;
    char *name;
    char *prefix, *suffix; /* Each may be empty */
    size_t prefix_len, suffix_len;
    uint64_t version; /* Of the rules, when this one was set */
    unsigned kinds;   /* See rule_kinds() */

    enum form_syntax syntax;
    char *schema;                                         /* JSON; NULL: none */
    uint64_t bytes_max, keys_max, write_bytes_per_second; /* 0: no limit */
    bool is_secret;
};

/* What a rule is about. RULE_SETTINGS is only for rules_match(), beside RULE_FORM: a rule with a schema then matches
 * whatever its suffix is. */
enum rule_kind { RULE_FORM = 1, RULE_ROOM = 2, RULE_SECRET = 4, RULE_SETTINGS = 8 };

static inline unsigned rule_kinds(const struct rule *rule)
{
    const bool has_room = (rule->bytes_max | rule->keys_max | rule->write_bytes_per_second) != 0;
    return (rule->syntax != FORM_NONE ? RULE_FORM : 0u) | (has_room ? RULE_ROOM : 0u) |
           (rule->is_secret ? RULE_SECRET : 0u);
}

static inline bool rule_has_suffix(const struct rule *rule, const char *key, size_t key_len)
{
    const size_t n = rule->suffix_len;
    return n == 0 || (n <= key_len && key[key_len - 1] == rule->suffix[n - 1] &&
                      memcmp(key + key_len - n, rule->suffix, n) == 0);
}

/* For a rule of rule_row_decode(), or NULL. */
void rule_release(struct rule *rule);

struct rules {
    atomic_uint references;
    uint64_t version; /* Grows with each change; the same on all members */
    unsigned kinds;   /* Of all rules together */
    size_t n;
    struct rule **items; /* By prefix, then by name */
    struct rules_node *nodes;
};

/* Of version 0. It needs no memory, and its references do not count. */
const struct rules *rules_empty(void);
/* Takes a reference to each of the rules, whose names differ. NULL: out of memory. */
const struct rules *rules_new(uint64_t version, struct rule *const *items, size_t n);
const struct rules *rules_retain(const struct rules *rules);
/* `rules` may be NULL. */
void rules_release(const struct rules *rules);

/* For other threads. The first opens `published` with rules_empty(). */
void rules_publish_first(struct published *published);
void rules_publish(struct published *published, const struct rules *rules);
/* Any thread. Makes *own, which is NULL or has a reference of the caller, the present rules, and returns them.
 * `published` may be NULL: they are empty. */
static inline const struct rules *rules_renew(struct published *published, const struct rules **own)
{
    *own = published != NULL ? published_renew(published, (void *)(uintptr_t)*own) : rules_empty();
    return *own;
}

/* NULL: there is none. Rules are valid as long as `rules`. */
const struct rule *rules_find(const struct rules *rules, const char *name);

/* Returns how many rules of these kinds match the key. For a key without one it costs one look-up.
 * A candidate of a rollout is as secret as its key. It has a form only by a rule within FORM_STAGE, because a plan is
 * no document, and the real keys are checked. */
size_t rules_match(const struct rules *rules, unsigned kinds, const void *key, size_t key_len,
                   const struct rule *ret_matches[static RULES_MAX]);
bool rules_is_secret(const struct rules *rules, const void *key, size_t key_len);

/* Why a write was refused. */
struct rule_refusal {
    enum { RULE_BREAKS_FORM, RULE_OVER_BYTES, RULE_OVER_KEYS, RULE_OVER_RATE } cause;
    char rule[RULE_NAME_BYTES_MAX + 1];
    struct form_fault fault; /* Every cause has a message */
    uint64_t retry_after_ms; /* RULE_OVER_RATE */
    size_t key_len;
    unsigned char key[];
};

#endif
