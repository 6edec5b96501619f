/* Tracks how many bytes and keys each quota uses. An "account" holds the usage of one quota, and
 * the "ledger" holds all accounts: see ledger.h.
 *
 * An account starts with a count of its keys, page by page in key order. Log entries are applied
 * meanwhile, so a change of a key is handled in one of three ways:
 *
 * - If the count has passed the key, the change is added at once.
 * - If a page of the account is being read, the change is saved as a "late change". Only the
 *   finished page tells which log index it has seen. The late changes that it has missed are then
 *   added.
 * - Otherwise the change is ignored, because a later page will see the key.
 *
 * Failure: if the late changes do not fit into their buffer, the page is read again.
 */
#include "cluster/replica/quota/ledger.h"

#include "base/array.h"
#include "base/key.h"
#include "base/text.h"

#include <assert.h>
#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

/* A change that was applied while a page was being read. In the buffer ledger->late, the key's
 * bytes follow this header. */
struct late_change {
    uint64_t index;
    struct quota_amount growth;
    size_t key_len;
};

/* ---- A bit filter that quickly rules out keys without a quota ---- */

static size_t filter_bit(const struct ledger *ledger, const void *key)
{
    return XXH3_64bits(key, ledger->filter_len) % (64 * (size_t)LEDGER_FILTER_WORDS);
}

static void filter_fill(struct ledger *ledger)
{
    ledger->filter_len = SIZE_MAX;
    for (size_t i = 0; i < ledger->n; i++) {
        const size_t len = ledger->rule_of[i]->prefix_len;
        ledger->filter_len = len < ledger->filter_len ? len : ledger->filter_len;
    }
    for (size_t i = 0; i < ledger->n; i++) {
        const size_t bit = filter_bit(ledger, ledger->rule_of[i]->prefix);
        ledger->filter[bit / 64] |= UINT64_C(1) << bit % 64;
    }
}

static bool filter_has(const struct ledger *ledger, const void *key, size_t key_len)
{
    if (key_len < ledger->filter_len) {
        return false;
    }
    const size_t bit = filter_bit(ledger, key);
    return (ledger->filter[bit / 64] >> bit % 64 & 1) != 0;
}

bool ledger_may_match(const struct ledger *ledger, const void *key, size_t key_len)
{
    return filter_has(ledger, key, key_len) ||
           (ledger->n > 0 && text_begins(key, key_len, DOCUMENT_STAGE));
}

/* ---- Creating accounts, and finding those that cover a key ---- */

static bool cover_same_keys(const struct rule *a, const struct rule *b)
{
    return key_compare(a->prefix, a->prefix_len, b->prefix, b->prefix_len) == 0 &&
           key_compare(a->suffix, a->suffix_len, b->suffix, b->suffix_len) == 0;
}

/* Copies from an account of the previous ledger: the usage if both rules cover the same keys, and
 * the statistics and token buckets if they have the same name. */
static void account_inherit(struct quota_account *account, const struct quota_account *old)
{
    const struct rule *rule = account->rule;
    if (cover_same_keys(rule, old->rule) && !account->is_counted) {
        account->used = old->used;
        account->is_counted = old->is_counted;
        account->last_len = old->is_counted ? 0 : old->last_len;
        memcpy(account->last, old->last, account->last_len);
    }
    if (strcmp(rule->name, old->rule->name) == 0) {
        memcpy(account->refusals, old->refusals, sizeof(account->refusals));
        account->logged_ms = old->logged_ms;
        account->refused_ms = rule == old->rule ? old->refused_ms : 0;
        if (rule->write_bytes_per_second == old->rule->write_bytes_per_second) {
            memcpy(account->buckets, old->buckets, sizeof(account->buckets));
        }
    }
}

/* Lets both accounts of a rule inherit. Only a new or moved rule must look at all earlier ones. */
static void accounts_inherit(struct quota_account *account, struct quota_account *staged,
                             const struct ledger *before)
{
    size_t first = rule_place(before->rule_of, before->n, account->rule), end = first + 1;
    if (first == before->n || !cover_same_keys(account->rule, before->rule_of[first])) {
        first = 0;
        end = before->n;
    }
    for (size_t old = first; old < end; old++) {
        account_inherit(staged, &before->accounts[before->n + old]);
        account_inherit(account, &before->accounts[old]);
    }
}

