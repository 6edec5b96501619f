/* Tokens and logins. */
#include "security/token.h"

#include "base/base64.h"
#include "base/bytes.h"
#include "unit/state/grants/story.h"

#include <openssl/hmac.h>

static enum grants_identity_kind kind_of(const char *text, uint64_t now_ms)
{
    struct grants_identity identity = {0};
    token_identify(present, text, strlen(text), now_ms, &identity);
    assert_string_equal(identity.name, identity.kind == GRANTS_IDENTITY_WRONG ? "" : "ann");
    return identity.kind;
}

static uint64_t login_make(struct token_terms terms, char ret_login[static TOKEN_TEXT_BYTES])
{
    const uint64_t until_ms =
        token_make_login(present, grants_user(present, "ann"), terms, ret_login);
    assert_int_not_equal(until_ms, 0);
    return until_ms;
}

static uint64_t renew(const char *login, uint64_t now_ms, char ret_login[static TOKEN_TEXT_BYTES])
{
    return token_renew_login(present, login, strlen(login), now_ms, 1000, ret_login);
}

static void sign_out(const char *login)
{
    struct grants_identity identity = {0};
    token_read(present, login, strlen(login), &identity);
    CHANGE(GRANTS_SIGN_OUT, "ann", .session = identity.session);
    assert_false(grants_identity_holds(present, &identity));
}

static void no_character_can_be_changed(char *text)
{
    for (size_t i = 0; text[i] != '\0'; i++) {
        const char kept = text[i];
        for (const char *other = "AQgw09-_"; *other != '\0'; other++) {
            text[i] = *other;
            assert_true(*other == kept || kind_of(text, 0) == GRANTS_IDENTITY_WRONG);
        }
        text[i] = '\0';
        assert_int_equal(kind_of(text, 0), GRANTS_IDENTITY_WRONG);
        text[i] = kept;
    }
}

STORY(a_token_is_known_by_its_digest)
{
    char secret[TOKEN_TEXT_BYTES];
    struct grants_token token = {0};
    assert_true(token_make(secret));
    token_digest(secret, strlen(secret), token.digest);
    CHANGE(GRANTS_USER_ADD, "ann");
    assert_int_equal(kind_of(secret, 0), GRANTS_IDENTITY_WRONG);
    CHANGE(GRANTS_TOKEN_ADD, "ann", .token = &token);
    assert_int_equal(kind_of(secret, UINT64_MAX), GRANTS_IDENTITY_TOKEN);
    assert_null(strstr(grants_user(present, "ann")->item.row, secret));
    no_character_can_be_changed(secret);
}

STORY(a_login_ends_with_its_time_or_its_password)
{
    char login[TOKEN_TEXT_BYTES];
    CHANGE(GRANTS_USER_ADD, "ann", .password = "first");
    login_make((struct token_terms){.ttl_ms = 1000}, login);
    assert_int_equal(kind_of(login, 999), GRANTS_IDENTITY_PASSWORD);
    assert_int_equal(kind_of(login, 1000), GRANTS_IDENTITY_WRONG);
    no_character_can_be_changed(login);
    CHANGE(GRANTS_USER_UPDATE, "ann", .password = "second");
    assert_int_equal(kind_of(login, 0), GRANTS_IDENTITY_WRONG);
}

STORY(a_sliding_login_lasts_while_it_is_used)
{
    char used[TOKEN_TEXT_BYTES], left[TOKEN_TEXT_BYTES], fixed[TOKEN_TEXT_BYTES];
    login_term_set_ttl(1000);
    CHANGE(GRANTS_USER_ADD, "ann", .password = "first");
    login_make((struct token_terms){.ttl_ms = 1000, .slides = true}, used);
    login_make((struct token_terms){.ttl_ms = 1001, .slides = true}, left);
    login_make((struct token_terms){.ttl_ms = 1000}, fixed);
    assert_int_equal(kind_of(left, 900), GRANTS_IDENTITY_PASSWORD);
    for (uint64_t ms = 900; ms <= 9000; ms += 900) {
        assert_int_equal(kind_of(used, ms), GRANTS_IDENTITY_PASSWORD);
        assert_int_equal(kind_of(fixed, ms),
                         ms < 1000 ? GRANTS_IDENTITY_PASSWORD : GRANTS_IDENTITY_WRONG);
    }
    assert_int_equal(kind_of(left, 1900), GRANTS_IDENTITY_WRONG);
    assert_int_equal(kind_of(left, 1901), GRANTS_IDENTITY_WRONG);
    for (uint64_t id = 1; id < 100000; id++) { /* Others log in for one request each */
        login_term_use((struct login_term){10100, id}, 9101);
    }
    assert_int_equal(kind_of(used, 9999), GRANTS_IDENTITY_PASSWORD);
    no_character_can_be_changed(used);
    CHANGE(GRANTS_USER_UPDATE, "ann", .password = "second");
    assert_int_equal(kind_of(used, 9999), GRANTS_IDENTITY_WRONG);
}

STORY(renewals_end_twelve_hours_after_the_password)
{
    const uint64_t hour_ms = 3600000;
    char login[TOKEN_TEXT_BYTES];
    CHANGE(GRANTS_USER_ADD, "ann", .password = "first");
    login_make((struct token_terms){.ttl_ms = 2 * hour_ms}, login);
    for (uint64_t hour = 1; hour < 12; hour++) {
        assert_int_equal(
            token_renew_login(present, login, strlen(login), hour * hour_ms, 2 * hour_ms, login),
            (hour < 10 ? hour + 2 : 12) * hour_ms);
        assert_int_equal(kind_of(login, hour * hour_ms), GRANTS_IDENTITY_PASSWORD);
    }
    no_character_can_be_changed(login);
    assert_int_equal(token_renew_login(present, login, strlen(login), 12 * hour_ms, hour_ms, login),
                     0);
    CHANGE(GRANTS_USER_UPDATE, "ann", .password = "second");
    assert_int_equal(token_renew_login(present, login, strlen(login), 0, hour_ms, login), 0);
}

