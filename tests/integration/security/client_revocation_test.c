/* libtierkv obeys the revocation lists in its CA file. The node itself never sees these lists. */
#include "lib/certificates.h"
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/wait.h"
#include "tierkv/client.h"

#include <string.h>
#include <unistd.h>

static struct cluster *cluster;

static void shell(const char *script)
{
    struct process_result result = process_run_list(WAIT_MS_MAX, "/bin/sh", "-ec", script, NULL);
    assert_int_equal(result.status, 0);
    process_result_free(&result);
}

static void put_expect(int expected, const char *words)
{
    const struct certificate_files ca = certificates_files("copy", "ca");
    const struct certificate_files root = certificates_files(".", "root");
    const struct tierkv_security security = {.size = sizeof(security),
                                             .authority = ca.certificate,
                                             .certificate = root.certificate,
                                             .key = root.key};
    const struct tierkv_client_options options = {.endpoints = cluster_endpoints(cluster),
                                                  .timeout_ms = WAIT_MS_MAX};
    struct tierkv_client *client;
    assert_int_equal(tierkv_client_open_secure(&options, &security, &client), 0);
    const int status = tierkv_put(client, "k", 1, "v", 1, NULL);
    if (status != expected || strstr(tierkv_client_error_text(client), words) == NULL) {
        fail_msg("%d: %s", status, tierkv_client_error_text(client));
    }
    tierkv_client_close(client);
}

static int start(void **state)
{
    cluster = cluster_new(1, NULL);
    cluster_use_tls(cluster);
    cluster_node_run(cluster, 0);
    return chdir(cluster_folder(cluster));
}

static int stop(void **state)
{
    cluster_stop(cluster);
    return 0;
}

TEST_GROUP(start, stop)

#define COPY "rm -rf copy; mkdir copy; cp *.pem *.key copy"

TEST(a_revoked_node_is_refused_even_by_an_expired_list)
{
    shell(COPY);
    certificates_revoke_at("copy", "ca", "n0", -120, -60);
    put_expect(TIERKV_TLS, "the server's certificate was revoked");
}

TEST(an_expired_list_refuses_no_other_node)
{
    shell(COPY);
    certificates_client("copy", "leaver");
    certificates_revoke_at("copy", "ca", "leaver", -120, -60);
    put_expect(0, "");
}

TEST(only_one_of_two_authorities_needs_a_list)
{
    shell(COPY);
    certificates_authority("copy", "next");
    certificates_make("copy", (struct certificate_options){.name = "leaver", .authority = "next"});
    certificates_revoke("copy", "next", "leaver");
    shell("cat copy/next.pem >>copy/ca.pem; grep -q CRL copy/ca.pem");
    put_expect(0, "");
}
