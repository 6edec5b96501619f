/* tierkv user, role, auth, login and whoami on one node without TLS. The tests tell one story. */
#include "lib/certificates.h"
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/whole_file.h"

#include <poll.h>
#include <pty.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TIMEOUT_MS 120000

static struct cluster *cluster;
static struct process_result last;

/* Runs tierkv without a terminal. It must end with this status, and have these words in its output
 * or its errors. */
#define RUN_WITH(input, status, words, ...)                                                        \
    run(input, status, words,                                                                      \
        (const char *[]){"/usr/bin/setsid", "-w", TIERKV_PATH, "-t", "60s", __VA_ARGS__, NULL})
#define RUN(status, words, ...) RUN_WITH("", status, words, __VA_ARGS__)

static void run(const char *input, int status, const char *words, const char *const arguments[])
{
    process_result_free(&last);
    process_run(arguments, input, strlen(input), TIMEOUT_MS, &last);
    if (last.status != status ||
        (strstr(last.output, words) == NULL && strstr(last.errors, words) == NULL)) {
        fail_msg("%s: status %d, without \"%s\": %s%s", arguments[5], last.status, words,
                 last.output, last.errors);
    }
}

/* The last output without its newline. */
static const char *last_line(void)
{
    last.output[strcspn(last.output, "\n")] = '\0';
    return last.output;
}

static int start(void **state)
{
    /* A server is not upset by the variables of the command line. */
    static const char *const names[] = {
        "TIERKV_AUTHORITY",  "TIERKV_CERTIFICATE", "TIERKV_KEY_FILE", "TIERKV_TOKEN",
        "TIERKV_TOKEN_FILE", "TIERKV_USER",        "TIERKV_PASSWORD", "TIERKV_PASSWORD_FILE"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        setenv(names[i], "set", 1);
    }
    cluster = cluster_start(1, NULL);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        unsetenv(names[i]);
    }
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
    temp_folder_set_up(state);
    return chdir(temp_folder);
}

static int stop(void **state)
{
    process_result_free(&last);
    if (cluster != NULL) {
        cluster_stop(cluster);
    }
    return temp_folder_tear_down(state);
}

TEST_GROUP(start, stop)

TEST(roles_get_and_lose_rights)
{
    RUN(0, "not checked yet", "role", "add", "app");
    RUN(4, "there is a role with this name", "role", "add", "app");
    RUN(0, "", "role", "grant", "app", "read,write,monitor", "--prefix", "app/", "--exact", "motd");
    RUN(0, "", "role", "grant", "app", "read", "--from", "x", "--to", "z\xff", "--service", "web");
    RUN(0, "app  monitor\n", "role", "show", "app");
    assert_non_null(strstr(last.output, "app  read,write             --prefix app/\n"));
    assert_non_null(strstr(last.output, " --exact motd\n"));
    assert_non_null(strstr(last.output, " --from x --to z\\xff\n"));
    assert_non_null(strstr(last.output, " --service web\n"));
    RUN(0, "", "role", "revoke", "app", "monitor", "--exact", "motd", "--service", "web");
    RUN(0, "", "role", "revoke", "app", "--from", "x", "--to", "z\xff");
    RUN(0, "\"allow\":[],\"grants\":[{\"prefix\":\"app/\",\"allow\":[\"read\",\"write\"]}]}\n",
        "role", "show", "app", "--json");
    RUN(0, "", "role", "add", "a/b c", "join");
    RUN(0, "a/b c  join\n", "role", "list");
    RUN(0, "", "role", "remove", "a/b c");
    RUN(1, "no such role", "role", "show", "a/b c");
}

