/* The commands of tierkv for configuration data, as scripts use them. */
#include "lib/cluster.h"
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/tap.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct cluster *cluster;
static char folder[TEMP_FOLDER_PATH_BYTES];

static int start(void **state)
{
    (void)state;
    cluster = cluster_start(1, NULL);
    temp_folder_make(folder);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    cluster_stop(cluster);
    temp_folder_remove(folder);
    return 0;
}

static void path_in(char path[sizeof(folder) + 32], const char *name)
{
    snprintf(path, sizeof(folder) + 32, "%s/%s", folder, name);
}

/* Runs tierkv, which must end with this status. Returns its output, which the caller frees. */
#define RUN(status, input, ...)                                                                    \
    run((status), (input), sizeof(input) - 1,                                                      \
        (const char *const[]){TIERKV_PATH, "-t", "60s", "-e", cluster_endpoints(cluster),          \
                              __VA_ARGS__, NULL})

static char *run(int status, const void *input, size_t n, const char *const arguments[])
{
    struct process_result result;
    process_run(arguments, input, n, 120000, &result);
    if (result.status != status) {
        fail_msg("tierkv %s: status %d: %s", arguments[5], result.status, result.errors);
    }
    free(result.errors);
    return result.output;
}

/* The output must begin so. */
#define EXPECT(text, status, input, ...)                                                           \
    do {                                                                                           \
        char *output_ = RUN(status, input, __VA_ARGS__);                                           \
        if (strncmp(output_, (text), strlen(text)) != 0) {                                         \
            fail_msg("%s instead of %s", output_, (text));                                         \
        }                                                                                          \
        free(output_);                                                                             \
    } while (0)

static bool file_has(const char *path, const char *text)
{
    size_t n = 0;
    char *bytes = access(path, F_OK) == 0 ? whole_file_read(path, &n) : NULL;
    bool has = bytes != NULL && strstr(bytes, text) != NULL;
    free(bytes);
    return has;
}

static pid_t begin(const char *output, const char *const arguments[])
{
    return process_start(arguments, output);
}

#define BEGIN(output, ...)                                                                         \
    begin((output),                                                                                \
          (const char *const[]){TIERKV_PATH, "-e", cluster_endpoints(cluster), __VA_ARGS__, NULL})

static void end(pid_t pid)
{
    kill(pid, SIGTERM);
    process_wait(pid, 60000);
}

/* ---- watch ---- */

TEST_GROUP(start, stop)

TEST(a_watch_from_a_revision_tells_of_the_past_as_json)
{
    char output[sizeof(folder) + 32], revision[32];
    path_in(output, "past");
    char *text = RUN(0, "", "put", "p", "1");
    assert_int_equal(sscanf(text, "revision %31s", revision), 1);
    free(text);
    free(RUN(0, "\xff\x01", "put", "p", "-"));
    pid_t pid = BEGIN(output, "watch", "p", "--after", revision, "-o", "json");
    WAIT_UNTIL(file_has(output,
                        "{\"type\":\"put\",\"key\":\"p\",\"value_base64\":\"/wE=\",\"revision\":"));
    end(pid);
}

/* Nothing of a key or a value is ever run. */
TEST(a_command_gets_key_event_and_value_as_data)
{
    char output[sizeof(folder) + 32], seen[sizeof(folder) + 32], command[2048];
    static const char key[] = "x/$(touch bad)`touch bad`;touch bad '\"";
    path_in(output, "exec");
    path_in(seen, "seen");
    snprintf(
        command, sizeof(command),
        "cd %s && { echo \"$TIERKV_EVENT <$TIERKV_KEY> $TIERKV_REVISION\"; cat; echo .; } >>%s",
        folder, seen);
    pid_t pid = BEGIN(output, "watch", "--prefix", "x/", "--exec", command);
    WAIT_UNTIL((free(RUN(0, "", "put", "x/begin", "x")), file_has(seen, "x/begin")));
    free(RUN(0, "$(touch bad) `touch bad`\n; touch bad", "put", key, "-"));
    free(RUN(0, "", "del", key));
    WAIT_UNTIL(file_has(seen, "delete <x/$(touch bad)`touch bad`;touch bad '\"> "));
    assert_true(file_has(seen, "put <x/$(touch bad)`touch bad`;touch bad '\"> "));
    assert_true(file_has(seen, "\n$(touch bad) `touch bad`\n; touch bad.\n"));
    path_in(output, "bad");
    assert_int_equal(access(output, F_OK), -1);
    end(pid);
}

