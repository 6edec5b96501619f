/* The leader runs HTTP, TCP and gRPC checks that clients register at another member. All targets are servers of this
 * test, on loopback. */
#include "core/checks/notes.h"
#include "lib/catalog.h"
#include "lib/certificates.h"
#include "lib/port.h"
#include "lib/rights.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#define CHECK    "/v1/agent/check/"
#define SERVICE  "/v1/agent/service/register"
#define PASSES   "tierkv_check_runs_total{result=\"passing\"}"
#define FAILS    "tierkv_check_runs_total{result=\"critical\"}"
#define EVERY    "'Interval':'1s','Timeout':'2m'"
#define RUNS_MAX 64 /* At a time, if a node may open 1024 files */

/* ---- The targets ---- */

/* They share a port. The second one is allowed to nobody but itself, and the third one by the setting. */
static struct target {
    const char *host;
    int listener;
    pthread_t thread;
    _Atomic unsigned connections;
} targets[] = {{.host = "127.0.0.1"}, {.host = "127.0.0.2"}, {.host = "127.0.0.3"}};

static unsigned port, grpc_port;
static SSL_CTX *tls;
static _Atomic int health; /* The status of /health */

static int listener_open(const char *host, unsigned number)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_port = htons((uint16_t)number)};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    inet_pton(AF_INET, host, &name.sin_addr);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)), 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&name, sizeof(name)), 0);
    assert_int_equal(listen(fd, 1024), 0);
    return fd;
}

/* /move/STATUS/LOCATION redirects. /short and /stalls have less body than they announce. False: another path. */
static bool odd_request_answer(BIO *connection, const char *request)
{
    const char *move = strstr(request, " /move/");
    if (move != NULL) {
        BIO_printf(connection, "HTTP/1.1 %.3s X\r\nContent-Length: 9\r\nLocation: %.*s\r\n\r\n",
                   move + 7, (int)strcspn(move + 11, " "), move + 11);
    } else if (strstr(request, " /short") != NULL || strstr(request, " /stalls") != NULL) {
        BIO_puts(connection, "HTTP/1.1 200 X\r\nContent-Length: 9\r\n\r\nhalf");
        if (strstr(request, " /stalls") != NULL) {
            BIO_read(connection, &(char){0}, 1);
        }
    } else {
        return false;
    }
    return true;
}

/* /echo sends the request back, /to/N redirects to 127.0.0.N, and /large has a long body that is no UTF-8. */
static void request_answer(BIO *connection)
{
    char request[2048] = "", large[1024];
    for (int n = 0, more; strstr(request, "\r\n\r\n") == NULL ||
                          (strstr(request, "Content-Length") != NULL && request[n - 1] != '!');
         n += more) {
        if ((more = BIO_read(connection, request + n, (int)sizeof(request) - 1 - n)) <= 0) {
            return;
        }
    }
    if (odd_request_answer(connection, request)) {
        return;
    }
    const char *to = strstr(request, " /to/");
    BIO_printf(connection, "HTTP/1.0 %d X\r\nLocation: http://127.0.0.%c:%u/\r\n\r\n%s",
               to != NULL                            ? 302
               : strstr(request, " /health") != NULL ? health
                                                     : 200,
               to != NULL ? to[5] : '1', port, strstr(request, " /echo") != NULL ? request : "");
    memset(large, 0xff, sizeof(large));
    for (int i = 0; i < 64 && strstr(request, " /large") != NULL; i++) {
        BIO_write(connection, large, sizeof(large));
    }
}

static void *target_run(void *context)
{
    struct target *target = context;
    for (int fd; (fd = accept4(target->listener, NULL, NULL, SOCK_CLOEXEC)) >= 0;) {
        char first = 0;
        BIO *connection = BIO_new_socket(fd, BIO_CLOSE);
        target->connections++;
        if (recv(fd, &first, 1, MSG_PEEK) == 1 && first == SSL3_RT_HANDSHAKE) {
            connection = BIO_push(BIO_new_ssl(tls, 0), connection);
        }
        request_answer(connection);
        BIO_free_all(connection);
    }
    return NULL;
}

