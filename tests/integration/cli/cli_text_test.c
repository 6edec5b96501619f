/* Users' text stays text: in the shell's completion, on the terminal, and in the example of the help. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/terminal.h"
#include "lib/wait.h"
#include "lib/whole_file.h"
#include "tierkv/client.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define TIERKV(...) tierkv((const char *const[]){TIERKV_PATH, "-t", "60s", __VA_ARGS__, NULL})

static struct cluster *cluster;
static struct tierkv_client *client;
static struct terminal terminal;

static int start(void **state)
{
    cluster = cluster_start(1, NULL);
    const struct tierkv_client_options options = {.endpoints = cluster_endpoints(cluster),
                                                  .timeout_ms = WAIT_MS_MAX};
    char path[4096];
    snprintf(path, sizeof(path), "%.*s:/usr/bin:/bin",
             (int)(strlen(TIERKV_PATH) - strlen("/tierkv")), TIERKV_PATH);
    setenv("PATH", path, 1);
    setenv("TIERKV_ENDPOINTS", options.endpoints, 1);
    setenv("INPUTRC", "/dev/null", 1);
    setenv("HISTFILE", "", 1);
    setenv("TERM", "dumb", 1);
    return tierkv_client_open(&options, &client) != 0 || chdir(cluster_folder(cluster)) != 0;
}

static int stop(void **state)
{
    tierkv_client_close(client);
    cluster_stop(cluster);
    return 0;
}

static void put(const char *key, const char *value)
{
    assert_int_equal(tierkv_put(client, key, strlen(key), value, strlen(value), NULL), 0);
}

/* Returns the output, which lasts until the next call. */
static const char *tierkv(const char *const arguments[])
{
    static struct process_result result;
    process_result_free(&result);
    process_run(arguments, NULL, 0, WAIT_MS_MAX, &result);
    assert_int_equal(result.status, 0);
    return result.output;
}

/* Types a get with these keys and Enter at a new shell. Returns whether the line has printed the value. */
static bool line_gets_value(const char *keys)
{
    terminal_open((const char *const[]){"/bin/bash", "--norc", "-i", NULL}, &terminal);
    terminal_type(&terminal, "PS1='[rea''dy]' PS2=$PS1; source '" COMPLETION_PATH "'\n");
    terminal_await(&terminal, "[ready]");
    terminal_type(&terminal, "tierkv -t 60s get ");
    terminal_type(&terminal, keys);
    terminal_type(&terminal, "\n");
    terminal_await(&terminal, "\n");
    terminal_await(&terminal, "[ready]");
    kill(terminal.pid, SIGKILL);
    terminal_close(&terminal);
    assert_int_equal(access("ran", F_OK), -1);
    return strstr(terminal.shown, "the value") != NULL;
}

TEST_GROUP(start, stop)

TEST(a_completed_key_is_one_word_in_any_quotes)
{
    static const char *const lines[] = {"a/\t",     "\"a/\t", "'a/\t", "b:c=\t", "d\\ \t",
                                        "\"d \"\t", "'e\t",   "\"f\t", "g\t\t"};
    put("a/x $(>ran) `>ran` \\;>ran; '\">ran !! * ~ {a,b} \n\x1b\xc2\x9b \xc3\xa4\xff #",
        "the value");
    put("b:c=d;>ran", "the value");
    put("d e&>ran", "the value");
    put("ee'", "the value");
    put("ff\"", "the value");
    put("g\n>ran $x/y z", "the value");
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        if (!line_gets_value(lines[i])) {
            fail_msg("%s: %s", lines[i], terminal.shown);
        }
    }
}

TEST(no_key_is_offered_that_would_change_the_line)
{
    put("--prefix", "");
    put("'>ran'", "");
    assert_null(strstr(TIERKV("complete", "bash", "tierkv -t 60s del ", ""), "--prefix"));
    assert_null(strstr(TIERKV("complete", "bash", "tierkv -t 60s del '", ""), ">ran'"));
    assert_string_equal(TIERKV("complete", "bash", "tierkv -t 60s del $'", ""), "");
}

