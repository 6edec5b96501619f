/* Clients of real nodes that require TLS on all ports. */
#include "lib/certificates.h"
#include "lib/expect.h"
#include "lib/port.h"
#include "lib/tls_client.h"
#include "lib/websocket.h"
#include "lib/wire.h"

#include <stdlib.h>
#include <string.h>

#define SECRET "0123456789abcdefghijklmnopqrstuvwxyz"

static struct cluster *cluster;
static char consul[32], etcd[32];

static void port_add(const char *setting, char address[static 32])
{
    char flag[64];
    snprintf(address, 32, "127.0.0.1:%u", port_free());
    snprintf(flag, sizeof(flag), "--%s=%s", setting, address);
    cluster_node_flag(cluster, 0, flag);
}

static int set_up(void **state)
{
    cluster = cluster_new(2, (const char *const[]){CLUSTER_STEADY, NULL});
    cluster_use_tls(cluster);
    port_add("consul-listen", consul);
    port_add("etcd-listen", etcd);
    cluster_node_run(cluster, 0);
    cluster_node_run(cluster, 1);
    certificates_client(cluster_folder(cluster), "ann");
    return 0;
}

TEST_GROUP(set_up, cluster_teardown)

TEST(all_ports_serve_and_a_follower_redirects)
{
    const char *follower = cluster_address(cluster, 1 - cluster_wait_leader(cluster));
    expect(AT(follower), "PUT /key/a x", 307, "~not_leader");
    expect(AT(follower, .follow = true, .version = HTTP_2), "PUT /key/a one", 200, "");
    expect(AT(consul, .version = HTTP_2, .follow = true), "GET /v1/kv/a?raw&consistent", 200,
           "~one");
    expect(AT(etcd, .version = HTTP_2), "POST /v3/kv/range {'key':'YQ=='}", 200, "~b25l");
    assert_int_equal(answer.version, 2); /* curl offers both versions of HTTP */
    expect(AT(etcd, .version = HTTP_2), "GET /health", 200, "~true");
    /* The response comes in chunks. */
    expect(AT(etcd, .version = HTTP_2), "POST /v3/lease/keepalive {'ID':'7'}", 200,
           "{'result':{'ID':'7'}}");
    expect(AT(consul, .plain = true), "GET /v1/kv/a", 400, "~tls_required");
}

TEST(a_websocket_carries_events)
{
    struct tls_tunnel *tunnel =
        tls_tunnel_open((struct tls_client_options){.address = etcd, .protocols = "\10http/1.1"});
    const int fd = websocket_client_open(tls_tunnel_address(tunnel), "/v3/watch", "");
    websocket_client_send(fd, FRAME_TEXT, "{\"create_request\":{\"key\":\"Yg==\"}}");
    free(websocket_client_next(fd, FRAME_TEXT));
    expect(AT(consul, .follow = true), "PUT /key/b two", 200, "");
    char *event = websocket_client_next(fd, FRAME_TEXT);
    assert_non_null(strstr(event, "dHdv"));
    free(event);
    websocket_client_send(fd, FRAME_CLOSE, "");
    free(websocket_client_next(fd, FRAME_CLOSE));
    close(fd);
    tls_tunnel_close(tunnel);
}

TEST(a_certificate_is_an_identity)
{
    const char *address = cluster_address(cluster, 0);
    expect(AT(address, .as = "ann"), "GET /whoami", 200, "~'user':'ann'");
    expect(AT(address, .as = "ann", .version = HTTP_2), "GET /whoami", 200, "~'user':'ann'");
    expect(AT(etcd, .as = "ann", .version = HTTP_2), "GET /whoami", 200, "~'user':'ann'");
    expect(AT(address, .as = "n1"), "GET /whoami", 200, "~'by':'node'");
}

static SSL *client_served(const char *address, const char *name, const char *request,
                          const char *response)
{
    SSL *client = tls_client_open((struct tls_client_options){
        .address = address, .folder = cluster_folder(cluster), .as = name});
    tls_client_send(client, request);
    assert_true(tls_client_hears(client, response));
    return client;
}