struct ledger *ledger_new(const struct rules *rules, const struct ledger *before)
{
    size_t n = 0;
    for (size_t i = 0; i < rules->n; i++) {
        n += (rules->items[i]->kinds & RULE_QUOTA) != 0;
    }
    struct ledger *ledger = calloc(1, sizeof(*ledger) + 2 * n * sizeof(struct quota_account));
    if (ledger == NULL) {
        return NULL;
    }
    ledger->lasts = malloc(2 * n * TIERS_LONG_KEY_BYTES_MAX + 1);
    if (ledger->lasts == NULL) {
        free(ledger);
        return NULL;
    }
    for (size_t i = 0; i < 2 * n; i++) {
        ledger->accounts[i].last = ledger->lasts + i * TIERS_LONG_KEY_BYTES_MAX;
    }
    ledger->rules = rules_retain(rules);
    ledger->has_changed = true;
    for (size_t i = 0; i < rules->n; i++) {
        if ((rules->items[i]->kinds & RULE_QUOTA) == 0) {
            continue;
        }
        struct quota_account *account = &ledger->accounts[ledger->n];
        account->rule = ledger->rule_of[ledger->n++] = rules->items[i];
        struct quota_account *staged = account + n;
        staged->rule = account->rule;
        staged->real = account;
        if (before != NULL) {
            accounts_inherit(account, staged, before);
        }
        staged->is_dormant = !staged->is_counted;
        ledger->n_uncounted += !account->is_counted;
    }
    filter_fill(ledger);
    return ledger;
}

bool ledger_adopt(struct ledger *ledger, const struct rules *rules)
{
    size_t n = 0;
    for (size_t i = 0; i < rules->n; i++) {
        if (n < ledger->n && rules->items[i] == ledger->rule_of[n]) {
            n++;
        } else if ((rules->items[i]->kinds & RULE_QUOTA) != 0) {
            return false;
        }
    }
    if (n < ledger->n) {
        return false;
    }
    const struct rules *former = ledger->rules;
    ledger->rules = rules_retain(rules);
    rules_release(former);
    ledger->has_changed = true;
    return true;
}

void ledger_free(struct ledger *ledger)
{
    if (ledger != NULL) {
        rules_release(ledger->rules);
        free(ledger->late);
        free(ledger->lasts);
        free(ledger);
    }
}

static size_t find_accounts(const struct ledger *ledger, const void *key, size_t key_len,
                            uint16_t ret_places[static RULES_MAX])
{
    const struct rule *matches[RULES_MAX];
    const size_t n = rules_match(ledger->rules, RULE_QUOTA, key, key_len, matches);
    for (size_t i = 0; i < n; i++) {
        ret_places[i] = (uint16_t)rule_place(ledger->rule_of, ledger->n, matches[i]);
    }
    return n;
}

size_t ledger_match(const struct ledger *ledger, const void *key, size_t key_len,
                    uint16_t ret_places[static RULES_MAX])
{
    size_t n = find_accounts(ledger, key, key_len, ret_places);
    if (text_begins(key, key_len, DOCUMENT_STAGE)) {
        uint16_t places[RULES_MAX];
        const size_t n_real = find_accounts(ledger, (const char *)key + DOCUMENT_STAGE_BYTES,
                                            key_len - DOCUMENT_STAGE_BYTES, places);
        for (size_t i = 0; i < n_real; i++) {
            /* The key lies under ".rollout/", where new values are staged before they are copied to
             * the real keys. Each rule has a second account for such keys. Skip that account if the
             * rule's prefix also matches the whole key, so that the rule does not count the key
             * twice. */
            if (!text_begins(key, key_len, ledger->rule_of[places[i]]->prefix)) {
                ret_places[n++] = (uint16_t)(ledger->n + places[i]);
            }
        }
    }
    return n;
}

double quota_account_share(const struct quota_account *account)
{
    const struct rule *rule = account->rule;
    const int64_t *used = account->used.of;
    const double bytes =
        rule->bytes_max != 0 ? (double)used[QUOTA_BYTES] / (double)rule->bytes_max : 0;
    const double keys = rule->keys_max != 0 ? (double)used[QUOTA_KEYS] / (double)rule->keys_max : 0;
    return bytes > keys ? bytes : keys;
}

/* ---- Updating the usage when keys change ---- */

static bool has_passed(const struct quota_account *account, const void *key, size_t key_len)
{
    return account->is_counted || key_compare(key, key_len, account->last, account->last_len) <= 0;
}

static void save_late_change(struct ledger *ledger, const struct late_change *change,
                             const void *key)
{
    const size_t bytes = ledger->late_bytes + sizeof(*change) + change->key_len;
    if (bytes > LEDGER_LATE_BYTES_MAX ||
        !array_reserve(&ledger->late, &ledger->late_capacity, bytes)) {
        ledger->late_are_lost = true;
        return;
    }
    memcpy(mempcpy(ledger->late + ledger->late_bytes, change, sizeof(*change)), key,
           change->key_len);
    ledger->late_bytes = bytes;
}

