/* A real node that answers DNS queries over real sockets. */
#include "lib/catalog.h"
#include "lib/rights.h"
#include "unit/front/dns/ask.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#define SERVED " dns=127.0.0.1:"

/* The node has chosen the port. */
static int connect_to(const struct cluster *cluster, int type)
{
    cluster_wait_logged(cluster, 0, SERVED, 1); /* A node may answer before its line is written */
    char *log = cluster_log(cluster, 0);
    const char *served = strstr(log, SERVED);
    assert_non_null(served);
    const struct sockaddr_in name = {.sin_family = AF_INET,
                                     .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
                                     .sin_port = htons((uint16_t)atoi(served + strlen(SERVED)))};
    free(log);
    const int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    const struct timeval patience = {.tv_sec = 60};
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)), 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&name, sizeof(name)), 0);
    return fd;
}

static int udp;

static int start(void **state)
{
    const char *const flags[] = {"--dns-listen=127.0.0.1:0", "--datacenter=east", NULL};
    consul_cluster = cluster_start(1, flags);
    consul_wait_open();
    udp = connect_to(consul_cluster, SOCK_DGRAM);
    return 0;
}

static int stop(void **state)
{
    close(udp);
    cluster_stop(consul_cluster);
    return 0;
}

static void expect(const char *name, uint16_t type, const char *part)
{
    const char *text = ask_udp(udp, name, type);
    if (strstr(text, part) == NULL) {
        fail_msg("%s: %s lacks %s", name, text, part);
    }
}

TEST_GROUP(start, stop)

TEST(members_are_found_by_name)
{
    expect("consul.service.east.consul", ns_t_a, " A 127.0.0.1\n");
    expect("consul.service.dc1.consul", ns_t_a, "NXDOMAIN");
}

TEST(only_healthy_instances_are_found)
{
    catalog_register("{'Name':'Web','Tags':['v1'],'Port':80,'Weights':{'Passing':5,'Warning':2},"
                     "'Check':{'TTL':'1h'}}");
    expect("web.service.consul", ns_t_a, "NXDOMAIN");
    catalog_put("/v1/agent/check/pass/service:Web", "");
    expect("v1.web.service.consul", ns_t_a, " A 127.0.0.1\n");
    expect("v2.web.service.consul", ns_t_a, "NXDOMAIN");
    expect("_web._tcp.service.consul", ns_t_srv, " SRV 1 5 80 127.0.0.1.node.east.consul\n");
    catalog_put("/v1/agent/check/warn/service:Web", "");
    expect("_web._v1.service.consul", ns_t_srv, " SRV 1 2 80 ");
    catalog_put("/v1/agent/maintenance?enable=true", "");
    expect("web.service.consul", ns_t_a, "NXDOMAIN");
    expect("127.0.0.1.node.east.consul", ns_t_a, " A 127.0.0.1\n");
}

TEST(a_node_whose_name_is_no_host_name_is_given_by_its_address)
{
    catalog_put("/v1/catalog/register", "{'Node':'::1','Address':'::1','NodeMeta':{'a':'b'},"
                                        "'Service':{'Service':'six'}}");
    expect("six.service.consul", ns_t_aaaa, " AAAA ::1\n");
    expect("six.service.consul", ns_t_srv, "0001.addr.east.consul AAAA ::1\n");
    expect("::1.node.consul", ns_t_txt, " TXT a=b\n");
}

TEST(the_ends_of_names_with_dots_exist)
{
    catalog_put("/v1/catalog/register", "{'Node':'db.Rack.example','Address':'10.0.0.9',"
                                        "'Service':{'Service':'db','Tags':['x','v1.2']}}");
    expect("rack.example.node.consul", ns_t_a, "NOERROR");
    expect("ack.example.node.consul", ns_t_a, "NXDOMAIN");
    expect("2.db.service.east.consul", ns_t_a, "NOERROR");
    expect("v1.db.service.east.consul", ns_t_a, "NXDOMAIN");
}

static void expect_by_both(const char *name, const char *status)
{
    const int tcp = connect_to(consul_cluster, SOCK_STREAM);
    expect(name, ns_t_a, status);
    send_tcp(tcp, name, ns_t_a);
    assert_non_null(strstr(receive_tcp(tcp), status));
    close(tcp);
}

TEST(queries_find_what_the_user_anonymous_may_read)
{
    catalog_put("/v1/catalog/register",
                "{'Node':'a','Address':'10.0.0.1','Service':{'Service':'Shop'}}");
    catalog_put("/v1/catalog/register",
                "{'Node':'b','Address':'10.0.0.2','Service':{'Service':'vault'}}");
    catalog_put("/v1/catalog/register", "{'Node':'bare','Address':'10.0.0.3'}");
    catalog_put("/v1/catalog/register", "{'Node':'a','Address':'10.0.0.1','Service':"
                                        "{'Service':'alias','Address':'vault.service.consul'}}");
    expect("alias.service.consul", ns_t_a, "10.0.0.2");
    static struct rights rights;
    rights_open(&rights, consul_address());
    expect_by_both("shop.service.consul", "NXDOMAIN");
    expect_by_both("a.node.consul", "NXDOMAIN");
    expect_by_both("bare.node.consul", "NXDOMAIN");

    rights_do(&rights, "PUT", "/roles/public",
              "{'grants':[{'service':'shop','allow':['read']},{'service':'alias','allow':['read']},"
              "{'service':'vault','allow':['write']},{'prefix':'','allow':['read']}]}");
    rights_do(&rights, "PUT", "/users/anonymous", "{'roles':['public']}");
    expect_by_both("sHop.service.consul", " A 10.0.0.1\n");
    expect_by_both("a.node.consul", " A 10.0.0.1\n");
    expect_by_both("bare.node.consul", " A 10.0.0.3\n");
    expect_by_both("vault.service.consul", "NXDOMAIN");
    expect_by_both("b.node.consul", "NXDOMAIN");
    expect_by_both("example.node.consul", "NXDOMAIN");
    expect_by_both("2.db.service.consul", "NXDOMAIN");
    assert_null(strstr(ask_udp(udp, "alias.service.consul", ns_t_a), "10.0.0.2"));
    assert_null(strstr(ask_udp(udp, "consul", ns_t_ns), "127.0.0.1"));

    rights_do(&rights, "DELETE", "/users/anonymous", NULL);
    expect_by_both("shop.service.consul", "NXDOMAIN");
}