static int start(void **state)
{
    char flag[64];
    temp_folder_set_up(state);
    signal(SIGPIPE, SIG_IGN);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){1024, 1024}), 0);
    setenv("SSL_CERT_FILE", certificates_authority(temp_folder, "ca").certificate, 1);
    const struct certificate_files files = certificates_make(
        temp_folder, (struct certificate_options){.kind = CERTIFICATE_NODE,
                                                  .name = "web",
                                                  .alternatives = "DNS:web.localhost"});
    tls = SSL_CTX_new(TLS_server_method());
    assert_int_equal(SSL_CTX_use_certificate_chain_file(tls, files.certificate), 1);
    assert_int_equal(SSL_CTX_use_PrivateKey_file(tls, files.key, SSL_FILETYPE_PEM), 1);
    port = port_free();
    grpc_port = port_free();
    for (size_t i = 0; i < 3; i++) {
        targets[i].listener = listener_open(targets[i].host, port);
        assert_int_equal(pthread_create(&targets[i].thread, NULL, target_run, &targets[i]), 0);
    }
    /* The observer must never count as down: that would be a write. */
    consul_cluster = cluster_new(
        2, (const char *const[]){"--check-networks=127.0.0.3/32", "--election-timeout=10s", NULL});
    snprintf(flag, sizeof(flag), "--etcd-listen=127.0.0.1:%u", grpc_port);
    cluster_node_flag(consul_cluster, 0, flag);
    cluster_node_flag(consul_cluster, 1, "--observer=true");
    cluster_node_run(consul_cluster, 0);
    cluster_node_run(consul_cluster, 1);
    consul_node = 1;
    consul_wait_open();
    return 0;
}

static int stop(void **state)
{
    cluster_stop(consul_cluster);
    for (size_t i = 0; i < 3; i++) {
        shutdown(targets[i].listener, SHUT_RDWR);
        pthread_join(targets[i].thread, NULL);
        close(targets[i].listener);
    }
    SSL_CTX_free(tls);
    return temp_folder_tear_down(state);
}

static int catalog_clear(void **state)
{
    catalog_client = NULL;
    catalog_put("/v1/catalog/deregister", "{'Node':'127.0.0.1'}");
    catalog_put("/v1/catalog/deregister", "{'Node':'127.0.0.2'}");
    return 0;
}

/* ---- Checks ---- */

/* Valid until the next call. */
__attribute__((format(printf, 1, 2))) static const char *text_of(const char *format, ...)
{
    static char text[1024];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    return text;
}

#define ADD(name, members, ...)                                                                    \
    catalog_put(CHECK "register", text_of("{'Name':'" name "'," EVERY "," members "}", __VA_ARGS__))
#define REFUSE(text, members, ...)                                                                 \
    catalog_put_gets(SERVICE, text_of("{'Name':'web','Check':{" members "}}", __VA_ARGS__), 400,   \
                     text)

static const char *shown(const char *name, const char *member)
{
    return catalog_pick("/v1/agent/checks", text_of("%s.%s", name, member));
}

/* Waits for an output with this text, and expects the status beside it. */
static void expect(const char *name, const char *status, const char *output)
{
    for (const uint64_t end_ms = clock_now_ms() + WAIT_MS_MAX;
         strstr(shown(name, "Output"), output) == NULL; usleep(5000)) {
        if (clock_now_ms() >= end_ms) {
            fail_msg("%s: \"%s\" instead of \"%s\"", name, shown(name, "Output"), output);
        }
    }
    assert_string_equal(shown(name, "Status"), status);
}

static uint64_t metric(const char *name)
{
    return http_metric(cluster_address(consul_cluster, 0), name);
}