TEST(a_revocation_closes_only_the_connections_of_its_certificate)
{
    static const char probe[] = "GET /livez HTTP/1.1\r\nhost: a\r\n\r\n";
    const char *address = cluster_address(cluster, cluster_wait_leader(cluster));
    certificates_client(cluster_folder(cluster), "eve");
    SSL *other = client_served(address, "ann", probe, "ok\n");
    SSL *revoked[] = {
        client_served(address, "eve", probe, "ok\n"),
        client_served(
            address, "eve",
            "GET /watch?prefix=c HTTP/1.1\r\nhost: a\r\naccept: text/event-stream\r\n\r\n",
            "200 OK"),
        client_served(
            etcd, "eve",
            "GET /v3/watch HTTP/1.1\r\nhost: a\r\nupgrade: websocket\r\nconnection: upgrade\r\n"
            "sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n",
            " 101 ")};
    certificates_revoke(cluster_folder(cluster), "ca", "eve");
    assert_false(tls_client_hears(revoked[0], "later")); /* Returns once the node has closed it */
    expect(AT(address, .follow = true), "PUT /key/c later", 200, "");
    for (size_t i = 0; i < 3; i++) {
        assert_false(tls_client_hears(revoked[i], "later"));
        tls_client_close(revoked[i]);
    }
    tls_client_send(other, probe);
    assert_true(tls_client_hears(other, "ok\n"));
    tls_client_close(other);
}

TEST(tokens_take_turns_on_one_connection)
{
    static const char *const users[] = {"ann", "ann", "bob", "bob", "ann"};
    const char *address = cluster_address(cluster, 0);
    for (size_t i = 1; i < 3; i++) {
        char body[128];
        expect(AT(address, .as = "root"), "PUT /users/%s {}", 200, "", users[i]);
        snprintf(body, sizeof(body), "{\"secret\":\"%s" SECRET "\"}", users[i]);
        expect(AT(address, .as = "root", .body = body), "POST /users/%s/tokens", 200, "", users[i]);
    }
    SSL *client =
        tls_client_open((struct tls_client_options){.address = address, .protocols = "\2h2"});
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";
    SSL_write(client, preface, sizeof(preface) - 1);
    for (uint32_t i = 0; i < 5; i++) {
        char block[128], user[32];
        unsigned char frame[256];
        const int n =
            snprintf(block, sizeof(block), "\x82\x87\4\7/whoami\1\1a\x1f\x08%cBearer %s" SECRET,
                     (int)sizeof("Bearer ann" SECRET) - 1, users[i]);
        SSL_write(client, frame,
                  (int)wire_frame(frame, WIRE_HEADERS, WIRE_END_STREAM | WIRE_END_HEADERS,
                                  2 * i + 1, block, (size_t)n));
        assert_true(tls_client_hears(client, "\"user\":\""));
        assert_int_equal(SSL_read(client, user, 3), 3);
        assert_memory_equal(user, users[i], 3);
    }
    tls_client_close(client);
}

TEST(a_renewal_shows_in_log_and_metrics_and_drops_no_connection)
{
    const char *address = cluster_address(cluster, 0);
    const char *metric =
        "tierkv_tls_expiry_timestamp_seconds{side=\"clients\",file=\"certificate\"}";
    const long day_s = 86400;
    SSL *open = tls_client_open((struct tls_client_options){.address = address});
    assert_true(http_metric(address, metric) > (uint64_t)(time(NULL) + 300 * day_s));
    certificates_make(
        cluster_folder(cluster),
        (struct certificate_options){
            .kind = CERTIFICATE_NODE, .name = "n0", .from_s = -90 * day_s, .until_s = day_s});
    cluster_wait_logged(cluster, 0, "a certificate expires soon", 1);
    assert_in_range(http_metric(address, metric), time(NULL), time(NULL) + day_s);

    SSL *fresh = tls_client_open((struct tls_client_options){.address = address});
    assert_int_not_equal(
        X509_cmp(SSL_get0_peer_certificate(open), SSL_get0_peer_certificate(fresh)), 0);
    tls_client_send(open, "GET /livez HTTP/1.1\r\nhost: a\r\n\r\n");
    assert_true(tls_client_hears(open, "\r\n\r\nok\n"));
    cluster_wait_logged(cluster, 0, "a certificate expires soon", 1);
    assert_int_equal(cluster_logged(cluster, 0, "a certificate expires soon"), 1);
    cluster_stop(cluster);
    tls_client_close(open);
    tls_client_close(fresh);
}
