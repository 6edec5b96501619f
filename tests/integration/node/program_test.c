/* tierkvd as a program: its output, its exit statuses, its signals. */
#include "lib/expect.h"

#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/whole_file.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

static struct process_result run(const char *first, const char *second)
{
    struct process_result result;
    process_run((const char *const[]){TIERKVD_PATH, first, second, NULL}, NULL, 0, WAIT_MS_MAX,
                &result);
    return result;
}

TEST(help_and_version_end_with_status_0)
{
    struct process_result result = run("--help", NULL);
    assert_int_equal(result.status, 0);
    assert_non_null(strstr(result.output, "--data-dir"));
    process_result_free(&result);
    result = run("--help-all", NULL);
    assert_int_equal(result.status, 0);
    assert_non_null(strstr(result.output, "--flush-bytes"));
    process_result_free(&result);
    result = run("--version", NULL);
    assert_int_equal(result.status, 0);
    assert_memory_equal(result.output, "tierkvd ", 8);
    process_result_free(&result);
}

TEST(a_printed_configuration_starts_nothing)
{
    char folder[TEMP_FOLDER_PATH_BYTES], flag[TEMP_FOLDER_PATH_BYTES + 32];
    temp_folder_make(folder);
    snprintf(flag, sizeof(flag), "--data-dir=%s/data", folder);
    struct process_result result = run(flag, "--print-config");
    assert_int_equal(result.status, 0);
    assert_non_null(strstr(result.output, "http_listen: \"127.0.0.1:8091\" # default\n"));
    process_result_free(&result);
    assert_int_equal(rmdir(folder), 0);
}

TEST(a_wrong_setting_ends_with_status_2_before_anything_is_made)
{
    char folder[TEMP_FOLDER_PATH_BYTES], flag[TEMP_FOLDER_PATH_BYTES + 32];
    temp_folder_make(folder);
    snprintf(flag, sizeof(flag), "--data-dir=%s/data", folder);
    struct process_result result = run(flag, "--hot-bytes=1");
    assert_int_equal(result.status, 2);
    assert_string_equal(result.output, "");
    assert_string_equal(
        result.errors,
        "tierkvd: hot_bytes (flag --hot-bytes): \"1\" must be auto or a size from 1MiB to "
        "1024TiB\n");
    process_result_free(&result);
    result = run("--http-listen=0.0.0.0:1", flag);
    assert_int_equal(result.status, 2);
    assert_non_null(strstr(result.errors, "set http_address"));
    process_result_free(&result);
    assert_int_equal(rmdir(folder), 0);
}

TEST(an_unknown_lmdb_ends_each_mode_before_anything_is_made)
{
    const char *const modes[] = {"--rejoin=false", "--restore=/dev/null", "--salvage=preview",
                                 "--force-new-cluster"};
    char folder[TEMP_FOLDER_PATH_BYTES], flag[TEMP_FOLDER_PATH_BYTES + 32];
    temp_folder_make(folder);
    snprintf(flag, sizeof(flag), "--data-dir=%s/data", folder);
    for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
        struct process_result result = process_run_list(
            WAIT_MS_MAX, "/usr/bin/env", "BROKEN=has a later LMDB", BROKEN_PATH, flag,
            "--http-listen=127.0.0.1:0", "--raft-listen=127.0.0.1:0", modes[i], NULL);
        assert_int_equal(result.status, 1);
        assert_non_null(strstr(result.errors, "runs with LMDB 1.0.0, but needs LMDB 0.9"));
        process_result_free(&result);
    }
    assert_int_equal(rmdir(folder), 0);
}

TEST(a_wrong_list_of_figures_is_told_like_any_other_setting)
{
    struct process_result result = run("--print-config", "--tier-prices=a,b,c");
    assert_int_equal(result.status, 2);
    assert_string_equal(result.output, "");
    assert_string_equal(
        result.errors, "tierkvd: tier_prices (flag --tier-prices): \"a,b,c\" must be three decimal "
                       "numbers such as 4,0.1,0.02\n");
    process_result_free(&result);
}

/* Helm reads "tls-clients: off" as a boolean. */
TEST(false_is_taken_for_the_choice_off)
{
    struct process_result result = run("--print-config", "--tls-clients=false");
    assert_int_equal(result.status, 0);
    assert_non_null(strstr(result.output, "tls_clients: \"off\""));
    process_result_free(&result);
}

TEST_WITH(a_crash_is_logged, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, NULL);
    assert_int_equal(prlimit(cluster_node_pid(cluster, 0), RLIMIT_CORE, &(struct rlimit){0}, NULL),
                     0);
    cluster_node_signal(cluster, 0, SIGABRT);
    assert_int_equal(cluster_node_wait_exit(cluster, 0, WAIT_MS_MAX), 128 + SIGABRT);
    assert_int_equal(cluster_logged(cluster, 0, "event=crashed signal=SIGABRT version="), 1);
    cluster_stop(cluster);
}