/* ---- Several keys ---- */

TEST(a_transaction_changes_all_or_nothing)
{
    free(RUN(0, "", "put", "t/mode", "blue"));
    EXPECT(
        "{\"revision\":", 0,
        "{\"if\":[{\"key\":\"t/mode\",\"value\":\"blue\"}],"
        "\"then\":[{\"put\":\"t/mode\",\"value\":\"green\"},{\"put\":\"t/new\",\"value\":\"1\"}]}",
        "txn");
    EXPECT("green", 0, "", "get", "t/mode");
    EXPECT("{\"revision\":", 1,
           "{\"if\":[{\"key\":\"t/mode\",\"value\":\"blue\"}],\"then\":[{\"delete\":\"t/new\"}]}",
           "txn", "-");
    EXPECT("1", 0, "", "get", "t/new");
    EXPECT("", 4, "{\"then\":[{\"what\":1}]}", "txn");
    EXPECT("revision ", 0, "", "del", "--prefix", "t/");
    EXPECT("", 1, "", "get", "t/new");
    free(RUN(2, "", "del", "--prefix", ""));
}

static uint64_t put(const char *key, const char *value)
{
    uint64_t revision = 0;
    char *text = RUN(0, "", "put", key, value);
    assert_int_equal(sscanf(text, "revision %" SCNu64, &revision), 1);
    free(text);
    return revision;
}

TEST(keys_go_back_to_what_they_were)
{
    char revision[32], single[32];
    snprintf(single, sizeof(single), "%" PRIu64, put("r/a", "1"));
    put("r/same", "x");
    snprintf(revision, sizeof(revision), "%" PRIu64, put("r/gone", "3"));
    put("r/a", "2");
    put("r/new", "4");
    put("r/same", "y");
    put("r/same", "x");
    free(RUN(0, "", "del", "r/gone"));
    EXPECT("- r/a\t1\n+ r/a\t2\n- r/gone\t3\n+ r/new\t4\n", 1, "", "diff", "r/", "--revision",
           revision);
    free(RUN(2, "", "diff", "r/"));
    free(RUN(4, "", "diff", "r/", "--revision", "99999999"));
    free(RUN(4, "", "rollback", "--prefix", "r/", "99999999"));
    EXPECT("revision ", 0, "", "rollback", "r/a", single);
    EXPECT("1", 0, "", "get", "r/a");
    put("r/a", "2");
    EXPECT("3 keys, revision ", 0, "", "rollback", "--prefix", "r/", revision);
    EXPECT("", 0, "", "diff", "r/", "--revision", revision);
    EXPECT("3", 0, "", "get", "r/gone");
    EXPECT("", 1, "", "get", "r/new");
}

TEST(a_rollback_takes_a_large_value_of_control_characters)
{
    static char value[1 << 20];
    char revision[24];
    memset(value, 1, sizeof(value) - 1);
    free(RUN(0, value, "put", "control/a", "-"));
    snprintf(revision, sizeof(revision), "%" PRIu64, put("control/a", "2") - 1);
    EXPECT("1 key, revision ", 0, "", "rollback", "--prefix", "control/", revision);
    EXPECT(value, 0, "", "get", "control/a");
}

TEST(a_rollback_of_large_values_takes_one_revision)
{
    static char value[400000];
    char revision[24];
    memset(value, 'v', sizeof(value) - 1);
    for (char key[] = "first/a"; key[6] <= 'c'; key[6]++) {
        free(RUN(0, value, "put", key, "-"));
    }
    snprintf(revision, sizeof(revision), "%" PRIu64, put("mark", ""));
    for (char key[] = "first/a"; key[6] <= 'c'; key[6]++) {
        put(key, "new");
    }
    const uint64_t last = put("mark", "");
    EXPECT("3 keys, revision ", 0, "", "rollback", "--prefix", "first/", revision);
    assert_int_equal(put("mark", ""), last + 2);
}

/* ---- Leases and locks ---- */

