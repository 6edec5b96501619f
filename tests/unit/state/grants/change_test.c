/* Changes of users and roles, and their rows. */
#include "story.h"

#include <stdio.h>

STORY(the_first_administrator_turns_the_checks_on)
{
    CHANGE(GRANTS_USER_SET, "web", .enables = true);
    assert_false(present->enabled);
    assert_int_equal(TRY(GRANTS_ENABLE), GRANTS_NO_ADMIN);
    CHANGE(GRANTS_USER_SET, GRANTS_ANONYMOUS, ROLE(GRANTS_ROOT), .enables = true);
    assert_false(present->enabled);
    CHANGE(GRANTS_USER_SET, "ann", ROLE(GRANTS_ROOT), .password = "hash", .enables = true);
    assert_true(present->enabled);
    CHANGE(GRANTS_DISABLE, .enables = true);
    CHANGE(GRANTS_USER_SET, "bob", ROLE(GRANTS_ROOT), .enables = true);
    assert_false(present->enabled);
    assert_int_equal(present->version, 5);
}

STORY(no_change_removes_the_last_administrator)
{
    CHANGE(GRANTS_ROLE_ADD, "boss", .rights = GRANTS_RIGHT_ADMIN);
    CHANGE(GRANTS_USER_ADD, "ann", ROLE("boss"), .password = "hash", .enables = true);
    assert_int_equal(TRY(GRANTS_USER_REMOVE, "ann"), GRANTS_NO_ADMIN);
    assert_int_equal(TRY(GRANTS_USER_REVOKE, "ann", ROLE("boss")), GRANTS_NO_ADMIN);
    assert_int_equal(TRY(GRANTS_ROLE_REMOVE, "boss"), GRANTS_NO_ADMIN);
    assert_int_equal(TRY(GRANTS_ROLE_SET, "boss"), GRANTS_NO_ADMIN);
    assert_int_equal(TRY(GRANTS_ROLE_REVOKE, "boss", .rights = GRANTS_RIGHT_ADMIN),
                     GRANTS_NO_ADMIN);
    CHANGE(GRANTS_USER_ADD, "bob", .adds_root = true);
    CHANGE(GRANTS_USER_REMOVE, "ann", .certified = GRANTS_ROOT);
}

STORY(a_role_that_is_added_again_has_no_users)
{
    CHANGE(GRANTS_ROLE_ADD, "app");
    CHANGE(GRANTS_USER_ADD, "ann", ROLE("app"), .password = "hash");
    CHANGE(GRANTS_USER_ADD, "bob", ROLE("app"));
    CHANGE(GRANTS_ROLE_REMOVE, "app");
    CHANGE(GRANTS_ROLE_ADD, "app");
    assert_int_equal(grants_user(present, "ann")->n_roles + grants_user(present, "bob")->n_roles,
                     0);
    assert_string_equal(grants_user(present, "ann")->password, "hash");
}

STORY(each_mistake_has_its_refusal)
{
    const struct grants_token token = {.digest = {1}}, other = {.digest = {2}};
    const struct grant backwards = {
        GRANT_KEYS, GRANTS_RIGHT_READ, (const void *)"b", (const void *)"a", 1, 1};
    CHANGE(GRANTS_USER_ADD, "ann");
    CHANGE(GRANTS_USER_ADD, "bob");
    CHANGE(GRANTS_ROLE_ADD, "app");
    CHANGE(GRANTS_TOKEN_ADD, "ann", .token = &token);
    assert_int_equal(TRY(GRANTS_USER_ADD, "ann"), GRANTS_USER_EXISTS);
    assert_int_equal(TRY(GRANTS_USER_UPDATE, "eve"), GRANTS_NO_USER);
    assert_int_equal(TRY(GRANTS_USER_ADD, "a\nb"), GRANTS_INVALID);
    assert_int_equal(TRY(GRANTS_USER_GRANT, "ann", ROLE("none")), GRANTS_NO_ROLE);
    assert_int_equal(TRY(GRANTS_USER_REVOKE, "ann", ROLE("app")), GRANTS_ROLE_NOT_HELD);
    assert_int_equal(TRY(GRANTS_USER_SET, GRANTS_ANONYMOUS, .password = "hash"), GRANTS_BUILT_IN);
    assert_int_equal(TRY(GRANTS_TOKEN_ADD, "bob", .token = &token), GRANTS_TOKEN_EXISTS);
    assert_int_equal(TRY(GRANTS_TOKEN_REMOVE, "ann", .token = &other), GRANTS_NO_TOKEN);
    assert_int_equal(TRY(GRANTS_ROLE_ADD, "app"), GRANTS_ROLE_EXISTS);
    assert_int_equal(TRY(GRANTS_ROLE_SET, GRANTS_ROOT), GRANTS_BUILT_IN);
    assert_int_equal(TRY(GRANTS_ROLE_GRANT, "app", .grants = &backwards, .n_grants = 1),
                     GRANTS_INVALID);
    assert_int_equal(TRY(GRANTS_ROLE_REVOKE, "app", .grants = &backwards, .n_grants = 1),
                     GRANTS_NO_GRANT);
    assert_int_equal(present->version, 4);
}