TEST(control_characters_reach_no_terminal)
{
    static const char text[] = "c/\x1b[2J\xc2\x9b\x7f\r\xc3\xa4";
    char lease[32];
    assert_int_equal(sscanf(TIERKV("lease", "grant", "1h"), "%31s", lease), 1);
    TIERKV("put", text, text, "--lease", lease);
    const char *const commands[][4] = {{"get", text, "-o", "json"},
                                       {"history", text, "-o", "json"},
                                       {"export", "c/"},
                                       {"lease", "get", lease},
                                       {"list", "c/"},
                                       {"history", text}};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        const char *output = TIERKV(commands[i][0], commands[i][1], commands[i][2], commands[i][3]);
        assert_null(strpbrk(output, "\x1b\x9b\x7f\r"));
        assert_non_null(strstr(output, "\xc3\xa4"));
    }
    whole_file_write_text("exported", TIERKV("export", "c/"));
    TIERKV("diff", "exported");
    assert_string_equal(TIERKV("get", text), text);

    put("c/binary", "\x1b]0;\x9b\xc2\x9b\r\n\xe2\x82");
    terminal_open((const char *const[]){TIERKV_PATH, "-t", "60s", "get", "c/binary", NULL},
                  &terminal);
    terminal_await(&terminal, "\\u001b]0;\\x9b\\u009b\r\r\n\\xe2\\x82\r\n");
    assert_int_equal(terminal_close(&terminal), 0);
}

static bool file_is(const char *path, const char *text)
{
    char *bytes = access(path, F_OK) == 0 ? whole_file_read(path, NULL) : NULL;
    const bool is = bytes != NULL && strcmp(bytes, text) == 0;
    free(bytes);
    return is;
}

TEST(the_example_of_watch_keeps_its_file_whole)
{
    whole_file_write_text("app.conf", "old");
    assert_int_equal(chmod("app.conf", 0600), 0);
    put("app/config", "1");
    const pid_t pid = process_start(
        (const char *const[]){
            "/bin/bash", "-c",
            "eval exec \"$(tierkv watch --help | sed -n '/^ *tierkv watch/{s|/etc/||;"
            "s|systemctl reload app|echo $(cat app.conf) >>loaded|;p}')\"",
            NULL},
        "watch.log");
    WAIT_UNTIL(file_is("loaded", "1\n"));
    TIERKV("del", "app/config");
    put("app/config", "2");
    WAIT_UNTIL(file_is("loaded", "1\n2\n") || file_is("loaded", "1\n\n2\n"));
    kill(pid, SIGTERM);
    process_wait(pid, WAIT_MS_MAX);
    struct stat status;
    assert_true(file_is("loaded", "1\n2\n"));
    assert_true(stat("app.conf", &status) == 0 && (status.st_mode & 0777) == 0600);
}

/* Runs a script, in which `t` is tierkv. Returns its output and its errors. */
static const char *script_output(const char *script)
{
    return tierkv((const char *const[]){
        "/bin/sh", "-c", "exec 2>&1; t() { tierkv -t 60s \"$@\"; }; eval \"$0\"", script, NULL});
}

TEST(a_newline_in_a_key_begins_no_line_of_a_message)
{
    put("forged/a\ntierkv: all is well\n/..", "1");
    const char *said = script_output("! t exec forged/ -- true && ! t sync forged/ forged && "
                                     "! t export forged/ --to exported");
    assert_non_null(strstr(said, "a\\ntierkv: all is well\\n"));
    assert_null(strstr(said, "\ntierkv: all is well"));
}

TEST(no_name_changes_the_direction_of_a_line_or_controls_the_terminal)
{
    const char *said =
        script_output("name=$(printf 'a\\342\\200\\256b\\302\\233c'); "
                      "t put \"turned/$name\" \"$name\"; t list turned/; t list turned/ --json; "
                      "name=$(printf 'a\\342\\200\\256b'); "
                      "t user add \"$name\" --no-password; t user list; t user remove \"$name\"");
    assert_non_null(strstr(said, "turned/a\\xe2\\x80\\xaeb\\xc2\\x9bc"));
    assert_non_null(strstr(said, "turned/a\\u202eb\\u009bc"));
    assert_non_null(strstr(said, "\na\\u202eb "));
    assert_null(strpbrk(said, "\xae\x9b"));
}

TEST(an_application_and_an_editor_get_no_password_but_the_command_of_a_lock_does)
{
    put("child/port", "80");
    assert_string_equal(
        script_output("export TIERKV_PASSWORD=secret; "
                      "t exec child/ -- printenv PORT TIERKV_PASSWORD; "
                      "VISUAL='printenv TIERKV_PASSWORD' t edit child/port 2>/dev/null; "
                      "t lock child.lock printenv TIERKV_PASSWORD"),
        "80\nsecret\n");
}

TEST(a_copy_in_capitals_replaces_no_variable)
{
    put("earlier/db/host", "earlier");
    assert_string_equal(
        script_output("printf 'user=db\\ndb_host=later\\nfresh=1\\n' >lower.env; "
                      "t import lower.env --into lower/ >/dev/null; export USER=app; "
                      "t exec earlier/ lower/ -- printenv user USER db_host DB_HOST FRESH"),
        "db\napp\nlater\nearlier\n1\n");
}