TEST_GROUP(start, stop)

TEST_WITH(the_status_of_http_decides_and_only_changes_are_written, NULL, catalog_clear)
{
    health = 204;
    ADD("c", "'HTTP':'http://127.0.0.1:%u/health','Header':{}", port);
    expect("c", "passing", "/health: 204");
    const uint64_t index = cluster_status_number(consul_cluster, 0, "applied_index");
    const uint64_t passes = metric(PASSES);
    WAIT_UNTIL(metric(PASSES) >= passes + 2);
    assert_int_equal(cluster_status_number(consul_cluster, 0, "applied_index"), index);
    assert_int_equal(http_metric(consul_address(), PASSES), 0);
    health = 429;
    expect("c", "warning", ": 429");
    health = 500;
    expect("c", "critical", ": 500");
    health = 503;
    expect("c", "critical", ": 503");
    catalog_put_gets(CHECK "pass/c", "", 500, "does not have associated TTL");
}

TEST_WITH(the_first_note_shows_at_once_and_the_last_one_later, NULL, catalog_clear)
{
    catalog_put(CHECK "register", "{'Name':'c','TTL':'10m'}");
    catalog_put(CHECK "fail/c?note=first", "");
    assert_string_equal(catalog_pick("/v1/agent/checks?consistent", "c.Output"), "first");
    catalog_put(CHECK "fail/c?note=second", "");
    expect("c", "critical", "second");

    const uint64_t index = cluster_status_number(consul_cluster, 0, "applied_index");
    const uint64_t began_ms = clock_now_ms();
    for (int i = 0; i <= 20; i++) {
        catalog_put(text_of(CHECK "fail/c?note=%d", i), "");
    }
    while (strcmp(shown("c", "Output"), "20") != 0) {
        assert_in_range(clock_now_ms() - began_ms, 0, NOTES_PAUSE_MS + WAIT_MS_MAX);
        test_sleep_ms(200);
    }
    assert_in_range(cluster_status_number(consul_cluster, 0, "applied_index") - index, 1,
                    2 + (clock_now_ms() - began_ms) / NOTES_PAUSE_MS);
}

TEST_WITH(a_request_has_what_was_registered, NULL, catalog_clear)
{
    ADD("post",
        "'HTTP':'http://127.0.0.1:%u/echo','Method':'PATCH','Body':'well!',"
        "'Header':{'X':['1','2'],'Host':['web']}",
        port);
    ADD("head", "'HTTP':'http://127.0.0.1:%u/','Method':'HEAD'", port);
    ADD("large", "'HTTP':'http://127.0.0.1:%u/large','OutputMaxSize':3", port);
    expect("post", "passing", "PATCH /echo HTTP/1.1\r\nHost: web\r\n");
    expect("post", "passing", "X: 1\r\nX: 2\r\n");
    expect("post", "passing", "\r\n\r\nwell!");
    expect("head", "passing", "HTTP HEAD");
    expect("large", "passing", "Output: ?");
    assert_string_equal(strstr(shown("large", "Output"), "Output: "), "Output: ???");
}

TEST_WITH(the_first_result_counts_at_once_and_later_ones_by_their_thresholds, NULL, catalog_clear)
{
    health = 500;
    ADD("up", "'HTTP':'http://127.0.0.1:%u/','SuccessBeforePassing':999", port);
    ADD("down",
        "'HTTP':'http://127.0.0.1:%u/health','FailuresBeforeCritical':999,'Status':'passing'",
        port);
    expect("up", "passing", ": 200");
    expect("down", "critical", ": 500");
    health = 200;
    expect("down", "passing", ": 200");
    ADD("old",
        "'HTTP':'http://127.0.0.1:%u/health','FailuresBeforeCritical':999,'Status':'passing'",
        port);
    expect("old", "passing", ": 200");

    /* A new leader knows that these checks have had results. */
    cluster_node_stop(consul_cluster, 0);
    health = 500;
    cluster_node_run(consul_cluster, 0);
    WAIT_UNTIL(metric(FAILS) >= 4);
    consul_wait_open();
    EXPECT_PICK("/v1/agent/checks", "*.Status", "passing passing passing");
}

