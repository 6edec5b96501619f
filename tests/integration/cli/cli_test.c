/* The tierkv command line as a script uses it: output, standard input, exit codes. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/test.h"

#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct cluster *cluster;

static int start(void **state)
{
    cluster = cluster_start(1, NULL);
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
    return 0;
}

static int stop(void **state)
{
    if (cluster != NULL) {
        cluster_stop(cluster);
    }
    return 0;
}

/* Runs tierkv with up to seven arguments and checks its exit code. A busy machine needs more time
 * than users give it; those that the arguments name count. */
#define RUN(status, input, input_len, ...)                                                         \
    run((status), (input), (input_len),                                                            \
        (const char *[11]){TIERKV_PATH, "-t", "60s", __VA_ARGS__, NULL})

static struct process_result run(int status, const void *input, size_t input_len,
                                 const char *const arguments[])
{
    struct process_result result;
    process_run(arguments, input, input_len, 120000, &result);
    if (result.status != status) {
        print_message("tierkv %s: status %d: %s\n", arguments[3], result.status, result.errors);
    }
    assert_int_equal(result.status, status);
    if (status != 0) {
        assert_true(strncmp(result.errors, "tierkv: ", 8) == 0 || strstr(result.errors, "tierkv"));
    }
    return result;
}

static void expect_output(struct process_result result, const char *wanted)
{
    assert_string_equal(result.output, wanted);
    process_result_free(&result);
}

static void discard(struct process_result result)
{
    process_result_free(&result);
}

TEST_GROUP(start, stop)

TEST(a_value_that_was_put_is_got_and_after_del_it_is_not_found)
{
    struct process_result result = RUN(0, NULL, 0, "put", "a/b c", "value");
    assert_memory_equal(result.output, "revision ", 9);
    process_result_free(&result);
    expect_output(RUN(0, NULL, 0, "get", "a/b c"), "value");
    expect_output(RUN(0, NULL, 0, "get", "a/b c", "--level", "consistent"), "value");
    expect_output(RUN(0, NULL, 0, "--level=stale", "get", "a/b c"), "value");
    discard(RUN(0, NULL, 0, "del", "a/b c"));
    expect_output(RUN(1, NULL, 0, "get", "a/b c"), "");
    discard(RUN(0, NULL, 0, "del", "a/b c"));
}

TEST(put_takes_any_bytes_from_standard_input)
{
    size_t length = 300000;
    unsigned char *value = malloc(length);

    assert_non_null(value);
    for (size_t i = 0; i < length; i++) {
        value[i] = (unsigned char)(i * i >> 3);
    }
    discard(RUN(0, value, length, "put", "stdin", "-"));
    struct process_result result = RUN(0, NULL, 0, "get", "stdin");
    assert_int_equal(result.output_len, length);
    assert_memory_equal(result.output, value, length);
    process_result_free(&result);
    discard(RUN(0, "short", 5, "put", "stdin"));
    expect_output(RUN(0, NULL, 0, "get", "stdin"), "short");
    discard(RUN(0, "", 0, "put", "stdin"));
    expect_output(RUN(0, NULL, 0, "get", "stdin"), "");
    free(value);
}

TEST(values_that_begin_with_a_dash_stand_after_two)
{
    discard(RUN(0, NULL, 0, "put", "--", "dash", "-x"));
    expect_output(RUN(0, NULL, 0, "get", "dash"), "-x");
}

TEST(json_output_has_key_value_and_revision)
{
    const char *key, *value;
    json_int_t revision, mod_revision;

    struct process_result result = RUN(0, NULL, 0, "-o", "json", "put", "j", "text \"x\"");
    json_t *root = json_loads(result.output, 0, NULL);
    assert_int_equal(json_unpack(root, "{s:I}", "revision", &revision), 0);
    json_decref(root);
    process_result_free(&result);
    result = RUN(0, NULL, 0, "-o", "json", "get", "j");
    root = json_loads(result.output, 0, NULL);
    assert_int_equal(json_unpack(root, "{s:s,s:s,s:I !}", "key", &key, "value", &value,
                                 "mod_revision", &mod_revision),
                     0);
    assert_string_equal(key, "j");
    assert_string_equal(value, "text \"x\"");
    assert_int_equal(mod_revision, revision);
    json_decref(root);
    process_result_free(&result);
}

TEST(json_output_of_bytes_that_are_no_text_is_base64)
{
    const char *value;

    discard(RUN(0, "\xff\x00\xfe\x01", 4, "put", "bytes"));
    struct process_result result = RUN(0, NULL, 0, "-o", "json", "get", "bytes");
    json_t *root = json_loads(result.output, 0, NULL);
    assert_int_equal(json_unpack(root, "{s:s}", "value_base64", &value), 0);
    assert_string_equal(value, "/wD+AQ==");
    json_decref(root);
    process_result_free(&result);
}

