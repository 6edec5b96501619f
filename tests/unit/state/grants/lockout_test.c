/* No change leaves the administrators without a way in. */
#include "story.h"

static const struct grants_token lasting = {.digest = {1}};
static const struct grants_token expiring = {.digest = {2}, .expires_ms = 1000};

static void ann_add(void)
{
    CHANGE(GRANTS_USER_ADD, "ann", ROLE(GRANTS_ROOT), .password = "hash", .enables = true);
}

STORY(the_last_password_or_lasting_token_stays)
{
    ann_add();
    CHANGE(GRANTS_USER_ADD, "web", .password = "hash");
    CHANGE(GRANTS_USER_UPDATE, "ann", .password = "another hash");
    CHANGE(GRANTS_TOKEN_ADD, "ann", .token = &expiring);
    assert_int_equal(TRY(GRANTS_USER_UPDATE, "ann", .password = ""), GRANTS_LOCKOUT);
    CHANGE(GRANTS_TOKEN_ADD, "ann", .token = &lasting);
    CHANGE(GRANTS_USER_UPDATE, "ann", .password = "");
    assert_int_equal(TRY(GRANTS_TOKEN_REMOVE, "ann", .token = &lasting), GRANTS_LOCKOUT);
}

STORY(an_administrator_without_credentials_counts_only_by_sending_the_change)
{
    CHANGE(GRANTS_ROLE_ADD, "boss", .rights = GRANTS_RIGHT_ADMIN);
    CHANGE(GRANTS_USER_ADD, "ann", ROLE("boss"), .password = "hash", .enables = true);
    CHANGE(GRANTS_USER_ADD, "bob", ROLE(GRANTS_ROOT));
    assert_int_equal(TRY(GRANTS_USER_REMOVE, "ann"), GRANTS_LOCKOUT);
    assert_int_equal(TRY(GRANTS_USER_REVOKE, "ann", ROLE("boss")), GRANTS_LOCKOUT);
    assert_int_equal(TRY(GRANTS_ROLE_REMOVE, "boss"), GRANTS_LOCKOUT);
    assert_int_equal(TRY(GRANTS_ROLE_SET, "boss"), GRANTS_LOCKOUT);
    assert_int_equal(TRY(GRANTS_USER_REMOVE, "ann", .certified = "ann"), GRANTS_LOCKOUT);
    CHANGE(GRANTS_USER_REMOVE, "ann", .certified = "bob");
}

STORY(the_second_of_two_concurrent_changes_is_refused)
{
    ann_add();
    CHANGE(GRANTS_USER_ADD, "bob", ROLE(GRANTS_ROOT));
    CHANGE(GRANTS_USER_UPDATE, "ann", .password = "", .certified = "bob");
    /* Ann has sent this while she still had her password. */
    assert_int_equal(TRY(GRANTS_USER_REMOVE, "bob"), GRANTS_LOCKOUT);
}

STORY(access_control_begins_only_with_a_way_in)
{
    assert_int_equal(TRY(GRANTS_USER_ADD, "ann", ROLE(GRANTS_ROOT), .enables = true),
                     GRANTS_LOCKOUT);
    CHANGE(GRANTS_USER_ADD, "ann", ROLE(GRANTS_ROOT));
    assert_int_equal(TRY(GRANTS_ENABLE), GRANTS_LOCKOUT);
    CHANGE(GRANTS_ENABLE, .certified = "ann");
}

STORY(with_certificates_alone_other_changes_pass_and_tokens_expire)
{
    CHANGE(GRANTS_USER_ADD, "ann", ROLE(GRANTS_ROOT), .enables = true, .certified = "ann");
    CHANGE(GRANTS_TOKEN_ADD, "ann", .token = &expiring);
    CHANGE(GRANTS_USER_ADD, "web");
    CHANGE(GRANTS_USER_REMOVE, "web");
    CHANGE(GRANTS_TOKEN_REMOVE, "ann", .token = &expiring);
    CHANGE(GRANTS_USER_UPDATE, "ann", .password = "hash");
}

STORY(an_older_log_is_replayed_without_the_check)
{
    cluster_version = CLUSTER_VERSION_OF_NO_LOCKOUT - 1;
    ann_add();
    CHANGE(GRANTS_USER_UPDATE, "ann", .password = "");
}
