/* Tokens and logins. */
#include "security/token.h"

#include "unit/state/grants/story.h"

static enum identity_kind kind_of(const char *text, uint64_t now_ms)
{
    struct client_identity identity = {0};
    token_identify(present, text, strlen(text), now_ms, &identity);
    assert_string_equal(identity.name, identity.kind == IDENTITY_WRONG ? "" : "ann");
    return identity.kind;
}

static void no_character_can_be_changed(char *text)
{
    for (size_t i = 0; text[i] != '\0'; i++) {
        const char kept = text[i];
        for (const char *other = "AQgw09-_"; *other != '\0'; other++) {
            text[i] = *other;
            assert_true(*other == kept || kind_of(text, 0) == IDENTITY_WRONG);
        }
        text[i] = '\0';
        assert_int_equal(kind_of(text, 0), IDENTITY_WRONG);
        text[i] = kept;
    }
}

static void a_token_is_known_by_its_digest(void **state)
{
    char secret[TOKEN_TEXT_BYTES];
    struct grants_token token = {0};
    assert_true(token_make(secret));
    token_digest(secret, strlen(secret), token.digest);
    CHANGE(GRANTS_USER_ADD, "ann");
    assert_int_equal(kind_of(secret, 0), IDENTITY_WRONG);
    CHANGE(GRANTS_TOKEN_ADD, "ann", .token = &token);
    assert_int_equal(kind_of(secret, UINT64_MAX), IDENTITY_TOKEN);
    assert_null(strstr(grants_user(present, "ann")->item.row, secret));
    no_character_can_be_changed(secret);
}

static void a_login_ends_with_its_time_or_its_password(void **state)
{
    char login[TOKEN_TEXT_BYTES];
    CHANGE(GRANTS_USER_ADD, "ann", .password = "first");
    assert_true(token_make_login(grants_user(present, "ann"), 1000, login));
    assert_int_equal(kind_of(login, 999), IDENTITY_PASSWORD);
    assert_int_equal(kind_of(login, 1000), IDENTITY_WRONG);
    no_character_can_be_changed(login);
    CHANGE(GRANTS_USER_UPDATE, "ann", .password = "second");
    assert_int_equal(kind_of(login, 0), IDENTITY_WRONG);
}

static void a_sliding_login_lasts_while_it_is_used(void **state)
{
    char used[TOKEN_TEXT_BYTES], left[TOKEN_TEXT_BYTES], fixed[TOKEN_TEXT_BYTES];
    login_term_set_ttl(1000);
    CHANGE(GRANTS_USER_ADD, "ann", .password = "first");
    assert_true(token_make_sliding_login(grants_user(present, "ann"), 1000, used));
    assert_true(token_make_sliding_login(grants_user(present, "ann"), 1001, left));
    assert_true(token_make_login(grants_user(present, "ann"), 1000, fixed));
    assert_int_equal(kind_of(left, 900), IDENTITY_PASSWORD);
    for (uint64_t ms = 900; ms <= 9000; ms += 900) {
        assert_int_equal(kind_of(used, ms), IDENTITY_PASSWORD);
        assert_int_equal(kind_of(fixed, ms), ms < 1000 ? IDENTITY_PASSWORD : IDENTITY_WRONG);
    }
    assert_int_equal(kind_of(left, 1900), IDENTITY_WRONG);
    assert_int_equal(kind_of(left, 1901), IDENTITY_WRONG);
    for (uint64_t id = 1; id < 100000; id++) { /* Others log in for one request each */
        login_term_use((struct login_term){10100, id}, 9101);
    }
    assert_int_equal(kind_of(used, 9999), IDENTITY_PASSWORD);
    no_character_can_be_changed(used);
    CHANGE(GRANTS_USER_UPDATE, "ann", .password = "second");
    assert_int_equal(kind_of(used, 9999), IDENTITY_WRONG);
}

static void renewals_end_twelve_hours_after_the_password(void **state)
{
    const uint64_t hour_ms = 3600000;
    char login[TOKEN_TEXT_BYTES];
    CHANGE(GRANTS_USER_ADD, "ann", .password = "first");
    assert_true(token_make_login(grants_user(present, "ann"), 2 * hour_ms, login));
    for (uint64_t hour = 1; hour < 12; hour++) {
        assert_int_equal(
            token_renew_login(present, login, strlen(login), hour * hour_ms, 2 * hour_ms, login),
            (hour < 10 ? hour + 2 : 12) * hour_ms);
        assert_int_equal(kind_of(login, hour * hour_ms), IDENTITY_PASSWORD);
    }
    no_character_can_be_changed(login);
    assert_int_equal(token_renew_login(present, login, strlen(login), 12 * hour_ms, hour_ms, login),
                     0);
    CHANGE(GRANTS_USER_UPDATE, "ann", .password = "second");
    assert_int_equal(token_renew_login(present, login, strlen(login), 0, hour_ms, login), 0);
}

/* Anybody could sign it. */
static void there_is_no_login_without_a_password(void **state)
{
    char login[TOKEN_TEXT_BYTES];
    CHANGE(GRANTS_USER_ADD, "ann");
    assert_true(token_make_login(grants_user(present, "ann"), 1000, login));
    assert_int_equal(kind_of(login, 0), IDENTITY_WRONG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_token_is_known_by_its_digest),
        STORY(a_login_ends_with_its_time_or_its_password),
        STORY(a_sliding_login_lasts_while_it_is_used),
        STORY(renewals_end_twelve_hours_after_the_password),
        STORY(there_is_no_login_without_a_password),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
