/* Searches the table of tokens, and derives it from that of the previous snapshot. Only the tokens of changed users
 * are sorted and searched for. The stretches between them are copied. */
#include "state/grants/token_table.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/container.h"
#include "state/grants/comparison.h"

#include <stdlib.h>
#include <string.h>

struct places {
    struct grants_token_place *places;
    size_t n;
};

static int place_order(const void *a, const void *b)
{
    return memcmp(((const struct grants_token_place *)a)->token->digest,
                  ((const struct grants_token_place *)b)->token->digest, GRANTS_DIGEST_BYTES);
}

/* Returns the position of the first token whose digest is not below `digest`. */
static size_t place_find(const struct grants *grants,
                         const unsigned char digest[GRANTS_DIGEST_BYTES])
{
    size_t low = 0, high = grants->n_tokens;
    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (memcmp(grants->tokens[middle].token->digest, digest, GRANTS_DIGEST_BYTES) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Finds a token by the digest of its secret. The search is not constant-time, but its timing
 * reveals only something about digests, which does not help to find a secret. */
const struct grants_token_place *grants_token(const struct grants *grants,
                                              const unsigned char digest[GRANTS_DIGEST_BYTES])
{
    const size_t i = place_find(grants, digest);
    if (i == grants->n_tokens ||
        memcmp(grants->tokens[i].token->digest, digest, GRANTS_DIGEST_BYTES) != 0) {
        return NULL;
    }
    return &grants->tokens[i];
}

uint64_t grants_token_id(const struct grants_token *token)
{
    return bytes_big_endian_get(token->digest, 8);
}

/* Adds the tokens of a user, which may be NULL. Returns false if memory runs out. */
static bool places_add(struct places *list, const struct grants_item *item)
{
    const struct grants_user *user =
        item != NULL ? container_of(item, struct grants_user, item) : NULL;
    if (user == NULL || user->n_tokens == 0) {
        return true;
    }
    if (!array_resize(&list->places, list->n + user->n_tokens)) {
        return false;
    }
    for (size_t i = 0; i < user->n_tokens; i++) {
        list->places[list->n++] = (struct grants_token_place){&user->tokens[i], user};
    }
    return true;
}

/* Lists the tokens of the users that only `before` has, and of those that only `after` has. Both
 * lists are sorted. Returns false if memory runs out. */
static bool changes_list(const struct grants *before, const struct grants *after,
                         struct places *removed, struct places *added)
{
    struct grants_comparison users = {.before = &before->users, .after = &after->users};
    const struct grants_item *old, *new;
    while (grants_comparison_next(&users, &old, &new)) {
        if (!places_add(removed, old) || !places_add(added, new)) {
            return false;
        }
    }
    if (removed->n > 0) {
        qsort(removed->places, removed->n, sizeof(*removed->places), place_order);
    }
    if (added->n > 0) {
        qsort(added->places, added->n, sizeof(*added->places), place_order);
    }
    return true;
}

/* Appends the tokens of `before` at the positions [from, to) to the draft's table. */
static void stretch_copy(struct grants *draft, const struct grants *before, size_t from, size_t to)
{
    if (from < to) {
        memcpy(&draft->tokens[draft->n_tokens], &before->tokens[from],
               (to - from) * sizeof(*draft->tokens));
        draft->n_tokens += to - from;
    }
}

static void tables_merge(struct grants *draft, const struct grants *before,
                         const struct places *removed, const struct places *added)
{
    size_t copied = 0;
    for (size_t r = 0, a = 0; r < removed->n || a < added->n;) {
        const bool removes =
            a == added->n ||
            (r < removed->n && place_order(&removed->places[r], &added->places[a]) <= 0);
        const struct grants_token_place *next = removes ? &removed->places[r] : &added->places[a];
        const size_t place = place_find(before, next->token->digest);
        stretch_copy(draft, before, copied, place);
        copied = place > copied ? place : copied;
        if (removes) {
            copied++;
            r++;
        } else {
            draft->tokens[draft->n_tokens++] = *next;
            a++;
        }
    }
    stretch_copy(draft, before, copied, before->n_tokens);
}

/* Whether another token of the table has the same id as this one. */
static bool is_id_shared(const struct grants *grants, const struct grants_token *token)
{
    const size_t place = place_find(grants, token->digest);
    const uint64_t id = grants_token_id(token);
    return (place > 0 && grants_token_id(grants->tokens[place - 1].token) == id) ||
           (place + 1 < grants->n_tokens && grants_token_id(grants->tokens[place + 1].token) == id);
}

/* Returns the earliest of `first_ms` and the tokens' expiries. 0 means never. */
static uint64_t first_expiry(uint64_t first_ms, const struct grants_token_place *places, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const uint64_t expires_ms = places[i].token->expires_ms;
        if (expires_ms != 0 && (first_ms == 0 || expires_ms < first_ms)) {
            first_ms = expires_ms;
        }
    }
    return first_ms;
}

/* Looks at all tokens only if one that expired first is gone, and no added one takes its place. */
static uint64_t first_expiry_after(const struct grants *draft, const struct grants *before,
                                   const struct places *removed, const struct places *added)
{
    const uint64_t old_ms = before->first_expiry_ms;
    const uint64_t added_ms = first_expiry(0, added->places, added->n);
    const bool is_gone = old_ms != 0 && first_expiry(0, removed->places, removed->n) == old_ms;
    if (is_gone && (added_ms == 0 || added_ms > old_ms)) {
        return first_expiry(0, draft->tokens, draft->n_tokens);
    }
    return first_expiry(old_ms, added->places, added->n);
}

bool token_table_derive(struct grants *draft, const struct grants *before)
{
    struct places removed = {0}, added = {0};
    const bool is_done = changes_list(before, draft, &removed, &added) &&
                         array_resize(&draft->tokens, before->n_tokens + added.n + 1);
    if (is_done) {
        tables_merge(draft, before, &removed, &added);
        draft->first_expiry_ms = first_expiry_after(draft, before, &removed, &added);
        for (size_t i = 0; i < added.n; i++) {
            draft->has_token_twice |= is_id_shared(draft, added.places[i].token);
        }
    }
    free(removed.places);
    free(added.places);
    return is_done;
}