TEST(names_that_a_proxy_or_a_terminal_would_change_are_refused)
{
    static const char *const names[] = {".", "..", "a\xc2\x9b", " ", "a "};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        RUN(4, "invalid_name", "role", "add", names[i]);
        RUN(4, "invalid_name", "user", "add", names[i], "--no-password");
        RUN(4, "invalid_name", "issuer", "set", names[i], "--url", "https://localhost:1",
            "--audience", "a");
    }
    RUN(0, "", "role", "add", "...");
    RUN(0, "", "role", "remove", "...");
    RUN(2, "the whole user", "user", "revoke", "bob", "..");
}

TEST(mistakes_are_explained)
{
    RUN(2, "need a range", "role", "grant", "app", "read");
    RUN(2, "schema needs --prefix", "role", "grant", "app", "schema");
    RUN(2, "lock and schema", "role", "grant", "app", "monitor", "--prefix", "a");
    RUN(2, "a range needs", "role", "grant", "app", "monitor", "--prefix", "a");
    RUN(2, "RIGHTS are", "role", "grant", "app", "reed", "--prefix", "a");
    RUN(1, "* is no wildcard", "role", "grant", "absent", "read", "--prefix", "shop/*");
    RUN(2, "must follow a --from", "role", "grant", "app", "read", "--to", "a");
    RUN(2, "name only the range", "role", "revoke", "app", "write", "--prefix", "app/");
    RUN(2, "user token takes no --role", "user", "token", "ann", "--role", "app");
    RUN(2, "it is: tierkv user add NAME", "user", "add", "ann", "a password");
    RUN(2, "no action", "user", "delete", "ann");
    RUN(2, "rule list takes no --force", "rule", "list", "--force");
    RUN(2, "get takes no --role", "--role", "app", "get", "a");
    RUN(2, "--password-stdin or --no-password", "user", "add", "ann");
    RUN(6, "the line is empty", "user", "add", "ann", "--password-stdin");
    RUN(2, "TIERKV_PASSWORD", "-u", "ann", "get", "a");
    RUN(2, "without a colon", "-u", "ann:secret", "get", "a");
    RUN(2, "--token is empty", "--token", "", "get", "a");
    RUN(2, "only one of", "-u", "ann", "--token", "t", "get", "a");
    RUN(2, "--certificate", "--key", "a.key", "get", "a");
    RUN(6, "absent: No such file", "--token-file", "absent", "get", "a");
    RUN(6, "does not speak TLS", "--authority", certificates_authority(".", "ca").certificate,
        "get", "a");
    RUN(4, "last_admin", "auth", "enable");
}

/* Reads from the terminal until the words have come. */
static void terminal_await(int fd, const char *words, char *screen, size_t size)
{
    for (size_t n = strlen(screen); strstr(screen, words) == NULL;) {
        assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, TIMEOUT_MS), 1);
        const ssize_t got = read(fd, screen + n, size - n - 1);
        if (got <= 0) {
            fail_msg("the terminal lacks \"%s\": %s", words, screen);
        }
        n += (size_t)got;
        screen[n] = '\0';
    }
}

static void administrator_type(const char *second, int status, const char *words)
{
    char screen[1024] = "";
    int fd;
    const pid_t pid = forkpty(&fd, NULL, NULL, NULL);
    assert_true(pid >= 0);
    if (pid == 0) {
        execl(TIERKV_PATH, TIERKV_PATH, "-t", "60s", "user", "add", "ann", "--role", "root", NULL);
        _exit(127);
    }
    terminal_await(fd, "New password of ann: ", screen, sizeof(screen));
    dprintf(fd, "unseen one\n");
    terminal_await(fd, "Again the new password of ann: ", screen, sizeof(screen));
    dprintf(fd, "%s\n", second);
    terminal_await(fd, words, screen, sizeof(screen));
    assert_null(strstr(screen, "unseen"));
    assert_int_equal(process_wait(pid, TIMEOUT_MS), status);
    close(fd);
}