TEST(a_key_ends_with_its_lease)
{
    char lease[32] = "";
    char *text = RUN(0, "", "lease", "grant", "1m");
    assert_int_equal(sscanf(text, "%31s", lease), 1);
    free(text);
    free(RUN(0, "", "put", "l/a", "1", "--lease", lease));
    free(RUN(0, "", "lease", "renew", lease));
    text = RUN(0, "", "lease", "get", lease);
    assert_non_null(strstr(text, "l/a"));
    free(text);
    free(RUN(0, "", "lease", "end", lease));
    EXPECT("", 1, "", "get", "l/a");
    struct process_result result = process_run_list(
        60000, TIERKV_PATH, "-e", cluster_endpoints(cluster), "lease", "renew", lease, NULL);
    assert_int_equal(result.status, 1);
    assert_non_null(strstr(result.errors, "tierkv: no such lease: "));
    process_result_free(&result);
}

TEST(keys_and_leases_may_last_for_more_than_a_day)
{
    EXPECT("revision ", 0, "", "put", "l/long", "1", "--ttl", "48h");
    EXPECT("revision ", 0, "", "put", "l/long", "1", "--ttl", "1h30m");
    EXPECT("revision ", 0, "", "put", "l/long", "1", "--ttl", "8760h");
    free(RUN(0, "", "lease", "grant", "48h"));
    free(RUN(2, "", "lease", "grant", "9000h"));
    free(RUN(2, "", "-t", "48h", "get", "l/long"));
}

TEST(a_command_runs_under_a_lock_and_its_status_returns)
{
    char output[sizeof(folder) + 32], seen[sizeof(folder) + 32];
    path_in(output, "lock");
    path_in(seen, "locked");
    EXPECT("token 1", 0, "", "lock", "k/a", "sh", "-c",
           "test -n \"$TIERKV_LOCK_TOKEN\" && echo token 1");
    EXPECT("-x --ttl\n", 0, "", "lock", "k/a", "echo", "-x", "--ttl");
    free(RUN(7, "", "lock", "k/a", "sh", "-c", "exit 7"));
    free(RUN(127, "", "lock", "k/a", "/no/such/command"));
    EXPECT("x\n", 0, "", "lock", "--wait", "0", "k/a", "--", "echo", "x");
    free(RUN(2, "", "lock", "k/a", "--wait", "1s", "true"));
    pid_t pid = BEGIN(output, "lock", "k/a", "sh", "-c", "echo held; sleep 1000");
    WAIT_UNTIL(file_has(output, "held"));
    EXPECT("", 1, "", "lock", "--wait", "100ms", "k/a", "true");
    EXPECT("", 1, "", "lock", "--wait", "0", "k/a", "true");
    pid_t next = BEGIN(seen, "lock", "k/a", "echo", "next");
    assert_int_equal(process_wait(next, 300), -1);
    kill(pid, SIGTERM);
    assert_int_equal(process_wait(pid, 60000), 128 + SIGTERM);
    assert_int_equal(process_wait(next, 60000), 0);
    assert_true(file_has(seen, "next"));
}

/* Whoever takes the lock next must be alone. */
TEST(a_command_ends_when_its_lock_is_lost)
{
    char output[sizeof(folder) + 32];
    path_in(output, "lost");
    pid_t pid = BEGIN(output, "lock", "--ttl", "6s", "k/b", "sh", "-c",
                      "trap 'echo ended; exit 9' TERM; echo held; while :; do sleep 0.1; done");
    WAIT_UNTIL(file_has(output, "held"));
    cluster_node_signal(cluster, 0, SIGSTOP);
    assert_int_equal(process_wait(pid, 60000), 9);
    cluster_node_signal(cluster, 0, SIGCONT);
    assert_true(file_has(output, "ended"));
    assert_true(file_has(output, "the lock is lost"));
    cluster_node_wait_ready(cluster, 0);
}

TEST(a_command_ends_when_somebody_deletes_its_lock)
{
    char output[sizeof(folder) + 32];
    path_in(output, "deleted");
    pid_t pid = BEGIN(output, "lock", "--ttl", "6s", "k/c", "sh", "-c", "echo held; sleep 1000");
    WAIT_UNTIL(file_has(output, "held"));
    free(RUN(0, "", "del", "k/c"));
    assert_int_equal(process_wait(pid, 60000), 128 + SIGTERM);
    assert_true(file_has(output, "the lock is lost: somebody has deleted its key"));
}

/* ---- Export and import ---- */