TEST(status_and_members_are_for_people_and_for_programs)
{
    struct process_result result = RUN(0, NULL, 0, "members");
    assert_non_null(strstr(result.output, cluster_address(cluster, 0)));
    assert_int_equal(strcspn(result.output, "\n") < strlen(result.output) - 1, 1);
    process_result_free(&result);
    result = RUN(0, NULL, 0, "status");
    assert_non_null(strstr(result.output, "leader"));
    assert_null(strchr(result.output, '{'));
    process_result_free(&result);
    const char *const verbs[] = {"members", "status"};
    for (size_t i = 0; i < 2; i++) {
        result = RUN(0, NULL, 0, "-o", "json", verbs[i]);
        json_t *root = json_loads(result.output, 0, NULL);
        assert_true(json_is_object(root));
        json_decref(root);
        process_result_free(&result);
    }
}

/* The node itself joins once more, which changes nothing. */
TEST(a_change_of_the_members_prints_the_servers_answer_as_json)
{
    expect_output(RUN(0, NULL, 0, "-o", "json", "members", "add", "n0", cluster_address(cluster, 0),
                      cluster_raft_address(cluster, 0)),
                  "{\"id\":\"n0\",\"joined\":true}\n");
    expect_output(RUN(0, NULL, 0, "members", "add", "n0", cluster_address(cluster, 0),
                      cluster_raft_address(cluster, 0)),
                  "");
}

TEST(wrong_command_lines_end_with_2)
{
    discard(RUN(2, NULL, 0, "frobnicate"));
    discard(RUN(2, NULL, 0, "get"));
    discard(RUN(2, NULL, 0, "get", "a", "b"));
    discard(RUN(2, NULL, 0, "put", "a", "b", "c"));
    discard(RUN(2, NULL, 0, "--timeout", "soon", "get", "a"));
    discard(RUN(2, NULL, 0, "--timeout", "0s", "get", "a"));
    discard(RUN(2, NULL, 0, "--level", "some", "get", "a"));
    discard(RUN(2, NULL, 0, "-o", "xml", "get", "a"));
    discard(RUN(2, NULL, 0, "--what"));
    discard(RUN(2, NULL, 0, "--endpoints", "a:b:c", "get", "a"));
    discard(RUN(2, NULL, 0, "get", ""));
}

TEST(help_names_verbs_options_and_exit_codes)
{
    struct process_result result = RUN(0, NULL, 0, "--help");
    assert_non_null(strstr(result.output, "put "));
    assert_non_null(strstr(result.output, "--endpoints"));
    assert_non_null(strstr(result.output, "Exit codes:"));
    process_result_free(&result);
    result = RUN(0, NULL, 0, "help", "put");
    assert_non_null(strstr(result.output, "put KEY [VALUE]"));
    assert_null(strstr(result.output, "lock"));
    process_result_free(&result);
    result = RUN(2, NULL, 0, "put");
    assert_non_null(strstr(result.errors, "tierkv put KEY [VALUE]"));
    process_result_free(&result);
}

TEST(help_groups_the_commands_and_begins_with_keys)
{
    struct process_result result = RUN(0, NULL, 0, "--help");
    assert_non_null(strstr(result.output, "members.\n\nKeys:\n  get "));
    assert_non_null(strstr(result.output, "\n\nCluster:\n  status "));
    assert_non_null(strstr(result.output, "\n\nHistory and undo:\n  history "));
    process_result_free(&result);
}

