/* The table of tokens follows the changes of users, and a change compares few digests and names. */
#include "unit/state/grants/story.h"

#include "lib/random.h"

#include <stdio.h>

static size_t n_comparisons;

int compare_real(const void *a, const void *b, size_t n) __asm__("__real_memcmp");
int compare_counted(const void *a, const void *b, size_t n) __asm__("__wrap_memcmp");
int compare_counted(const void *a, const void *b, size_t n)
{
    n_comparisons += n == GRANTS_DIGEST_BYTES;
    return compare_real(a, b, n);
}

static size_t n_name_comparisons;

int names_real(const char *a, const char *b) __asm__("__real_strcmp");
int names_counted(const char *a, const char *b) __asm__("__wrap_strcmp");
int names_counted(const char *a, const char *b)
{
    n_name_comparisons++;
    return names_real(a, b);
}

/* Adds users with a token each. Returns the comparisons of digests for the last one. */
static size_t users_add(struct random *random, unsigned from, unsigned to)
{
    for (unsigned i = from; i < to; i++) {
        struct grants_token token = {0};
        char name[32];
        snprintf(name, sizeof(name), "user%u", i);
        random_fill(random, token.digest, sizeof(token.digest));
        n_comparisons = n_name_comparisons = 0;
        CHANGE(GRANTS_USER_ADD, name, ROLE("app"));
        CHANGE(GRANTS_TOKEN_ADD, name, .token = &token);
    }
    return n_comparisons;
}

STORY(a_new_token_costs_little_more_among_ten_times_the_users)
{
    struct random random;
    random_init(&random, random_seed());
    CHANGE(GRANTS_ROLE_ADD, "app");
    CHANGE(GRANTS_USER_ADD, "zoe", ROLE(GRANTS_ROOT), .password = "hash", .enables = true);
    const size_t few = users_add(&random, 0, 100), few_names = n_name_comparisons;
    const size_t many = users_add(&random, 100, 1000);
    assert_in_range(n_name_comparisons, 1, 2 * few_names);
    assert_in_range(few, 1, 20);
    assert_in_range(many, 1, 2 * few);
}

static void table_check(void)
{
    size_t n = 0;
    uint64_t first_ms = 0;
    for (size_t i = 0; i < present->users.n; i++) {
        const struct grants_user *user = grants_user_at(present, i);
        for (size_t k = 0; k < user->n_tokens; k++, n++) {
            const struct grants_token *token = &user->tokens[k];
            const struct grants_token_place *place = grants_token(present, token->digest);
            assert_true(place != NULL && place->token == token && place->user == user);
            if (token->expires_ms != 0 && (first_ms == 0 || token->expires_ms < first_ms)) {
                first_ms = token->expires_ms;
            }
        }
    }
    assert_int_equal(present->n_tokens, n);
    assert_int_equal(present->first_expiry_ms, first_ms);
    for (size_t i = 1; i < n; i++) {
        assert_true(grants_token_id(present->tokens[i - 1].token) <
                    grants_token_id(present->tokens[i].token));
    }
}

STORY(the_table_has_exactly_the_tokens_of_the_users)
{
    static const char *const names[] = {"ann", "bob", "eve", "max", "zoe"};
    static const enum grants_verb verbs[] = {
        GRANTS_USER_ADD,  GRANTS_USER_ADD,  GRANTS_USER_REMOVE,  GRANTS_TOKEN_ADD,
        GRANTS_TOKEN_ADD, GRANTS_TOKEN_ADD, GRANTS_TOKEN_REMOVE, GRANTS_TOKEN_REMOVE};
    struct random random;
    size_t n_refused = 0;
    random_init(&random, random_seed());
    for (size_t round = 0; round < 5000; round++) {
        struct grants_token token = {.expires_ms = random_below(&random, 8)};
        token.digest[0] = (unsigned char)random_below(&random, 24);
        token.digest[GRANTS_DIGEST_BYTES - 1] = (unsigned char)random_below(&random, 2);
        const enum grants_verb verb = verbs[random_below(&random, 8)];
        const bool has_token = verb == GRANTS_TOKEN_ADD || verb == GRANTS_TOKEN_REMOVE;
        n_refused += TRY(verb, names[random_below(&random, 5)],
                         .token = has_token ? &token : NULL) == GRANTS_TOKEN_EXISTS;
        table_check();
    }
    assert_true(n_refused > 0);
}