STORY(no_token_outlasts_the_longest_session)
{
    char login[TOKEN_TEXT_BYTES];
    CHANGE(GRANTS_USER_ADD, "ann", .password = "first");
    assert_int_equal(login_make((struct token_terms){.ttl_ms = 1000, .longest_ms = 300}, login),
                     300);
    assert_int_equal(renew(login, 299, login), 300);
    login_make((struct token_terms){.ttl_ms = 1000, .longest_ms = 2000}, login);
    assert_int_equal(renew(login, 900, login), 1900);
    assert_int_equal(renew(login, 1800, login), 2000);
    assert_int_equal(renew(login, 2000, login), 0);
}

STORY(a_sign_out_ends_one_session_with_its_renewals)
{
    char first[TOKEN_TEXT_BYTES], renewed[TOKEN_TEXT_BYTES], other[TOKEN_TEXT_BYTES];
    CHANGE(GRANTS_USER_ADD, "ann", .password = "first");
    for (int slides = 0; slides < 2; slides++) {
        login_make((struct token_terms){.ttl_ms = 1000, .slides = slides}, first);
        login_make((struct token_terms){.ttl_ms = 1000, .slides = slides}, other);
        assert_int_equal(renew(first, 500, renewed), 1500);
        sign_out(first);
        sign_out(first);
        assert_int_equal(kind_of(first, 600), GRANTS_IDENTITY_WRONG);
        assert_int_equal(kind_of(renewed, 600), GRANTS_IDENTITY_WRONG);
        assert_int_equal(renew(renewed, 600, renewed), 0);
        assert_int_equal(kind_of(other, 600), GRANTS_IDENTITY_PASSWORD);
    }
}

/* Makes a login as releases before 0.8 did. */
static void unnumbered_login_make(uint64_t until_ms, char ret_login[static TOKEN_TEXT_BYTES])
{
    enum { FIELDS_BYTES = 20, MAC_BYTES = 32 };
    unsigned char login[FIELDS_BYTES + MAC_BYTES];
    const char *key = grants_user(present, "ann")->password;
    bytes_little_endian_put(login, until_ms, 8);
    memcpy(login + 8, "ann", 4);
    bytes_little_endian_put(login + 12, 100 * until_ms, 8);
    HMAC(EVP_sha256(), key, (int)strlen(key), login, FIELDS_BYTES, login + FIELDS_BYTES, NULL);
    memset(ret_login, 0, TOKEN_TEXT_BYTES);
    memcpy(ret_login, "tkl.", 5);
    base64_encode_url(ret_login + 4, login, sizeof(login));
}

STORY(sessions_from_before_the_upgrade_sign_out_together)
{
    char first[TOKEN_TEXT_BYTES], second[TOKEN_TEXT_BYTES], later[TOKEN_TEXT_BYTES];
    CHANGE(GRANTS_USER_ADD, "ann", .password = "first");
    unnumbered_login_make(1000, first);
    assert_int_equal(renew(first, 500, second), 1500);
    login_make((struct token_terms){.ttl_ms = 1000}, later);
    sign_out(first);
    assert_int_equal(kind_of(second, 600), GRANTS_IDENTITY_WRONG);
    assert_int_equal(kind_of(later, 600), GRANTS_IDENTITY_PASSWORD);
}

STORY(too_many_sign_outs_revive_no_session)
{
    static char ended[GRANTS_USER_SIGN_OUTS_MAX + 10][TOKEN_TEXT_BYTES];
    char oldest[TOKEN_TEXT_BYTES], recent[TOKEN_TEXT_BYTES];
    const struct token_terms terms = {.ttl_ms = 1000};
    const size_t n = sizeof(ended) / sizeof(*ended);
    CHANGE(GRANTS_USER_ADD, "ann", .password = "first");
    login_make(terms, oldest);
    for (size_t i = 0; i < n; i++) {
        if (i + 1 < GRANTS_USER_SIGN_OUTS_MAX) {
            assert_int_equal(kind_of(oldest, 0), GRANTS_IDENTITY_PASSWORD);
        }
        if (i == 20) {
            login_make(terms, recent);
        }
        login_make(terms, ended[i]);
        sign_out(ended[i]);
    }
    assert_int_equal(grants_user(present, "ann")->n_signed_out, GRANTS_USER_SIGN_OUTS_MAX);
    for (size_t i = 0; i < n; i++) {
        assert_int_equal(kind_of(ended[i], 0), GRANTS_IDENTITY_WRONG);
    }
    assert_int_equal(kind_of(oldest, 0), GRANTS_IDENTITY_WRONG);
    assert_int_equal(kind_of(recent, 0), GRANTS_IDENTITY_PASSWORD);
}

/* Anybody could sign it. */
STORY(there_is_no_login_without_a_password)
{
    char login[TOKEN_TEXT_BYTES];
    CHANGE(GRANTS_USER_ADD, "ann");
    login_make((struct token_terms){.ttl_ms = 1000}, login);
    assert_int_equal(kind_of(login, 0), GRANTS_IDENTITY_WRONG);
}