TEST_WITH(a_broken_or_slow_body_fails_no_check, NULL, catalog_clear)
{
    ADD("short", "'HTTP':'http://127.0.0.1:%u/short'", port);
    ADD("stalls", "'HTTP':'http://127.0.0.1:%u/stalls'", port);
    expect("short", "passing", ": 200 Output: half");
    expect("stalls", "passing", ": 200 Output: half");
}

#define PUT_TO(name, path, ...)                                                                    \
    ADD(name,                                                                                      \
        "'Method':'PUT','Body':'well!','Header':{'Host':['web'],'Cookie':['c'],'X':['1']},"        \
        "'HTTP':'http://127.0.0.1:%u" path "'",                                                    \
        __VA_ARGS__)

TEST_WITH(redirects_are_followed_as_by_consul, NULL, catalog_clear)
{
    PUT_TO("301", "/move/301//echo", port);
    PUT_TO("303", "/move/303//move/307//echo", port);
    PUT_TO("308", "/move/308//echo", port);
    PUT_TO("300", "/move/300//echo", port);
    PUT_TO("away", "/move/307/http://127.0.0.3:%u/echo", port, port);
    ADD("loop", "'HTTP':'http://127.0.0.1:%u/move/302/?again'", port);
    expect("301", "passing", "GET /echo HTTP/1.1\r\nHost: web\r\n");
    expect("303", "passing", "GET /echo");
    expect("303", "passing", "Cookie: c\r\nX: 1\r\nAccept: text/plain, text/*, */*\r\n");
    assert_null(strstr(shown("303", "Output"), "well!"));
    expect("308", "passing", "PUT /echo");
    expect("308", "passing", "well!");
    expect("300", "critical", ": 300");
    expect("away", "passing", "PUT /echo HTTP/1.1\r\nHost: 127.0.0.3:");
    assert_null(strstr(shown("away", "Output"), "Cookie"));
    expect("loop", "critical", ": 302");
}

TEST_WITH(tcp_and_grpc_are_checked, NULL, catalog_clear)
{
    ADD("open", "'TCP':'127.0.0.1:%u'", port);
    ADD("closed", "'TCP':'127.0.0.1:%u'", port_free());
    ADD("serving", "'GRPC':'127.0.0.1:%u'", grpc_port);
    ADD("unknown", "'GRPC':'127.0.0.1:%u/%0200d'", grpc_port, 0);
    expect("open", "passing", "Success");
    expect("closed", "critical", "onnect to");
    expect("serving", "passing", "success");
    expect("unknown", "critical", "gRPC status 5");
    EXPECT_PICK("/v1/agent/checks", "*.Type", "tcp tcp grpc grpc");
}

TEST_WITH(certificates_are_verified_unless_that_is_turned_off, NULL, catalog_clear)
{
    ADD("wrong", "'HTTP':'https://127.0.0.1:%u/'", port);
    ADD("skipped", "'HTTP':'https://127.0.0.1:%u/','TLSSkipVerify':true", port);
    ADD("named", "'HTTP':'https://127.0.0.3:%u/echo','TLSServerName':'web.localhost'", port);
    ADD("tcp", "'TCP':'127.0.0.1:%u','TCPUseTLS':true,'TLSServerName':'web.localhost'", port);
    ADD("plain", "'TCP':'127.0.0.1:%u','TCPUseTLS':true,'TLSSkipVerify':true", grpc_port);
    expect("wrong", "critical", "certificate");
    expect("skipped", "passing", ": 200");
    expect("named", "passing", "Host: 127.0.0.3:");
    expect("tcp", "passing", "Success");
    expect("plain", "critical", "TCP connect");
}