STORY(tokens_are_bounded)
{
    CHANGE(GRANTS_USER_ADD, "ann");
    for (unsigned char i = 0; i <= GRANTS_USER_TOKENS_MAX; i++) {
        const struct grants_token token = {.digest = {(unsigned char)(i * 37)}};
        assert_int_equal(TRY(GRANTS_TOKEN_ADD, "ann", .token = &token),
                         i < GRANTS_USER_TOKENS_MAX ? GRANTS_ACCEPTED : GRANTS_TOO_MANY);
        assert_int_equal(grants_token(present, token.digest) != NULL, i < GRANTS_USER_TOKENS_MAX);
    }
}

static int row_copy(void *draft, enum grants_kind kind, const char *name, const char *row)
{
    return grants_draft_set(draft, kind, name, row, row != NULL ? strlen(row) : 0);
}

static int row_print(void *file, enum grants_kind kind, const char *name, const char *row)
{
    fprintf(file, "%c%s=%s\n", kind, name, row);
    return 0;
}

static char *rows_of(const struct grants *grants)
{
    char *text;
    size_t n;
    FILE *file = open_memstream(&text, &n);
    grants_differences(grants_empty(), grants, row_print, file);
    fclose(file);
    return text;
}

STORY(the_rows_that_differ_make_the_same_grants)
{
    const struct grant binary = {
        GRANT_KEYS, GRANTS_RIGHT_READ, (const void *)"\0\xff", (const void *)"\xff", 2, 1};
    const struct grants_change changes[] = {
        {GRANTS_ROLE_ADD, "app", .grants = &binary, .n_grants = 1},
        {GRANTS_USER_ADD, "zoë", ROLE("app"), .password = "hash"},
        {GRANTS_USER_ADD, "ann", ROLE(GRANTS_ROOT), .password = "hash", .enables = true},
        {GRANTS_USER_ADD, "max", ROLE("app")},
        {GRANTS_ROLE_REMOVE, .name = "app"},
        {GRANTS_USER_REMOVE, .name = "max"},
    };
    struct grants *stored = grants_draft(grants_empty());
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        struct grants *before = grants_retain(present);
        assert_int_equal(story_change(changes[i]), GRANTS_ACCEPTED);
        assert_int_equal(grants_differences(before, present, row_copy, stored), 0);
        grants_release(before);
        char *wanted = rows_of(present), *got = rows_of(stored);
        assert_string_equal(got, wanted);
        free(wanted);
        free(got);
    }
    assert_true(stored->enabled);
    grants_release(stored);
}

STORY(a_change_with_an_unknown_right_is_not_decoded)
{
    const struct grants_change change = {GRANTS_ROLE_SET, .name = "app",
                                         .rights =
                                             GRANTS_RIGHT_MONITOR | (GRANTS_RIGHT_SCHEMA << 1)};
    char *text = grants_change_encode(&change);
    assert_null(grants_change_decode(text, strlen(text)));
    free(text);
    assert_int_equal(story_change(change), GRANTS_INVALID);
}
