/* authorize(), beside a model that knows each key. */
#include "story.h"

#include "lib/random.h"
#include "state/grants/grant_walk.h"

static const struct grants_scope cluster = {.shape = GRANTS_SCOPE_CLUSTER};

static enum grants_verdict verdict(struct grants_identity identity, unsigned rights,
                                   struct grants_scope scope)
{
    return authorize(present, &identity, rights, scope);
}

STORY(only_strangers_are_checked_until_there_is_an_administrator)
{
    const struct grants_identity local = {.kind = GRANTS_IDENTITY_WRONG, .trusted = true},
                                 stranger = {0};
    assert_int_equal(verdict(local, GRANTS_RIGHT_ADMIN, cluster), GRANTS_VERDICT_ALLOWED);
    assert_int_equal(verdict(stranger, GRANTS_RIGHT_READ, grants_scope_key("k", 1)),
                     GRANTS_VERDICT_UNKNOWN);
    assert_int_equal(verdict(certified("ann"), GRANTS_RIGHT_READ, grants_scope_key("k", 1)),
                     GRANTS_VERDICT_DENIED);
    assert_int_equal(verdict(certified(GRANTS_ROOT), GRANTS_RIGHT_ADMIN, cluster),
                     GRANTS_VERDICT_ALLOWED);
    CHANGE(GRANTS_USER_ADD, "ann", ROLE(GRANTS_ROOT), .password = "hash", .enables = true);
    assert_int_equal(verdict(local, GRANTS_RIGHT_READ, grants_scope_key("k", 1)),
                     GRANTS_VERDICT_UNKNOWN);
    assert_int_equal(verdict(certified(GRANTS_ROOT), GRANTS_RIGHT_ADMIN, cluster),
                     GRANTS_VERDICT_DENIED);
    assert_int_equal(verdict(certified("ann"), GRANTS_RIGHT_JOIN, cluster), GRANTS_VERDICT_ALLOWED);
}

STORY(only_a_trusted_root_founds_again_without_an_administrator)
{
    struct grants_identity root = certified(GRANTS_ROOT), ann = certified("ann");
    CHANGE(GRANTS_USER_ADD, "ann", ROLE(GRANTS_ROOT), .password = "hash", .enables = true);
    assert_int_equal(grants_draft_set(present, GRANTS_ROW_USER, "ann", NULL, 0), 0);
    assert_int_equal(verdict(root, GRANTS_RIGHT_ADMIN, cluster), GRANTS_VERDICT_DENIED);
    root.trusted = ann.trusted = true;
    assert_int_equal(verdict(root, GRANTS_RIGHT_ADMIN, cluster), GRANTS_VERDICT_ALLOWED);
    assert_int_equal(verdict(ann, GRANTS_RIGHT_ADMIN, cluster), GRANTS_VERDICT_DENIED);
    assert_int_equal(
        verdict((struct grants_identity){.trusted = true}, GRANTS_RIGHT_ADMIN, cluster),
        GRANTS_VERDICT_UNKNOWN);
    CHANGE(GRANTS_USER_ADD, "bob", ROLE(GRANTS_ROOT));
    assert_int_equal(verdict(root, GRANTS_RIGHT_ADMIN, cluster), GRANTS_VERDICT_DENIED);
}

STORY(a_node_monitors_and_joins_under_its_own_name_only)
{
    struct grants_identity node = certified("ann");
    node.kind = GRANTS_IDENTITY_NODE;
    CHANGE(GRANTS_USER_ADD, "ann", ROLE(GRANTS_ROOT), .password = "hash", .enables = true);
    assert_int_equal(verdict(node, GRANTS_RIGHT_MONITOR, cluster), GRANTS_VERDICT_ALLOWED);
    assert_int_equal(
        verdict(node, GRANTS_RIGHT_JOIN,
                (struct grants_scope){GRANTS_SCOPE_NODE, .from = "ann", .from_len = 3}),
        GRANTS_VERDICT_ALLOWED);
    assert_int_equal(
        verdict(node, GRANTS_RIGHT_JOIN,
                (struct grants_scope){GRANTS_SCOPE_NODE, .from = "anna", .from_len = 4}),
        GRANTS_VERDICT_DENIED);
    assert_int_equal(verdict(node, GRANTS_RIGHT_READ, grants_scope_key("k", 1)),
                     GRANTS_VERDICT_DENIED);
    assert_int_equal(verdict(node, GRANTS_RIGHT_ADMIN, cluster), GRANTS_VERDICT_DENIED);
}

