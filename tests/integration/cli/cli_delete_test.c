/* tierkv del --prefix, with more keys than the server deletes in one request. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include "tierkv/client.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS 300000
#define BATCH_N    4096
#define KEY_BYTES  511
#define MANY_N     (65536 + 300)

static struct cluster *cluster;
static struct tierkv_client *client;
static struct process_result last;

#define ARGUMENTS(...)                                                                             \
    (const char *[])                                                                               \
    {                                                                                              \
        TIERKV_PATH, "-t", "60s", "-e", cluster_endpoints(cluster), __VA_ARGS__, NULL              \
    }
#define RUN(status, ...) run(status, ARGUMENTS(__VA_ARGS__))

static void run(int status, const char *const arguments[])
{
    process_result_free(&last);
    process_run(arguments, NULL, 0, TIMEOUT_MS, &last);
    if (last.status != status) {
        fail_msg("status %d: %s%s", last.status, last.output, last.errors);
    }
}

static void begin(size_t n_nodes)
{
    cluster = cluster_start(n_nodes, NULL);
    const struct tierkv_client_options options = {.endpoints = cluster_endpoints(cluster),
                                                  .timeout_ms = TIMEOUT_MS};
    assert_int_equal(tierkv_client_open(&options, &client), 0);
}

static void end(void)
{
    tierkv_client_close(client);
    cluster_stop(cluster);
}

/* Each key is the stem and three bytes of its number. They take all values, so most keys are not UTF-8. */
static void keys_put(const char *stem, size_t first, size_t n)
{
    static char keys[BATCH_N][KEY_BYTES];
    static struct tierkv_operation operations[BATCH_N];

    for (size_t done = 0, batch_n; done < n; done += batch_n) {
        batch_n = n - done < BATCH_N ? n - done : BATCH_N;
        for (size_t i = 0; i < batch_n; i++) {
            const size_t number = first + done + i;
            char *tail = stpcpy(keys[i], stem);
            tail[0] = (char)(number >> 16);
            tail[1] = (char)(number >> 8);
            tail[2] = (char)number;
            operations[i] = (struct tierkv_operation){.key = keys[i], .key_len = strlen(stem) + 3};
        }
        assert_int_equal(tierkv_txn(client, NULL, 0, operations, batch_n, NULL), 0);
    }
}

/* The number behind these words. */
static size_t number_after(const char *text, const char *words)
{
    const char *at = strstr(text, words);
    if (at == NULL) {
        fail_msg("no %s in: %s", words, text);
        return 0;
    }
    return strtoul(at + strlen(words), NULL, 10);
}

TEST_WITH(a_user_who_may_only_write_deletes_any_number_of_keys, NULL, cluster_teardown)
{
    char token[256];

    begin(1);
    keys_put("t/\xff", 0, MANY_N);
    RUN(0, "put", "t/", "the prefix itself");
    RUN(0, "put", "t/\xff", "the prefix of a part");
    RUN(0, "put", "t/a", "another part");
    RUN(0, "put", "t", "before");
    RUN(0, "put", "t0", "behind");
    RUN(0, "role", "add", "writer");
    RUN(0, "role", "grant", "writer", "write", "--prefix", "t/");
    RUN(0, "user", "add", "ann", "--no-password", "--role", "writer");
    RUN(0, "user", "add", "boss", "--no-password");
    RUN(0, "user", "token", "ann");
    snprintf(token, sizeof(token), "%.*s", (int)strcspn(last.output, "\n"), last.output);
    RUN(0, "user", "token", "boss");
    char *boss = strndup(last.output, strcspn(last.output, "\n"));
    RUN(0, "user", "grant", "boss", "root"); /* Rights are checked from now on */

    RUN(4, "--token", token, "list", "t/");
    RUN(4, "--token", token, "del", "--force", "--prefix", "t");
    assert_null(strstr(last.errors, "steps"));
    RUN(0, "--token", token, "del", "--prefix", "t/", "--json");
    assert_non_null(strstr(last.errors, "in steps, which is not atomic"));
    assert_int_equal(number_after(last.errors, "tierkv: deleted "), MANY_N + 3);
    assert_int_equal(number_after(last.output, "\"deleted\":"), MANY_N + 3);
    assert_non_null(strstr(last.output, "\"atomic\":false"));
    RUN(0, "--token", boss, "list", "--keys");
    assert_string_equal(last.output, "t\nt0\n");

    RUN(0, "--token", token, "del", "--prefix", "t/", "--json");
    assert_non_null(strstr(last.output, "\"deleted\":0,\"atomic\":true"));
    RUN(0, "--token", boss, "del", "--force", "--prefix", "t", "--json");
    assert_non_null(strstr(last.output, "\"deleted\":2,\"atomic\":true"));
    assert_string_equal(last.errors, "");
    free(boss);
    end();
}

TEST_WITH(long_keys_that_differ_only_at_their_end_are_deleted, NULL, cluster_teardown)
{
    const size_t n = (16 << 20) / KEY_BYTES + 300;
    char stem[KEY_BYTES - 2] = {0};

    begin(1);
    memset(stem, 'x', sizeof(stem) - 1);
    keys_put(stem, 0, n);
    keys_put("xy", 0, 10);
    RUN(0, "del", "--force", "--prefix", "x");
    assert_int_equal(number_after(last.errors, "tierkv: deleted "), n + 10);
    assert_true(number_after(last.output, "revision ") > 0);
    RUN(0, "list", "--keys");
    assert_string_equal(last.output, "");
    end();
}

static bool file_has(const char *path, const char *words)
{
    char *text = whole_file_read(path, NULL);
    const bool found = text != NULL && strstr(text, words) != NULL;
    free(text);
    return found;
}

TEST_WITH(the_total_is_right_while_the_leader_dies_and_others_write, NULL, cluster_teardown)
{
    char path[512];
    size_t n = MANY_N;
    int status = -1;

    begin(3);
    keys_put("t/", 0, n);
    const size_t leader = cluster_wait_leader(cluster);
    snprintf(path, sizeof(path), "%s/output", cluster_folder(cluster));
    whole_file_write(path, "", 0);
    const pid_t pid = process_start(ARGUMENTS("del", "--prefix", "t/"), path);
    WAIT_UNTIL(file_has(path, "in steps"));
    cluster_node_kill(cluster, leader);
    for (; n < MANY_N + 60000 && (status = process_wait(pid, 1)) == -1; n++) {
        keys_put(n % 2 == 0 ? "t/" : "t/z", n, 1);
    }
    assert_int_equal(status, 0);

    char *output = whole_file_read(path, NULL);
    const size_t deleted = number_after(output, "tierkv: deleted ");
    free(output);
    assert_in_range(deleted, MANY_N, n);
    RUN(0, "del", "--prefix", "t/", "--json");
    assert_int_equal(number_after(last.output, "\"deleted\":"), n - deleted);
    end();
}