TEST_WITH(a_silent_target_holds_up_nobody_and_loses_its_service, NULL, catalog_clear)
{
    const unsigned silent = port_free();
    const int listener = listener_open("127.0.0.1", silent);
    ADD("waits", "'HTTP':'http://127.0.0.1:%u/'", silent);
    catalog_register(text_of("{'Name':'web','Check':{'HTTP':'http://127.0.0.1:%u/','Interval':'1s',"
                             "'Timeout':'50ms','Status':'passing',"
                             "'DeregisterCriticalServiceAfter':'50ms'}}",
                             silent));
    WAIT_UNTIL(*catalog_pick("/v1/agent/services", "*.ID") == '\0');
    assert_string_equal(shown("waits", "Output"), "");
    ADD("waits", "'HTTP':'http://127.0.0.1:%u/'", port); /* It replaces the one that runs */
    expect("waits", "passing", ": 200");
    close(listener);
}

TEST_WITH(further_checks_wait_for_a_place, NULL, catalog_clear)
{
    static char body[16384] = "{'Name':'web','Checks':[null";
    const unsigned silent = port_free();
    const int listener = listener_open("127.0.0.1", silent);
    int connections[RUNS_MAX];
    char *end = body + strlen(body);
    assert_int_equal(fcntl(listener, F_SETFL, O_NONBLOCK), 0);
    for (int i = 0; i < 2 * RUNS_MAX; i++) {
        end = stpcpy(end, text_of(",{'HTTP':'http://127.0.0.1:%u/'," EVERY "}", silent));
    }
    stpcpy(end, "]}");
    catalog_register(body);
    for (int i = 0; i < RUNS_MAX; i++) {
        WAIT_UNTIL((connections[i] = accept(listener, NULL, NULL)) >= 0);
    }
    close(connections[0]);
    WAIT_UNTIL((connections[0] = accept(listener, NULL, NULL)) >= 0);
    assert_int_equal(accept(listener, NULL, NULL), -1);
    for (int i = 0; i < RUNS_MAX; i++) {
        close(connections[i]);
    }
    close(listener);
}

TEST_WITH(registering_again_keeps_the_status_or_replaces_the_checks, NULL, catalog_clear)
{
    char body[256];
    snprintf(body, sizeof(body), "{'Name':'web','Check':{'TCP':'127.0.0.1:%u'," EVERY "}}", port);
    catalog_register(body);
    expect("service:web", "passing", "Success");
    const uint64_t index = catalog_index_of("/v1/agent/checks");
    catalog_register(body);
    assert_int_equal(catalog_index_of("/v1/agent/checks"), index);
    catalog_put(SERVICE "?replace-existing-checks", "{'Name':'web'}");
    EXPECT_PICK("/v1/agent/checks", "", "{}");
}

/* ---- The rule ---- */

TEST_WITH(a_check_calls_only_its_client_and_the_networks_of_the_setting, NULL, catalog_clear)
{
    REFUSE("check-networks", EVERY ",'TCP':'127.0.0.2:%u'", port);
    REFUSE("check-networks", EVERY ",'GRPC':'[::ffff:127.0.0.2]:%u'", port);
    REFUSE("check-networks", EVERY ",'HTTP':'http://127.0.0.1@127.0.0.2:%u/'", port);
    ADD("own", "'HTTP':'http://localhost:%u/to/1'", port);
    ADD("listed", "'HTTP':'http://127.0.0.1:%u/to/3'", port);
    ADD("other", "'HTTP':'http://127.0.0.1:%u/to/2'", port);
    ADD("stays", "'HTTP':'http://127.0.0.1:%u/to/3','DisableRedirects':true", port);
    expect("own", "passing", ": 200");
    expect("listed", "passing", ": 200");
    expect("other", "critical", "127.0.0.2 is not allowed");
    expect("stays", "critical", ": 302");
    assert_int_equal(targets[1].connections, 0);
    assert_true(metric("tierkv_check_refused_total") > 0);

    catalog_client = "127.0.0.2"; /* The leader hears of it from a member at 127.0.0.1 */
    REFUSE("check-networks", EVERY ",'TCP':'127.0.0.1:%u'", port);
    REFUSE("check-networks", EVERY ",'TCP':':%u'", port);
    ADD("own", "'TCP':'127.0.0.2:%u'", port);
    ADD("name", "'TCP':'web.localhost:%u'", port);
    ADD("any", "'HTTP':'http://0.0.0.0:%u/echo?a=b'", port);
    ADD("any6", "'TCP':'[::]:%u'", port);
    expect("any", "passing", "/echo?a=b HTTP/1.1\r\nHost: 127.0.0.2:");
    expect("any6", "passing", "TCP connect 127.0.0.2:");
    expect("own", "passing", "Success");
    expect("name", "critical", "check-networks");
}

