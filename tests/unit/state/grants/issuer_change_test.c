/* Issuers, their trusts and their users. */
#include "unit/state/grants/story.h"

#include "state/grants/issuer.h"

#include <stdio.h>

#define SETTINGS .settings = "{\"url\":\"https://ci\",\"audience\":\"a\"}"

static void issuer_add(void)
{
    CHANGE(GRANTS_ROLE_ADD, "shop");
    CHANGE(GRANTS_ISSUER_SET, "ci", SETTINGS);
    CHANGE(GRANTS_ROLE_TRUST, "shop", .issuer = "ci",
           .claims = "{\"groups\":\"shop\",\"id\":\"7\"}");
    CHANGE(GRANTS_ROLE_TRUST, GRANTS_ROOT, .issuer = "ci", .claims = "{\"admin\":\"true\"}");
}

static void sign_in(const char *name, const char *role, const char *secret)
{
    CHANGE(GRANTS_SIGN_IN, name, ROLE(role), .password = secret,
           .issuer_version = grants_issuer(present, "ci")->version);
}

static size_t roles_count(const char *text)
{
    json_t *claims = json_loads(text, 0, NULL);
    struct issuer_roles roles;
    assert_true(issuer_roles_find(present, grants_issuer(present, "ci"), claims, &roles));
    json_decref(claims);
    return roles.n;
}

STORY(all_claims_of_a_trust_must_match)
{
    issuer_add();
    assert_int_equal(roles_count("{\"groups\":\"shop\"}"), 0);
    assert_int_equal(roles_count("{\"groups\":[[\"shop\"]],\"id\":7,\"admin\":false}"), 0);
    assert_int_equal(roles_count("{\"groups\":[\"x\",\"shop\"],\"id\":7}"), 1);
    assert_int_equal(roles_count("{\"groups\":\"shop\",\"id\":\"7\",\"admin\":true}"), 2);
    assert_int_equal(TRY(GRANTS_ROLE_TRUST, "shop", .issuer = "ci", .claims = "{}"),
                     GRANTS_INVALID);
}

STORY(only_a_marked_trust_follows_a_pointer)
{
    static const char nested[] = "{\"k8s.io\":{\"a/b\":[\"x\"]}}";
    issuer_add();
    CHANGE(GRANTS_ROLE_TRUST, "shop", .issuer = "ci", .claims = "{\"/k8s.io/a~1b\":\"x\"}");
    assert_int_equal(roles_count(nested), 0);
    assert_int_equal(roles_count("{\"/k8s.io/a~1b\":\"x\"}"), 1);
    CHANGE(GRANTS_ROLE_TRUST, "shop", .issuer = "ci", .claims = "{\"/k8s.io/a~1b\":\"x\"}",
           .settings = "{\"nested\":true}");
    assert_int_equal(roles_count(nested), 1);
    assert_int_equal(roles_count("{\"k8s.io\":{\"a\":{\"b\":\"x\"}}}"), 0);
    CHANGE(GRANTS_ROLE_DISTRUST, "shop", .issuer = "ci", .claims = "{\"/k8s.io/a~1b\":\"x\"}");
    assert_int_equal(roles_count(nested), 0);
}

STORY(only_other_roles_replace_the_secret)
{
    issuer_add();
    sign_in("ci:ann", "shop", "first");
    sign_in("ci:ann", "shop", "second");
    assert_string_equal(grants_user(present, "ci:ann")->password, "first");
    sign_in("ci:ann", GRANTS_ROOT, "third");
    assert_string_equal(grants_user(present, "ci:ann")->password, "third");
    assert_int_equal(grants_user(present, "ci:ann")->n_roles, 1);
    assert_false(grants_has_admin(present));
}

STORY(a_sign_in_cannot_land_behind_a_distrust)
{
    issuer_add();
    sign_in("ci:ann", "shop", "secret");
    sign_in("ci:bob", GRANTS_ROOT, "secret");
    const uint64_t version = grants_issuer(present, "ci")->version;
    CHANGE(GRANTS_ROLE_DISTRUST, "shop", .issuer = "ci");
    assert_null(grants_user(present, "ci:ann"));
    assert_non_null(grants_user(present, "ci:bob"));
    assert_int_equal(TRY(GRANTS_SIGN_IN, "ci:ann", ROLE("shop"), .password = "secret",
                         .issuer_version = version),
                     GRANTS_OUTDATED);
    CHANGE(GRANTS_ISSUER_SET, "ci", SETTINGS);
    assert_int_equal(present->users.n, 0);
    assert_int_equal(json_array_size(grants_issuer(present, "ci")->trusts), 1);
}

STORY(a_removed_role_takes_its_trusts_along)
{
    issuer_add();
    sign_in("ci:ann", "shop", "secret");
    CHANGE(GRANTS_ROLE_REMOVE, "shop");
    assert_null(grants_user(present, "ci:ann"));
    CHANGE(GRANTS_ROLE_ADD, "shop");
    assert_int_equal(roles_count("{\"groups\":\"shop\",\"id\":7}"), 0);
}

STORY(an_issuers_names_are_its_own)
{
    CHANGE(GRANTS_USER_ADD, "corp:old");
    assert_int_equal(TRY(GRANTS_ISSUER_SET, "corp", SETTINGS), GRANTS_NAME_TAKEN);
    issuer_add();
    sign_in("ci:ann", GRANTS_ROOT, "secret");
    const struct grants_identity ann = certified("ci:ann"), bob = certified("ci:bob");
    const struct grants_scope cluster = {.shape = GRANTS_SCOPE_CLUSTER};
    assert_int_equal(authorize(present, &ann, GRANTS_RIGHT_ADMIN, cluster), GRANTS_VERDICT_UNKNOWN);
    assert_int_equal(authorize(present, &bob, GRANTS_RIGHT_SELF, cluster), GRANTS_VERDICT_UNKNOWN);
    CHANGE(GRANTS_ISSUER_REMOVE, "ci");
    assert_null(grants_user(present, "ci:ann"));
}

STORY(the_oldest_user_makes_room)
{
    issuer_add();
    sign_in("ci:oldest", "shop", "secret");
    for (int i = 0; i < ISSUER_USERS_MAX; i++) {
        char name[16];
        snprintf(name, sizeof(name), "ci:%d", i);
        sign_in(name, "shop", "secret");
    }
    assert_int_equal(present->users.n, ISSUER_USERS_MAX);
    assert_null(grants_user(present, "ci:oldest"));
    CHANGE(GRANTS_USER_ADD, "local");
}

STORY(issuers_and_trusts_are_limited)
{
    char text[32];
    for (int i = 0; i <= ISSUERS_MAX; i++) {
        snprintf(text, sizeof(text), "%d", i);
        assert_int_equal(TRY(GRANTS_ISSUER_SET, text, SETTINGS),
                         i < ISSUERS_MAX ? GRANTS_ACCEPTED : GRANTS_TOO_MANY_TRUSTS);
    }
    for (int i = 0; i <= ISSUER_TRUSTS_MAX; i++) {
        snprintf(text, sizeof(text), "{\"sub\":\"%d\"}", i);
        assert_int_equal(TRY(GRANTS_ROLE_TRUST, GRANTS_ROOT, .issuer = "0", .claims = text),
                         i < ISSUER_TRUSTS_MAX ? GRANTS_ACCEPTED : GRANTS_TOO_MANY_TRUSTS);
    }
}
