/* A client of etcd on another machine meets a cluster that has no users yet. */
#include "lib/certificates.h"
#include "lib/cluster.h"
#include "lib/hosts.h"
#include "lib/http.h"
#include "lib/test.h"

#include <stdio.h>
#include <string.h>

static struct cluster *cluster;

/* `as` names a certificate; "": none. */
static void expect(const char *as, const char *call, const char *body, long status,
                   const char *text)
{
    struct http_answer answer;
    char path[64];

    snprintf(path, sizeof(path), "/v3/auth/%s", call);
    http_run(&(struct http_request){.method = "POST",
                                    .address = cluster_address(cluster, 0),
                                    .path = path,
                                    .body = body,
                                    .as = as},
             &answer);
    if (answer.status != status || strstr(answer.body, text) == NULL) {
        fail_msg("%s: %ld %s", call, answer.status, answer.body);
    }
    http_free(&answer);
}

static void cluster_begin(void)
{
    if (hosts_count() == 0) {
        skip();
    }
    cluster = cluster_new(1, NULL);
    cluster_use_tls(cluster);
    cluster_node_flag(cluster, 0, "--insecure=false");
    cluster_node_run(cluster, 0);
}

static void only_the_certificate_of_root_adds_the_first_user(void **state)
{
    const char *root = "{\"name\":\"root\",\"password\":\"first\"}";

    cluster_begin();
    certificates_client(cluster_folder(cluster), "web");
    expect("", "user/add", root, 401, "no administrator yet");
    expect("web", "user/add", root, 403, "permission denied");
    expect("", "authenticate", root, 400, "authentication failed");
    expect("root", "user/add", root, 200, "header");
    expect("root", "user/get", root, 200, "\"roles\":[\"root\"]");
    expect("", "user/get", root, 401, "user name is empty");
    expect("", "authenticate", root, 200, "\"token\":");
    cluster_stop(cluster);
}

static void any_first_change_of_root_adds_its_user(void **state)
{
    cluster_begin();
    expect("root", "role/add", "{\"name\":\"app\"}", 200, "header");
    expect("root", "user/list", "{}", 200, "\"users\":[\"root\"]");
    expect("root", "status", "{}", 200, "},\"authRevision\":\"1\"}");
    expect("root", "enable", "{}", 200, "header");
    expect("root", "status", "{}", 200, "\"enabled\":true");
    cluster_stop(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(only_the_certificate_of_root_adds_the_first_user,
                                  cluster_teardown),
        cmocka_unit_test_teardown(any_first_change_of_root_adds_its_user, cluster_teardown),
    };
    hosts_open(1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