STORY(an_identity_ends_with_its_token_or_password)
{
    const struct grants_token token = {.digest = {7}};
    CHANGE(GRANTS_USER_ADD, "ann", ROLE(GRANTS_ROOT), .password = "first");
    CHANGE(GRANTS_TOKEN_ADD, "ann", .token = &token);
    const struct grants_identity by_token = {
        .kind = GRANTS_IDENTITY_TOKEN, .proof = grants_token_id(&token), .name = "ann"};
    const struct grants_identity by_password = {.kind = GRANTS_IDENTITY_PASSWORD,
                                                .proof = grants_user(present, "ann")->password_id,
                                                .name = "ann"};
    assert_int_equal(verdict(by_password, GRANTS_RIGHT_ADMIN, cluster), GRANTS_VERDICT_ALLOWED);
    CHANGE(GRANTS_USER_UPDATE, "ann", .password = "second");
    assert_int_equal(verdict(by_password, GRANTS_RIGHT_SELF, cluster), GRANTS_VERDICT_UNKNOWN);
    assert_int_equal(verdict(by_token, GRANTS_RIGHT_ADMIN, cluster), GRANTS_VERDICT_ALLOWED);
    CHANGE(GRANTS_TOKEN_REMOVE, "ann", .token = &token);
    assert_int_equal(verdict(by_token, GRANTS_RIGHT_SELF, cluster), GRANTS_VERDICT_UNKNOWN);
}

/* ---- Ranges ---- */

/* Bounds are single letters, and the last one stands for no end. */
#define LETTERS 10
static const unsigned char letters[] = "abcdefghij";

static struct grants_scope range_of(size_t from, size_t to)
{
    return grants_scope_keys(&letters[from], 1, &letters[to], to < LETTERS);
}

static void roles_invent(struct random *random, unsigned ret_rights[LETTERS])
{
    static const char *const roles[] = {"one", "two", "everybody's", "nobody's"};
    memset(ret_rights, 0, LETTERS * sizeof(*ret_rights));
    for (size_t r = 0; r < 4; r++) {
        struct grant grants[3];
        const size_t n = random_below(random, 4);
        for (size_t i = 0; i < n; i++) {
            const size_t from = (3 * i + random_below(random, 3)) % LETTERS; /* No range twice */
            const size_t to =
                from + 1 + random_below(random, LETTERS - from) / (1 + random_below(random, 3));
            grants[i] = (struct grant){random_below(random, 5) == 0 ? GRANT_SERVICES : GRANT_KEYS,
                                       1 + (unsigned)random_below(random, 3),
                                       &letters[from],
                                       &letters[to],
                                       1,
                                       to < LETTERS};
            for (size_t k = from; k < to && r < 3 && grants[i].space == GRANT_KEYS; k++) {
                ret_rights[k] |= grants[i].rights;
            }
        }
        CHANGE(GRANTS_ROLE_SET, roles[r], .grants = grants, .n_grants = n);
    }
    CHANGE(GRANTS_USER_SET, "ann", .roles = roles, .n_roles = 2);
    CHANGE(GRANTS_USER_SET, GRANTS_ANONYMOUS, .roles = &roles[2], .n_roles = 1);
}

/* A bit for each letter that the parts of the range have. */
static unsigned parts_walk(const struct grants_identity *identity, unsigned rights,
                           struct grants_scope range)
{
    struct grants_held_rights held;
    struct grant_walk walk = {.held = &held, .rights = rights};
    unsigned found = 0;

    assert_true(grants_identity_rights(present, identity, &held));
    for (struct grants_scope part = range;;) {
        /* A walk that goes on finds the same part as a new one. */
        struct grants_scope alone = part;
        const bool has_part = grant_walk_part(&walk, &part);
        assert_int_equal(authorize_part(present, identity, rights, &alone), has_part);
        if (!has_part) {
            break;
        }
        assert_true(alone.from == part.from && alone.to == part.to);
        const size_t to = part.to_len > 0 ? (size_t)(*(const char *)part.to - 'a') : LETTERS;
        const unsigned bits = (1u << to) - (1u << (*(const char *)part.from - 'a'));
        assert_true(bits != 0 && (found & (bits | bits >> 1)) == 0); /* Parts do not even touch */
        found |= bits;
        if (part.to_len == 0) {
            break;
        }
        part = grants_scope_keys(part.to, part.to_len, range.to, range.to_len);
    }
    return found;
}

STORY(ranges_and_their_parts_are_as_the_keys_in_them)
{
    struct random random = random_new();
    const struct grants_identity ann = certified("ann");
    for (int round = 0; round < 300; round++) {
        unsigned held[LETTERS];
        roles_invent(&random, held);
        const unsigned rights = 1 + (unsigned)random_below(&random, 3);
        unsigned allowed = 0;
        for (size_t k = 0; k < LETTERS; k++) {
            const unsigned char key[] = {letters[k], 'x'};
            allowed |= (held[k] & rights) != 0 ? 1u << k : 0;
            assert_int_equal(verdict(ann, rights, grants_scope_key(key, 1 + round % 2)) ==
                                 GRANTS_VERDICT_ALLOWED,
                             allowed >> k);
        }
        assert_int_equal(verdict(ann, rights, (struct grants_scope){.shape = GRANTS_SCOPE_SOME}) ==
                             GRANTS_VERDICT_ALLOWED,
                         allowed != 0);
        for (size_t from = 0; from < LETTERS; from++) {
            for (size_t to = from + 1; to <= LETTERS; to++) {
                const unsigned asked = (1u << to) - (1u << from);
                assert_int_equal(verdict(ann, rights, range_of(from, to)) == GRANTS_VERDICT_ALLOWED,
                                 (allowed & asked) == asked);
                assert_int_equal(parts_walk(&ann, rights, range_of(from, to)), allowed & asked);
            }
        }
    }
}
