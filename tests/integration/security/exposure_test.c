/* A node listens beyond loopback only with TLS or with --insecure. The nodes run on hosts of their own,
 * so that the test is on another machine for them. */
#include "lib/hosts.h"
#include "lib/http.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES (TEMP_FOLDER_PATH_BYTES + 64)

static char address[64], output[PATH_BYTES];

/* `open_port` is the setting that gets the host's address. */
static pid_t node_start(const char *open_port, const char *const flags[])
{
    char data[PATH_BYTES], listen[128];
    const char *arguments[24] = {0};
    size_t n = 0;
    if (hosts_count() == 0) {
        skip();
    }
    snprintf(address, sizeof(address), "%s:8091", hosts_address(0));
    snprintf(output, sizeof(output), "%s/output", temp_folder);
    snprintf(data, sizeof(data), "--data-dir=%s/n0", temp_folder);
    snprintf(listen, sizeof(listen), "--%s=%s", open_port, address);
    for (const char *const *word = hosts_prefix(0); *word != NULL; word++) {
        arguments[n++] = *word;
    }
    arguments[n++] = TIERKVD_PATH;
    arguments[n++] = data;
    arguments[n++] = "--http-listen=127.0.0.1:0";
    arguments[n++] = listen;
    for (; flags != NULL && *flags != NULL; flags++) {
        arguments[n++] = *flags;
    }
    whole_file_write_text(output, "");
    return process_start(arguments, output);
}

static bool has_logged(const char *text)
{
    char *log = whole_file_read(output, NULL);
    const bool has = strstr(log, text) != NULL;
    free(log);
    return has;
}

static void node_stop(pid_t pid)
{
    WAIT_UNTIL(has_logged("event=ready"));
    kill(pid, SIGTERM);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
}

static void expect_refused(const char *open_port)
{
    assert_int_equal(process_wait(node_start(open_port, NULL), WAIT_MS_MAX), 1);
    assert_true(has_logged(open_port) && has_logged("--insecure"));
    assert_true(has_logged("tierkv certificates init") &&
                has_logged("tierkv certificates node NAME") &&
                has_logged("tierkv certificates client root"));
}

static void expect_open(const char *flag)
{
    const pid_t pid = node_start("http-listen", (const char *const[]){flag, NULL});
    WAIT_UNTIL(http_status((struct http_request){
                   .method = "PUT", .address = address, .path = "/key/k", .body = "v"}) == 200);
    assert_true(has_logged("level=warning event=\"this node is open") &&
                has_logged("tierkv certificates init"));
    node_stop(pid);
}

IN_FOLDER(a_node_is_open_only_while_it_is_told_to_be)
{
    expect_refused("http-listen");
    expect_refused("raft-listen");
    expect_refused("etcd-listen");
    expect_refused("consul-listen");
    expect_open("--insecure");
    expect_refused("http-listen");
}

int main(void)
{
    hosts_open(1);
    return test_run();
}
