/* Members with host names, in namespaces of their own. Each look-up waits for a silent name server, and then reads
 * /etc/hosts. */
#include "lib/expect.h"
#include "lib/hosts.h"
#include "lib/process.h"

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>

static int name_server = -1;

/* The test has a /run of its own. */
static void etc_replace(const char *name, const char *text)
{
    char path[64];
    snprintf(path, sizeof(path), "/run/%s", name);
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    fputs(text, file);
    assert_int_equal(fclose(file), 0);
    if (mount(path, textf("/etc/%s", name), NULL, MS_BIND, NULL) != 0) {
        skip(); /* It may be a link into the machine's /run */
    }
}

static void names_set(const char *options)
{
    if (name_server < 0) {
        skip();
    }
    etc_replace("resolv.conf",
                textf("nameserver %s\nsearch .\noptions %s\n", hosts_address(0), options));
    etc_replace("nsswitch.conf", "hosts: dns files\n");
    etc_replace("hosts", textf("%s kv0.test\n%s kv1.test\n127.0.1.1 debian.test\n",
                               hosts_address(0), hosts_address(1)));
}

static bool is_asked(const char *label)
{
    char query[512];
    const ssize_t n = recv(name_server, query, sizeof(query), MSG_DONTWAIT);
    return n > 0 && memmem(query, (size_t)n, label, strlen(label)) != NULL;
}

/* The look-up takes longer than the harness waits. */
TEST_WITH(a_look_up_holds_up_no_stop, NULL, cluster_teardown)
{
    names_set("timeout:30 attempts:5");
    struct cluster *cluster = cluster_new(2, NULL);
    cluster_node_flag(cluster, 1, "--join=kv0.test:8091");
    cluster_node_flag(cluster, 0, "--http-listen=own.test:8091");
    cluster_node_start(cluster, 0);
    WAIT_UNTIL(is_asked("own"));
    cluster_node_start(cluster, 1);
    WAIT_UNTIL(is_asked("kv0"));
    cluster_stop(cluster);
}

/* The look-up takes longer than the harness waits. */
TEST_WITH(a_look_up_does_not_outlast_the_time_limit_of_a_reload, NULL, cluster_teardown)
{
    names_set("timeout:30 attempts:5");
    struct cluster *cluster = cluster_start(1, NULL);
    eventually(NODE(cluster, 0), "PUT /key/shop/port 80", 200, "");
    struct process_result result =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-e", cluster_endpoints(cluster), "sync",
                         "shop/", textf("%s/files", cluster_folder(cluster)),
                         "--reload-url=http://app.test/", "--command-timeout=1s", NULL);
    assert_non_null(strstr(result.errors, "--reload-url"));
    process_result_free(&result);
    WAIT_UNTIL(is_asked("app"));
    cluster_stop(cluster);
}

TEST_WITH(members_connect_although_look_ups_outlast_an_attempt, NULL, cluster_teardown)
{
    names_set("timeout:3 attempts:1");
    struct cluster *cluster = cluster_new(2, NULL);
    cluster_node_flag(cluster, 1, "--join=kv0.test:8091");
    for (size_t i = 0; i < 2; i++) {
        cluster_node_flag(cluster, i, textf("--http-address=kv%zu.test:8091", i));
        cluster_node_flag(
            cluster, i,
            textf("--raft-address=kv%zu.test%s", i, strchr(cluster_raft_address(cluster, i), ':')));
        cluster_node_run(cluster, i);
    }
    eventually(NODE(cluster, 1), "PUT /key/a\ntierkv-forward: true\n\n1", 200, "");
    cluster_stop(cluster);
}

TEST_WITH(a_name_of_a_loopback_address_gets_a_warning, NULL, cluster_teardown)
{
    names_set("timeout:1 attempts:1");
    struct cluster *cluster =
        cluster_start(1, (const char *[]){"--etcd-listen=debian.test:0", NULL});
    cluster_wait_logged(cluster, 0, "127.0.1.1", 1);
    assert_int_equal(cluster_logged(cluster, 0, "resolves to a loopback address"), 1);
    cluster_stop(cluster);
}

int main(void)
{
    const struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(53)};
    if (hosts_open(2)) {
        hosts_enter(0);
        name_server = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        hosts_leave();
        assert_int_equal(bind(name_server, (const struct sockaddr *)&address, sizeof(address)), 0);
    }
    return test_run();
}