TEST_WITH(refusals_name_their_cause, NULL, catalog_clear)
{
    REFUSE("Interval must be > 0", "'HTTP':'http://127.0.0.1:%u/'", port);
    REFUSE("Interval must be > 0", "'TCP':'127.0.0.1:%u','TTL':'1s'", port);
    REFUSE("Interval and TTL cannot both", EVERY ",'TCP':'127.0.0.1:%u','TTL':'1s'", port);
    REFUSE("can't be higher", EVERY ",'TCP':'127.0.0.1:%u','FailuresBeforeWarning':2", port);
    REFUSE("http or https URL", EVERY ",'HTTP':'ftp://127.0.0.1:%u/'", port);
    REFUSE("TCP must be HOST:PORT", EVERY ",'TCP':'127.0.0.1:%u/'", port);
    REFUSE("no valid Method", EVERY ",'HTTP':'http://127.0.0.1:%u/','Method':'GET /'", port);
    REFUSE("no valid Header", EVERY ",'HTTP':'http://127.0.0.1:%u/','Header':{'X':['a\\nb']}",
           port);
    REFUSE("lists in Header", EVERY ",'HTTP':'http://127.0.0.1:%u/','Header':{'X':'a'}", port);
}

TEST_WITH(readers_see_no_secret_of_a_check, NULL, catalog_clear)
{
    ADD("c",
        "'HTTP':'http://u:secret@127.0.0.1:%u/?secret','Header':{'X':['secret']},'Body':'secret!'",
        port);
    expect("c", "passing", ": 200");
    assert_null(strstr(catalog_pick("/v1/agent/checks", ""), "secret"));
    assert_null(strstr(catalog_pick("/v1/health/node/127.0.0.1", ""), "secret"));
}

/* Last, since it adds users. */
TEST_WITH(checks_and_heartbeats_from_elsewhere_need_the_right_on_their_service, NULL, catalog_clear)
{
    static struct rights rights;
    rights_open(&rights, consul_address());
    const char *web =
        rights_user(&rights, "web", "{'grants':[{'service':'web','allow':['write']}]}");
    consul_token = rights.root;
    catalog_register("{'Name':'web','Check':{'TTL':'2m'}}");
    catalog_register("{'Name':'db','Check':{'TTL':'2m'}}");
    consul_token = web;
    catalog_put_gets(CHECK "register",
                     text_of("{'Name':'c','ServiceID':'db','TCP':'127.0.0.1:%u'," EVERY "}", port),
                     403, "Permission denied");
    ADD("c", "'ServiceID':'web','TCP':'127.0.0.1:%u','Status':'passing'", port);
    catalog_client = "127.0.0.2";
    catalog_put(CHECK "pass/service:web", "");
    catalog_put_gets(CHECK "pass/service:db", "", 403, "Permission denied");
    consul_token = rights.root;
    EXPECT_PICK("/v1/health/node/127.0.0.1", "Status", "passing critical passing");
}