void ledger_changed(struct ledger *ledger, uint64_t index, const void *key, size_t key_len,
                    size_t former_len, size_t value_len)
{
    uint16_t places[RULES_MAX];
    if (former_len == value_len || !ledger_may_match(ledger, key, key_len)) {
        return;
    }
    const size_t n = ledger_match(ledger, key, key_len, places);
    for (size_t i = 0; i < n; i++) {
        struct quota_account *account = &ledger->accounts[places[i]];
        struct quota_amount growth = quota_amount_of(key_len, value_len);
        quota_amount_add(&growth, -1, quota_amount_of(key_len, former_len));
        if (has_passed(account, key, key_len)) {
            quota_amount_add(&account->used, 1, growth);
            /* Keep the usage from going negative. If the index is damaged, the initial count has
             * missed some keys, and their deletion is still subtracted. */
            for (size_t m = 0; m < QUOTA_MEASURES; m++) {
                account->used.of[m] = account->used.of[m] > 0 ? account->used.of[m] : 0;
            }
            ledger->has_changed = true;
        } else if (account == ledger->paging) {
            save_late_change(ledger, &(struct late_change){index, growth, key_len}, key);
        }
    }
}

/* ---- Counting the existing keys, page by page ---- */

void ledger_wake(struct ledger *ledger, struct quota_account *account)
{
    ledger->n_uncounted += account->is_dormant;
    account->is_dormant = false;
}

void ledger_page_begin(struct ledger *ledger, struct quota_account *account,
                       struct tiers_range *range,
                       unsigned char end[static TIERS_LONG_KEY_BYTES_MAX])
{
    const struct rule *rule = account->rule;
    assert(ledger->paging == NULL && !account->is_counted);
    const size_t skip = account->real != NULL ? DOCUMENT_STAGE_BYTES : 0,
                 len = skip + rule->prefix_len;
    assert(len <= TIERS_LONG_KEY_BYTES_MAX);
    ledger->paging = account;
    memcpy(mempcpy(end, DOCUMENT_STAGE, skip), rule->prefix, rule->prefix_len);
    if (account->last_len == 0) {
        memcpy(account->last, end, len);
    }
    range->from = account->last;
    range->from_len = account->last_len > 0 ? account->last_len : len;
    range->to = end;
    range->to_len = len;
    if (len > 0) {
        /* The first key after the prefix. The byte cannot overflow, because prefixes are UTF-8,
         * which has no 0xff. */
        end[len - 1]++;
    }
}

static void rows_add(struct quota_account *account, const struct tiers_range *range)
{
    const struct rule *rule = account->rule;
    for (size_t i = 0; i < range->n; i++) {
        const struct tiers_row *row = &range->rows[i];
        const bool is_again = i == 0 && has_passed(account, row->key, row->key_len);
        if (!is_again && row->key_len >= rule->suffix_len &&
            memcmp((const char *)row->key + row->key_len - rule->suffix_len, rule->suffix,
                   rule->suffix_len) == 0) {
            quota_amount_add(&account->used, 1, quota_amount_of(row->key_len, row->value_len));
        }
    }
    if (range->more) {
        account->last_len = range->rows[range->n - 1].key_len;
        memcpy(account->last, range->rows[range->n - 1].key, account->last_len);
    }
    account->is_counted = !range->more;
}

static void add_late_changes(const struct ledger *ledger, struct quota_account *account,
                             uint64_t seen_index)
{
    for (size_t at = 0; at < ledger->late_bytes;) {
        struct late_change change;
        memcpy(&change, ledger->late + at, sizeof(change));
        at += sizeof(change);
        if (change.index > seen_index && has_passed(account, ledger->late + at, change.key_len)) {
            quota_amount_add(&account->used, 1, change.growth);
        }
        at += change.key_len;
    }
}

void ledger_page_end(struct ledger *ledger, const struct tiers_range *range)
{
    struct quota_account *account = ledger->paging;
    assert(account != NULL);
    if (range != NULL && !ledger->late_are_lost) {
        rows_add(account, range);
        add_late_changes(ledger, account, range->position.index);
        ledger->n_uncounted -= account->is_counted;
        ledger->has_changed = true;
    }
    free(ledger->late);
    ledger->late = NULL;
    ledger->late_bytes = ledger->late_capacity = 0;
    ledger->late_are_lost = false;
    ledger->paging = NULL;
}