TEST(what_is_exported_is_imported_byte_by_byte)
{
    char path[sizeof(folder) + 32];
    path_in(path, "export");
    free(RUN(0, "\xff\x00\n\"", "put", "e/bytes", "-"));
    free(RUN(0, "", "put", "e/text", "a\tb\"\\\n"));
    free(RUN(0, "", "put", "e/empty", ""));
    EXPECT("e/bytes\ne/empty\ne/text\n", 0, "", "list", "e/", "--keys");
    EXPECT("e/\n", 0, "", "list", "e", "--keys", "--delimiter", "/");
    char *text = RUN(0, "", "export", "e/");
    whole_file_write_text(path, text);
    EXPECT("", 0, "", "diff", path);
    free(RUN(0, "", "del", "--prefix", "e/"));
    free(RUN(0, "", "put", "e/other", "1"));
    EXPECT("- e/bytes\t", 1, "", "diff", path);
    EXPECT("3 keys", 0, "", "import", path);
    free(RUN(0, "", "del", "e/other"));
    EXPECT("", 0, "", "diff", path);
    struct process_result result = process_run_list(
        60000, TIERKV_PATH, "-e", cluster_endpoints(cluster), "get", "e/bytes", NULL);
    assert_int_equal(result.output_len, 4);
    assert_memory_equal(result.output, "\xff\x00\n\"", 4);
    process_result_free(&result);
    EXPECT("", 6, "{}", "import", "-");
    EXPECT("", 6, "nothing", "import", "-");
    EXPECT("", 6, "{\"keys\":[{\"key\":\"e/bad\",\"value_base64\":\"YQ==?\"}]}", "import", "-");
    free(text);
}

static void expect_error(const char *input, size_t n, const char *wanted)
{
    struct process_result result;
    process_run(
        (const char *const[]){TIERKV_PATH, "-e", cluster_endpoints(cluster), "import", "-", NULL},
        input, n, 60000, &result);
    assert_int_equal(result.status, 6);
    if (strstr(result.errors, wanted) == NULL) {
        fail_msg("%s instead of %s", result.errors, wanted);
    }
    process_result_free(&result);
}

TEST(keys_that_release_0_3_imported_keep_their_types_and_nesting)
{
    expect(NODE(cluster, 0), "PUT /key/former/8080/x/80/y/1?flags=92681099280409 true", 200, "");
    expect(NODE(cluster, 0), "PUT /key/former/admin?flags=92681099280386 no", 200, "");
    EXPECT("\"8080\":\n  \"x/80/y\":\n    \"1\": \"true\"\nadmin: no\n", 0, "", "export", "former/",
           "--format", "yaml");
    EXPECT("1 key", 0, "admin: '1'\n", "import", "-", "--format", "yaml", "--into", "former/");
    char *text = RUN(0, "", "export", "former/", "--format", "yaml");
    assert_non_null(strstr(text, "admin: \"1\"\n"));
    free(text);
}

TEST(files_of_other_editors_are_imported_or_explained)
{
    static const char wide[] = "\xff\xfe{\0}\0", cut[] = "{\"keys\":[\n{\"key\":";
    EXPECT("1 key, ", 0, "\xef\xbb\xbf{\"keys\":[\r\n{\"key\":\"bom\",\"value\":\"1\"}]}\r\n",
           "import", "-");
    EXPECT("1", 0, "", "get", "bom");
    expect_error(wide, sizeof(wide) - 1, "line 1, column 1: this is not UTF-8");
    expect_error(cut, sizeof(cut) - 1, "line 2, column 8");
}

/* More than one answer of the server has. */
#define FOLDERS 1100

TEST(a_list_names_each_folder_once_however_many_there_are)
{
    char *keys = malloc(FOLDERS * 64), *end = keys, path[sizeof(folder) + 32];
    size_t n = 0;
    path_in(path, "folders");
    end = stpcpy(end, "{\"keys\":[");
    for (int i = 0; i < FOLDERS; i++) {
        end += sprintf(end, "%s{\"key\":\"f/%04d/a\",\"value\":\"\"}", i > 0 ? "," : "", i);
    }
    strcpy(end, "]}");
    whole_file_write_text(path, keys);
    EXPECT("1100 keys", 0, "", "import", path);
    char *text = RUN(0, "", "list", "f/", "--delimiter", "/");
    for (const char *at = text; (at = strchr(at, '\n')) != NULL; at++) {
        n++;
    }
    assert_int_equal(n, FOLDERS);
    assert_int_equal(strncmp(text, "f/0000/\nf/0001/\n", 16), 0);
    free(text);
    text = RUN(0, "", "list", "f/", "--delimiter", "/", "-o", "json");
    assert_non_null(strstr(text, "],\"prefixes\":[\"f/0000/\",\"f/0001/\","));
    assert_non_null(strstr(text, "\"f/1099/\"]}\n"));
    free(text);
    free(RUN(0, "", "del", "--prefix", "f/"));
    free(keys);
}