/* With settings whose sum is just accepted. */
TEST_WITH(the_largest_writes_that_the_settings_allow_are_taken, NULL, cluster_teardown)
{
    enum { BODY_BYTES = 974832, VALUE_BYTES = 1048025, KEYS = 4096, KEY_BYTES = 511 };
    static const char *const flags[] = {"--max-body-bytes=974832", "--max-value-bytes=1048025",
                                        "--operations-bytes-max=1MiB", NULL};
    struct cluster *cluster = cluster_start(1, flags);
    char *value = calloc(1, VALUE_BYTES), *body = malloc(BODY_BYTES + 1), *at = body;
    char path[5 + KEY_BYTES + 1] = "/key/";
    assert_non_null(value);
    assert_non_null(body);
    memset(path + 5, 'k', KEY_BYTES);
    const char *address = cluster_address(cluster, 0);
    expect(AT(address, .body = value, .body_len = VALUE_BYTES), "PUT %s", 200, "", path);
    for (int i = 0; i < KEYS - 1; i++) {
        at += sprintf(at, "%c\"%04d\":\"\"", i == 0 ? '{' : ',', i);
    }
    at += sprintf(at, ",\"last\":\"");
    memset(at, 'v', (size_t)(body + BODY_BYTES - at));
    memcpy(body + BODY_BYTES - 2, "\"}", 3);
    expect(AT(address, .body = body, .body_len = BODY_BYTES), "POST /key", 200, "");
    free(body);
    free(value);
    cluster_stop(cluster);
}

TEST_WITH(values_too_large_for_the_memory_are_refused_with_sizes_that_fit, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_new(1, (const char *const[]){"--http-loops=2", NULL});
    const char *path = textf("%s/node.yaml", cluster_folder(cluster));
    cluster_node_flag(cluster, 0, textf("--config=%s", path));
    whole_file_write_text(path, "memory_bytes: 256MiB\nmax_value_bytes: 16MiB\n");
    cluster_node_start(cluster, 0);
    assert_int_equal(cluster_node_wait_exit(cluster, 0, WAIT_MS_MAX), 1);
    assert_int_equal(cluster_logged(cluster, 0, "to 384MiB, or lower those two settings"), 1);
    assert_int_equal(cluster_logged(cluster, 0, "to at most 11MiB"), 1);

    whole_file_write_text(path, "memory_bytes: 256MiB\nmax_value_bytes: 11MiB\n");
    cluster_node_run(cluster, 0);
    cluster_node_stop(cluster, 0);
    whole_file_write_text(path, "memory_bytes: 384MiB\nmax_value_bytes: 16MiB\n");
    cluster_node_run(cluster, 0);
    cluster_stop(cluster);
}

TEST(the_ready_line_names_the_port_that_was_chosen)
{
    char folder[TEMP_FOLDER_PATH_BYTES], flag[TEMP_FOLDER_PATH_BYTES + 32],
        log[TEMP_FOLDER_PATH_BYTES + 32], address[64] = "";
    temp_folder_make(folder);
    snprintf(flag, sizeof(flag), "--data-dir=%s/data", folder);
    snprintf(log, sizeof(log), "%s/log", folder);
    pid_t pid = process_start((const char *const[]){TIERKVD_PATH, flag, "--http-listen=127.0.0.1:0",
                                                    "--raft-listen=127.0.0.1:0", NULL},
                              log);
    for (uint64_t deadline = clock_now_ms() + WAIT_MS_MAX;
         address[0] == '\0' && clock_now_ms() < deadline; test_sleep_ms(10)) {
        char *text = whole_file_read(log, NULL);
        const char *ready = strstr(text, "event=ready http=");
        if (ready != NULL) {
            snprintf(address, sizeof(address), "%.*s", (int)strcspn(ready + 17, " \n"), ready + 17);
        }
        free(text);
    }
    expect(AT(address), "GET /livez", 200, "");
    assert_int_equal(kill(pid, SIGINT), 0);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
    char *text = whole_file_read(log, NULL);
    assert_non_null(strstr(text, "event=stopped\n"));
    free(text);
    temp_folder_remove(folder);
}

TEST_WITH(a_node_started_again_needs_neither_its_name_nor_whom_it_joined, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(2, NULL);
    char flag[1024], http[64], raft[64];
    snprintf(flag, sizeof(flag), "--data-dir=%s", cluster_directory(cluster, 1));
    snprintf(http, sizeof(http), "--http-listen=%s", cluster_address(cluster, 1));
    snprintf(raft, sizeof(raft), "--raft-listen=%s", cluster_raft_address(cluster, 1));
    cluster_node_kill(cluster, 1);
    char folder[TEMP_FOLDER_PATH_BYTES], log[TEMP_FOLDER_PATH_BYTES + 32];
    temp_folder_make(folder);
    snprintf(log, sizeof(log), "%s/log", folder);
    pid_t pid = process_start((const char *const[]){TIERKVD_PATH, flag, http, raft, NULL}, log);
    eventually(NODE(cluster, 1), "GET /readyz", 200, "");
    assert_int_equal(kill(pid, SIGTERM), 0);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
    char *text = whole_file_read(log, NULL);
    assert_non_null(strstr(text, " node=n1 "));
    free(text);
    temp_folder_remove(folder);
    cluster_stop(cluster);
}