TEST(the_first_administrator_is_typed_unseen_and_turns_the_checks_on)
{
    RUN(0, "checked  no", "whoami");
    administrator_type("unseen two", 6, "differ");
    administrator_type("unseen one", 0, "rights are checked from now on");
    RUN(4, "401", "get", "a");
    RUN(4, "401", "user", "add", "eve");
    setenv("TIERKV_USER", "ann", 1);
    setenv("TIERKV_PASSWORD", "wrong", 1);
    RUN(4, "is wrong", "login");
    setenv("TIERKV_PASSWORD", "unseen one", 1);
    RUN(0, "user     ann\nby       password\nroles    root\nchecked  yes\n", "whoami");
    setenv("TIERKV_TOKEN", "one that has ended", 1);
    RUN(0, "", "login");
    setenv("TIERKV_TOKEN", last_line(), 1);
    unsetenv("TIERKV_PASSWORD");
    RUN(0, "enabled\n", "auth");
}

TEST(users_get_and_lose_roles_and_tokens)
{
    RUN(0, "", "user", "add", "web", "--no-password");
    assert_string_equal(last.errors, "");
    RUN(4, "exists", "user", "add", "web", "--no-password");
    RUN(0, "", "user", "token", "web", "--label", "ci");
    whole_file_write_text("token", last.output);
    RUN(4, "403", "--token-file", "token", "put", "app/a", "1");
    RUN(0, "", "user", "grant", "web", "app");
    RUN(0, "revision", "--token-file", "token", "put", "app/a", "1");
    RUN(0, "  web  127.0.0.1  1\n", "history", "app/a");
    RUN(0, "name  roles  password  tokens\nann   root   yes       0\nweb   app    no        1\n",
        "user", "list");
    RUN(0, "", "user", "revoke", "web", "app");
    RUN(4, "403", "--token-file", "token", "get", "app/a");
    RUN(0, "", "user", "set", "web", "--role", "app,app", "--role", "root");
    RUN(0, "roles     app,root\n", "user", "show", "web");
    char id[32];
    assert_int_equal(sscanf(strstr(last.output, "token "), "token %31s  ci", id), 1);
    RUN(0, "\"enabled\":true", "user", "remove-token", "web", id, "--json");
    RUN(4, "401", "--token-file", "token", "get", "app/a");
    static const char kept[] = "a-token-that-the-clients-have-already";
    RUN_WITH(kept, 0, kept, "user", "token", "web", "--secret-stdin");
    RUN(0, "\"user\":\"web\",\"by\":\"token\"", "--token", kept, "whoami", "-o", "json");
    RUN(0, "", "user", "remove", "web");
    RUN(1, "no such user", "user", "password", "web", "--no-password");
}

TEST(users_change_their_own_password)
{
    RUN_WITH("the first one\n", 0, "", "user", "add", "bob", "--role", "app", "--password-stdin");
    RUN_WITH("the first one\nthe second one\n", 0, "", "-u", "bob", "--password-file", "-", "user",
             "password", "--password-stdin");
    whole_file_write_text("password", "\xef\xbb\xbfthe second one\r\n");
    RUN(0, "1", "-u", "bob", "--password-file", "password", "get", "app/a");
    RUN(0, "", "user", "password", "bob", "--no-password");
    RUN(0, "password  no", "user", "show", "bob");
}

TEST(the_shell_completes_actions_users_and_roles)
{
    RUN(0, "remove\nrevoke\nremove-token\n", "complete", "2", "tierkv", "user", "re");
    RUN(0, "ann\nbob\n", "complete", "4", "tierkv", "-t60s", "user", "show", "");
    RUN(0, "app\n", "complete", "5", "tierkv", "-t60s", "user", "grant", "bob", "a");
    RUN(0, "write\nwatch\n", "complete", "4", "tierkv", "role", "grant", "app", "w");
    RUN(0, "--no-password\n", "complete", "3", "tierkv", "user", "add", "--no");
}

TEST(the_checks_can_be_turned_off_and_on)
{
    RUN(0, "until tierkv auth enable", "auth", "disable");
    RUN(0, "disabled\n", "auth");
    RUN(0, "from now on", "auth", "enable");
}
