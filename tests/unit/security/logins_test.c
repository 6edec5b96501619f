/* Passwords, and who is slowed down by wrong ones. The clock stands still, unless a test moves it. */
#include "security/logins.h"

#include "lib/test.h"

#include <argon2.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static _Atomic time_t now_s = 1000;

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved ones */
int clock_gettime(clockid_t clock, struct timespec *ret_time)
{
    *ret_time = (struct timespec){.tv_sec = now_s};
    return 0;
}

static struct logins *logins;
static struct inbox *replies;
static char cheap_hash[GRANTS_PASSWORD_BYTES_MAX + 1]; /* Of "right", by the least parameters */

static int begin(void **state)
{
    argon2id_hash_encoded(1, 8, 1, "right", 5, "a salt of test", 14, 32, cheap_hash,
                          sizeof(cheap_hash));
    logins = logins_start();
    replies = inbox_new();
    return 0;
}

static int end(void **state)
{
    logins_stop(logins);
    inbox_free(replies);
    return 0;
}

static void submit(struct login *login, unsigned char host, const char *name, const char *password)
{
    *login = (struct login){.reply = replies,
                            .source.bytes = {[10] = 0xff, 0xff, 10, 0, 0, host},
                            .password_len = strlen(password)};
    memcpy(login->name, name, strlen(name));
    memcpy(login->password, password, strlen(password));
    memcpy(login->hash, cheap_hash, sizeof(cheap_hash));
    logins_submit(logins, login);
}

static void replies_await(size_t n)
{
    while (n > 0) {
        assert_int_equal(poll(&(struct pollfd){inbox_fd(replies), POLLIN, 0}, 1, 120000), 1);
        for (const struct inbox_item *item = inbox_take(replies); item != NULL; item = item->next) {
            n--;
        }
    }
}

static enum login_result try(unsigned char host, const char *name, const char *password)
{
    struct login login;
    submit(&login, host, name, password);
    replies_await(1);
    assert_int_equal(login.password[0], 0);
    assert_int_equal(login.wait_ms > 0, login.result == LOGIN_SLOWED);
    return login.result;
}

TEST(a_hash_is_salted_and_hard_and_fits_its_password_only)
{
    char first[GRANTS_PASSWORD_BYTES_MAX + 1], second[GRANTS_PASSWORD_BYTES_MAX + 1];
    assert_true(password_hash("p\0w", 3, first) && password_hash("p\0w", 3, second));
    assert_string_not_equal(first, second);
    assert_non_null(strstr(first, "$argon2id$v=19$m=19456,t=2,"));
    assert_true(password_fits("p\0w", 3, first));
    assert_false(password_fits("p\0x", 3, first));
    assert_false(password_fits("", 0, ""));
}

TEST_WITH(guesses_that_come_at_once_gain_nothing, begin, end)
{
    struct login *guesses = calloc(300, sizeof(*guesses));
    assert_int_equal(try(2, "ann", "right"), LOGIN_DONE);
    for (size_t i = 0; i < 300; i++) {
        submit(&guesses[i], 1, "ann", i < 299 ? "wrong" : "right");
    }
    replies_await(300);
    for (size_t i = 0; i < 300; i++) {
        /* An address may have 128 logins in the queue. */
        const bool is_surplus = i >= 128 && guesses[i].result == LOGIN_BUSY;
        assert_true(is_surplus || guesses[i].result == (i < 5 ? LOGIN_WRONG : LOGIN_SLOWED));
    }
    free(guesses);
    now_s += 2;
    assert_int_equal(try(1, "ann", "right"), LOGIN_DONE);
}

TEST_WITH(right_passwords_use_up_nothing, begin, end)
{
    for (int i = 0; i < 100; i++) {
        assert_int_equal(try(1, "ann", "right"), LOGIN_DONE);
    }
}

TEST_WITH(an_address_that_tries_many_names_is_slowed_but_not_its_users, begin, end)
{
    assert_int_equal(try(1, "ann", "right"), LOGIN_DONE);
    for (int i = 0; i < 30; i++) {
        char name[16];
        snprintf(name, sizeof(name), "user%d", i);
        assert_int_equal(try(1, name, "wrong"), i < 20 ? LOGIN_WRONG : LOGIN_SLOWED);
    }
    assert_int_equal(try(1, "ann", "right"), LOGIN_DONE);
    assert_int_equal(try(2, "user1", "right"), LOGIN_DONE);
}

TEST_WITH(many_addresses_that_try_one_name_do_not_lock_it_out, begin, end)
{
    assert_int_equal(try(200, "ann", "right"), LOGIN_DONE);
    for (unsigned char host = 1; host <= 40; host++) {
        assert_int_equal(try(host, "ann", "wrong"), LOGIN_WRONG);
    }
    now_s += 1;
    assert_int_equal(try(40, "ann", "wrong"), LOGIN_SLOWED);
    assert_int_equal(try(40, "bob", "right"), LOGIN_DONE);
    assert_int_equal(try(41, "ann", "right"), LOGIN_DONE);
    assert_int_equal(try(200, "ann", "a slip"), LOGIN_WRONG);
    assert_int_equal(try(200, "ann", "right"), LOGIN_DONE);
}