/* libcurl 7.88 held each page back for a second. */
#define PAGES 20

TEST(long_lists_come_without_a_pause)
{
    char *keys = malloc(PAGES * 1000 * 32), *end = stpcpy(keys, "{\"keys\":["),
         path[sizeof(folder) + 32];
    path_in(path, "pages");
    for (int i = 0; i < PAGES * 1000; i++) {
        end += sprintf(end, "%s{\"key\":\"g/%05d\",\"value\":\"\"}", i > 0 ? "," : "", i);
    }
    strcpy(end, "]}");
    whole_file_write_text(path, keys);
    free(keys);
    uint64_t began_ms = clock_now_ms();
    EXPECT("20000 keys", 0, "", "import", path);
    EXPECT("g/00000\n", 0, "", "list", "g/", "--keys");
    assert_true(clock_now_ms() - began_ms < wait_bound_ms(PAGES * 1000));
    free(RUN(0, "", "del", "--prefix", "g/"));
}

TEST(the_history_shows_numbers_of_64_bits)
{
    free(RUN(0, "{\"then\":[{\"put\":\"h\",\"value\":\"1\",\"flags\":\"18446744073709551615\"}]}",
             "txn"));
    char *text = RUN(0, "", "history", "h");
    assert_non_null(strstr(text, "  1\n"));
    free(text);
}

/* ---- The shell ---- */

/* What bash would offer for the last of the words. */
static void bash_offers(const char *words, const char *wanted)
{
    struct process_result result;
    char command[2048];
    snprintf(command, sizeof(command),
             "compopt() { :; }; source " COMPLETION_PATH "; COMP_WORDS=(" TIERKV_PATH
             " -e %s %s); COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _tierkv; echo \"${COMPREPLY[*]}\"",
             cluster_endpoints(cluster), words);
    process_run((const char *const[]){"/bin/bash", "-c", command, NULL}, NULL, 0, 60000, &result);
    assert_string_equal(result.output, wanted);
    process_result_free(&result);
}

TEST(bash_completes_commands_and_options)
{
    bash_offers("his", "history\n");
    bash_offers("watch --ex", "--exec\n");
    bash_offers("-o json members --fo", "--force\n");
    bash_offers("nothing", "\n");
    bash_offers("get e/te", "e/text\n");
    bash_offers("--json watch --prefix e", "e/\n");
    bash_offers("history --pre", "--prefix\n");
    bash_offers("history --prefix e/te", "e/text\n");
    /* For diff, bash itself offers files if any match. */
    bash_offers("diff a/ e/te", "e/text\n");
    bash_offers("diff ''", "\n");
    /* Their common beginning must not end with the backslash. */
    free(RUN(0, "", "put", "half/1 a", "x"));
    free(RUN(0, "", "put", "half/1$b", "x"));
    bash_offers("get half/", "half/1\\ a half/1\\$b half/1\n");
}

TEST(changes_are_printed_as_they_happen_and_survive_the_node)
{
    char output[sizeof(folder) + 32];
    path_in(output, "watch");
    free(RUN(0, "", "put", "w/before", "x"));
    pid_t pid = BEGIN(output, "watch", "--prefix", "w/");
    /* It may begin later than the first of these. */
    WAIT_UNTIL((free(RUN(0, "", "put", "w/begin", "x")), file_has(output, "w/begin")));
    free(RUN(0, "", "put", "w/a b", "one\ntwo"));
    free(RUN(0, "", "put", "other", "x"));
    free(RUN(0, "", "del", "w/a b"));
    WAIT_UNTIL(file_has(output, "\tdelete\tw/a b\n"));
    assert_true(file_has(output, "\tput\tw/a b\tone\\ntwo\n"));
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    free(RUN(0, "", "put", "w/after", "x"));
    WAIT_UNTIL(file_has(output, "\tput\tw/after\tx\n"));
    assert_false(file_has(output, "other"));
    assert_false(file_has(output, "w/before"));
    end(pid);
}