TEST(an_unknown_command_gets_a_suggestion_and_is_not_run)
{
    static const struct {
        const char *typed, *suggested;
    } cases[] = {
        {"ls", "tierkv list "},
        {"set", "tierkv put "},
        {"SET", "tierkv put "},
        {"delete", "tierkv del "},
        {"restore", "tierkvd --restore FILE. For earlier values"},
        {"restore", "tierkv rollback "},
        {"restore", "tierkv revert "},
        {"snapshot", "tierkv backup "},
        {"GET", "did you mean get?"},
        {"histroy", "did you mean history?"},
        {"frobnicate", "see tierkv --help"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct process_result result = RUN(2, NULL, 0, cases[i].typed, "suggested", "--recursive");
        assert_non_null(strstr(result.errors, cases[i].suggested));
        assert_string_equal(result.output, "");
        process_result_free(&result);
    }
    discard(RUN(2, NULL, 0, "set", "suggested", "value"));
    discard(RUN(1, NULL, 0, "get", "suggested"));
}

TEST(nobody_listening_ends_with_3)
{
    discard(RUN(3, NULL, 0, "--endpoints", "127.0.0.1:1", "get", "a"));
    discard(RUN(3, NULL, 0, "--endpoints", "127.0.0.1:1", "put", "a", "b"));
}

TEST(a_value_that_the_server_refuses_ends_with_4)
{
    size_t length = (size_t)2 << 20;
    char *value = calloc(1, length);

    assert_non_null(value);
    discard(RUN(4, value, length, "put", "large"));
    free(value);
}

/* So large that the server does not take it to its end. */
TEST(a_value_far_above_the_limit_ends_with_4_too)
{
    size_t length = (size_t)9 << 20;
    char *value = calloc(1, length);

    assert_non_null(value);
    struct process_result result = RUN(4, value, length, "put", "large");
    assert_non_null(strstr(result.errors, "answered 413"));
    process_result_free(&result);
    free(value);
}

TEST(members_are_told_with_what_only_the_leader_knows)
{
    static const char *const flags[] = {"--heartbeat=50ms", NULL};
    struct cluster *three = cluster_start(3, flags);

    cluster_expect_agreement(three);
    for (size_t i = 0; i < 3; i++) {
        struct process_result result =
            RUN(0, NULL, 0, "--endpoints", cluster_address(three, i), "members");
        assert_non_null(strstr(result.output, "lastContactMs"));
        process_result_free(&result);
    }
    cluster_stop(three);
}

/* It would fit into a server with default settings, and is sent as if into one. */
TEST(a_value_above_a_small_limit_ends_with_4_too)
{
    static const char *const flags[] = {"--max-value-bytes=64KiB", "--max-body-bytes=64KiB", NULL};
    struct cluster *strict = cluster_start(1, flags);
    size_t length = (size_t)1 << 20;
    char *value = calloc(1, length);

    assert_non_null(value);
    struct process_result result =
        RUN(4, value, length, "--endpoints", cluster_address(strict, 0), "put", "large");
    assert_non_null(strstr(result.errors, "answered 413"));
    process_result_free(&result);
    free(value);
    cluster_stop(strict);
}

TEST(a_member_that_is_none_ends_with_1_and_is_not_called_a_key)
{
    static const char *const verbs[] = {"remove", "transfer"};

    for (size_t i = 0; i < 2; i++) {
        struct process_result result = RUN(1, NULL, 0, "members", verbs[i], "nobody");
        assert_memory_equal(result.errors, "tierkv: no such member: ", 24);
        process_result_free(&result);
    }
    struct process_result result = RUN(1, NULL, 0, "get", "nobody");
    assert_memory_equal(result.errors, "tierkv: no such key: ", 21);
    process_result_free(&result);
}

TEST(a_write_without_an_answer_ends_with_5_and_a_read_with_3)
{
    cluster_node_signal(cluster, 0, SIGSTOP);
    struct process_result write = {0}, read = {0};
    process_run((const char *[]){TIERKV_PATH, "-t", "300ms", "put", "stopped", "x", NULL}, NULL, 0,
                30000, &write);
    process_run((const char *[]){TIERKV_PATH, "-t", "300ms", "get", "stopped", NULL}, NULL, 0,
                30000, &read);
    cluster_node_signal(cluster, 0, SIGCONT);
    assert_int_equal(write.status, 5);
    assert_int_equal(read.status, 3);
    process_result_free(&write);
    process_result_free(&read);
    cluster_node_wait_ready(cluster, 0);
}

/* Runs a command line of the shell that must end with 6 and this message. */
static void expect_failure(const char *command, const char *wanted)
{
    struct process_result result;

    process_run((const char *[]){"/bin/sh", "-c", command, NULL}, NULL, 0, 30000, &result);
    assert_string_equal(result.errors, wanted);
    assert_int_equal(result.status, 6);
    process_result_free(&result);
}

TEST(output_that_cannot_be_written_is_an_error)
{
    char value[10000];

    memset(value, 'x', sizeof(value));
    discard(RUN(0, NULL, 0, "put", "full", "x"));
    discard(RUN(0, value, sizeof(value), "put", "fuller"));
    expect_failure("exec " TIERKV_PATH " get full >/dev/full",
                   "tierkv: standard output: No space left on device\n");
    expect_failure("exec " TIERKV_PATH " get fuller >/dev/full",
                   "tierkv: standard output: No space left on device\n");
}

TEST(closed_input_and_output_are_no_place_for_a_socket)
{
    discard(RUN(0, NULL, 0, "put", "closed", "x"));
    expect_failure("exec " TIERKV_PATH " get closed >&-",
                   "tierkv: standard output: Bad file descriptor\n");
    expect_failure("exec " TIERKV_PATH " put closed - <&-",
                   "tierkv: standard input: Bad file descriptor\n");
    expect_failure("exec " TIERKV_PATH " put closed y <&- >&- 2>&-", "");
    expect_output(RUN(0, NULL, 0, "get", "closed"), "y");
}

int main(void)
{
    int failures = test_run();
    cluster_teardown(NULL);
    return failures;
}
