/* Role sets of one name, and the eviction of users. */
#include "unit/state/grants/story.h"

#include "state/grants/issuer.h"

#include <stdio.h>

static void issuer_add(const char *name)
{
    CHANGE(GRANTS_ISSUER_SET, name, .settings = "{\"url\":\"https://ci\",\"audience\":\"a\"}");
}

static void role_add(const char *name)
{
    CHANGE(GRANTS_ROLE_ADD, name);
    CHANGE(GRANTS_ROLE_TRUST, name, .issuer = "ci", .claims = "{\"a\":\"b\"}");
}

/* Signs in with one role, and returns the identity of the session. */
static struct grants_identity sign_in(enum grants_signer signer, const char *name, const char *role)
{
    char secret[32];
    snprintf(secret, sizeof(secret), "%zu", (size_t)present->version);
    CHANGE(GRANTS_SIGN_IN, name, ROLE(role), .password = secret, .signer = signer,
           .issuer_version = grants_issuer_of(present, name)->version);
    const struct issuer_roles roles = {.n = 1, .names = {role}};
    struct grants_identity identity = certified(name);
    identity.kind = GRANTS_IDENTITY_PASSWORD;
    identity.proof = issuer_roles_set(&roles, grants_user(present, name))->password_id;
    return identity;
}

static struct grants_identity job_sign_in(const char *role)
{
    return sign_in(GRANTS_SIGNER_MACHINE, "ci:main", role);
}

static void expect_only_role(const struct grants_identity *identity, const char *role)
{
    struct grants_held_rights held;
    assert_true(grants_identity_rights(present, identity, &held));
    assert_int_equal(held.n, 1);
    assert_string_equal(held.roles[0]->item.name, role);
}

static void roles_add(void)
{
    issuer_add("ci");
    role_add("prod");
    role_add("stage");
    role_add("test");
}

STORY(jobs_of_one_name_keep_their_own_roles)
{
    roles_add();
    const struct grants_identity prod = job_sign_in("prod"), stage = job_sign_in("stage");
    const struct grants_identity test = job_sign_in("test");
    assert_int_equal(job_sign_in("prod").proof, prod.proof);
    expect_only_role(&prod, "prod");
    expect_only_role(&stage, "stage");
    expect_only_role(&test, "test");

    CHANGE(GRANTS_ROLE_DISTRUST, "test", .issuer = "ci");
    assert_false(grants_identity_holds(present, &test));
    expect_only_role(&stage, "stage");
    CHANGE(GRANTS_ROLE_REMOVE, "prod");
    assert_false(grants_identity_holds(present, &prod));
    expect_only_role(&stage, "stage");
    CHANGE(GRANTS_ROLE_DISTRUST, "stage", .issuer = "ci");
    assert_null(grants_user(present, "ci:main"));
}

STORY(a_person_has_one_role_set)
{
    roles_add();
    const struct grants_identity prod = job_sign_in("prod"), stage = job_sign_in("stage");
    sign_in(GRANTS_SIGNER_PERSON, "ci:main", "prod");
    expect_only_role(&prod, "prod");
    assert_false(grants_identity_holds(present, &stage));
}

STORY(a_sign_out_outlasts_changes_of_role_sets)
{
    roles_add();
    struct grants_identity prod = job_sign_in("prod");
    prod.session = 7;
    CHANGE(GRANTS_SIGN_OUT, "ci:main", .session = prod.session);
    job_sign_in("stage");
    assert_false(grants_identity_holds(present, &prod));
    sign_in(GRANTS_SIGNER_PERSON, "ci:main", "prod");
    assert_false(grants_identity_holds(present, &prod));
    prod.session = 8;
    assert_true(grants_identity_holds(present, &prod));
}

STORY(the_oldest_role_set_makes_room)
{
    roles_add();
    const struct grants_identity prod = job_sign_in("prod"), stage = job_sign_in("stage");
    for (int i = 1; i < GRANTS_USER_SETS_MAX; i++) {
        char role[16];
        snprintf(role, sizeof(role), "%d", i);
        role_add(role);
        expect_only_role(&prod, "prod");
        job_sign_in(role);
    }
    assert_false(grants_identity_holds(present, &prod));
    expect_only_role(&stage, "stage");
}

static bool is_at_risk(const char *name)
{
    return issuer_user_is_at_risk(present, grants_issuer_of(present, name),
                                  grants_user(present, name));
}

STORY(the_largest_issuer_loses_its_least_recent_user)
{
    roles_add();
    issuer_add("corp");
    sign_in(GRANTS_SIGNER_PERSON, "corp:ann", "prod");
    for (int i = 1; i < ISSUER_USERS_MAX; i++) {
        char name[16];
        snprintf(name, sizeof(name), "ci:%d", i);
        sign_in(GRANTS_SIGNER_MACHINE, name, "test");
        assert_true(i != 100 || !is_at_risk("ci:1"));
    }
    assert_true(is_at_risk("ci:1"));
    CHANGE(GRANTS_SIGN_IN_AGAIN, "ci:1");
    assert_false(is_at_risk("ci:1"));
    assert_string_equal(present->evicted, "");
    job_sign_in("test");
    assert_string_equal(present->evicted, "ci:2");
    assert_null(grants_user(present, "ci:2"));
    assert_int_equal(present->users.n, ISSUER_USERS_MAX);
    assert_int_equal(TRY(GRANTS_SIGN_IN_AGAIN, "ci:2"), GRANTS_NO_USER);
}
