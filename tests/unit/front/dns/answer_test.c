/* Responses to queries, with services in a table. */
#include "unit/front/dns/ask.h"
#include "unit/front/dns/table.h"

static const char *ask_sized(const char *name, uint16_t type, uint16_t edns_bytes, bool by_udp)
{
    static uint8_t response[DNS_MESSAGE_BYTES_MAX];
    uint8_t query[512];
    const size_t n = query_write(name, type, edns_bytes, query, sizeof(query));
    const size_t length = table_answer(query, n, by_udp, response);
    assert_true(length > 0);
    assert_true(!by_udp || length <= (edns_bytes > 512 ? edns_bytes : 512));
    assert_memory_equal(response, query, 2);           /* The id */
    assert_memory_equal(response + 12, query + 12, 1); /* The question, as sent */
    return response_text(response, length);
}

static const char *ask(const char *name, uint16_t type)
{
    return ask_sized(name, type, 0, true);
}

#define NO_RECORD "authority: consul SOA ns.consul hostmaster.consul\n"

TEST(a_service_has_the_addresses_of_its_instances)
{
    assert_string_equal(ask("web.service.consul", ns_t_a), "NOERROR\n"
                                                           "web.service.consul A 10.0.0.1\n"
                                                           "web.service.consul A 10.9.9.2\n");
    assert_string_equal(ask("v1.web.service.consul", ns_t_a),
                        "NOERROR\nv1.web.service.consul A 10.0.0.1\n");
    assert_string_equal(ask("six.service.consul", ns_t_aaaa),
                        "NOERROR\nsix.service.consul AAAA 2001:db8::6\n");
}

TEST(equal_addresses_are_named_once)
{
    assert_string_equal(ask("mixed.service.consul", ns_t_any),
                        "NOERROR\n"
                        "mixed.service.consul A 10.0.0.1\n"
                        "mixed.service.consul AAAA 2001:db8::6\n");
}

TEST(servers_come_with_their_addresses)
{
    assert_string_equal(ask("_web._tcp.service.consul", ns_t_srv),
                        "NOERROR\n"
                        "_web._tcp.service.consul SRV 1 1 80 n1.node.dc1.consul\n"
                        "_web._tcp.service.consul SRV 1 5 81 0a090902.addr.dc1.consul\n"
                        "additional: 0a090902.addr.dc1.consul A 10.9.9.2\n"
                        "additional: n1.node.dc1.consul A 10.0.0.1\n");
    assert_string_equal(ask("outside.service.consul", ns_t_srv),
                        "NOERROR\noutside.service.consul SRV 1 1 86 www.example.org\n");
}

TEST(metadata_of_nodes_are_texts)
{
    assert_string_equal(ask("described.service.consul", ns_t_srv),
                        "NOERROR\n"
                        "described.service.consul SRV 1 1 89 m.dot.node.dc1.consul\n"
                        "additional: m.dot.node.dc1.consul A 10.0.1.1\n"
                        "additional: m.dot.node.dc1.consul TXT rack=r1\n"
                        "additional: m.dot.node.dc1.consul TXT text\n");
    assert_string_equal(ask("m.dot.node.consul", ns_t_any), "NOERROR\n"
                                                            "m.dot.node.consul A 10.0.1.1\n"
                                                            "m.dot.node.consul TXT rack=r1\n"
                                                            "m.dot.node.consul TXT text\n");
}

TEST(an_address_that_is_a_name_is_an_alias)
{
    assert_string_equal(ask("outside.service.consul", ns_t_a),
                        "NOERROR\noutside.service.consul CNAME www.example.org\n");
    assert_string_equal(ask("named.node.consul", ns_t_aaaa),
                        "NOERROR\nnamed.node.consul CNAME host.example.org\n");
    assert_string_equal(ask("mixed.service.consul", ns_t_a),
                        "NOERROR\nmixed.service.consul A 10.0.0.1\n");
}

TEST(aliases_in_the_zone_are_followed)
{
    assert_string_equal(ask("alias.service.consul", ns_t_aaaa),
                        "NOERROR\n"
                        "alias.service.consul CNAME n6.node.consul\n"
                        "n6.node.consul AAAA 2001:db8::6\n");
    assert_string_equal(ask("alias.service.consul", ns_t_cname),
                        "NOERROR\nalias.service.consul CNAME n6.node.consul\n");
    assert_non_null(strstr(ask("alias.service.consul", ns_t_srv),
                           "additional: n6.node.consul AAAA 2001:db8::6\n"));
    /* The end of this one is the limit. */
    assert_non_null(strstr(ask("circle.service.consul", ns_t_a), "CNAME circle.service.consul"));
}

/* The node "aaa…" is an alias of the node "bbb…", whose name is `context`. That one is an alias of an address. */
static int chain_find(void *context, const struct dns_question *question, bool is_local,
                      struct dns_instance *ret_instances)
{
    const char *target = question->name[0] == 'a' ? context : "0a000001.addr.consul";
    ret_instances[0] = (struct dns_instance){.node = "n", .node_address = target, .address = ""};
    return 1;
}

static void long_node_name_write(char letter, size_t length, char *ret_name)
{
    for (size_t i = 0; i < length; i++) {
        ret_name[i] = i % 60 == 59 ? '.' : letter;
    }
    memcpy(ret_name + length, ".node.consul", sizeof(".node.consul"));
}

/* With some of these lengths, both aliases fit into a datagram, but the address does not. */
TEST(an_address_behind_long_aliases_is_left_out_if_it_does_not_fit)
{
    static uint8_t response[DNS_MESSAGE_BYTES_MAX];
    uint8_t query[512];
    char first[256], second[256];
    const struct dns_names names = {.datacenter = "dc1", .find = chain_find, .context = second};
    unsigned n_left_out = 0;
    long_node_name_write('b', 200, second);
    for (size_t length = 181; length < 240; length++) {
        long_node_name_write('a', length, first);
        const size_t n = query_write(first, ns_t_a, 0, query, sizeof(query));
        const char *text =
            response_text(response, dns_answer(&names, query, n, true, true, response));
        n_left_out += strstr(text, "CNAME 0a000001") != NULL && strstr(text, "A 10.0.0.1") == NULL;
    }
    assert_true(n_left_out > 0);
}

TEST(what_is_not_there_differs_from_what_has_no_such_record)
{
    assert_string_equal(ask("none.service.consul", ns_t_a), "NXDOMAIN\n" NO_RECORD);
    assert_string_equal(ask("v9.web.service.consul", ns_t_a), "NXDOMAIN\n" NO_RECORD);
    assert_string_equal(ask("none.node.consul", ns_t_a), "NXDOMAIN\n" NO_RECORD);
    assert_string_equal(ask("other.consul", ns_t_a), "NXDOMAIN\n" NO_RECORD);
    assert_string_equal(ask("web.service.consul", ns_t_aaaa), "NOERROR\n" NO_RECORD);
    assert_string_equal(ask("web.service.consul", ns_t_mx), "NOERROR\n" NO_RECORD);
    assert_string_equal(ask("n1.node.consul", ns_t_srv), "NOERROR\n" NO_RECORD);
}

TEST(names_of_addresses_lead_to_them)
{
    assert_string_equal(ask("0a090902.addr.dc1.consul", ns_t_a),
                        "NOERROR\n0a090902.addr.dc1.consul A 10.9.9.2\n");
    assert_string_equal(ask("20010db8000000000000000000000006.addr.consul", ns_t_aaaa),
                        "NOERROR\n20010db8000000000000000000000006.addr.consul AAAA 2001:db8::6\n");
    assert_string_equal(ask("0a090902.addr.consul", ns_t_aaaa), "NOERROR\n" NO_RECORD);
    assert_string_equal(ask("0a09.addr.consul", ns_t_a), "NXDOMAIN\n" NO_RECORD);
    assert_string_equal(ask("0a09090x.addr.consul", ns_t_a), "NXDOMAIN\n" NO_RECORD);
}

TEST(the_zone_names_its_servers)
{
    assert_string_equal(ask("consul", ns_t_soa), "NOERROR\n"
                                                 "consul SOA ns.consul hostmaster.consul\n"
                                                 "authority: consul NS n1.node.dc1.consul\n"
                                                 "additional: n1.node.dc1.consul A 10.0.0.1\n");
    assert_string_equal(ask("consul", ns_t_ns), "NOERROR\n"
                                                "consul NS n1.node.dc1.consul\n"
                                                "additional: n1.node.dc1.consul A 10.0.0.1\n");
}

TEST(no_other_name_has_the_records_of_the_zone)
{
    for (int i = 0; i < 2; i++) {
        const uint16_t type = i == 0 ? ns_t_soa : ns_t_ns;
        assert_string_equal(ask("service.consul", type), "NOERROR\n" NO_RECORD);
        assert_string_equal(ask("web.service.consul", type), "NOERROR\n" NO_RECORD);
        assert_string_equal(ask("n1.node.consul", type), "NOERROR\n" NO_RECORD);
        assert_string_equal(ask("none.service.consul", type), "NXDOMAIN\n" NO_RECORD);
    }
}

/* A resolver may ask label by label, with any type, and stops at NXDOMAIN. */
TEST(each_end_of_a_name_exists)
{
    static const char *const names[] = {"a.b.web.service.dc1.consul", "m.dot.node.consul",
                                        "m.dot.node.dc1.consul",      "0a090902.addr.dc1.consul",
                                        "_web._v1.service.consul",    "_web._tcp.consul",
                                        "_web._v1.dc1.consul"};
    static const uint16_t types[] = {ns_t_a, ns_t_ns, ns_t_srv, ns_t_any};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        for (const char *end = names[i]; *end != '\0'; end++) {
            for (size_t j = 0; j < 4 && (end == names[i] || end[-1] == '.'); j++) {
                if (strncmp(ask(end, types[j]), "NOERROR\n", 8) != 0) {
                    fail_msg("%s does not exist for type %u", end, types[j]);
                }
            }
        }
    }
    assert_string_equal(ask("ot.node.consul", ns_t_a), "NXDOMAIN\n" NO_RECORD);
    assert_string_equal(ask("b.six.service.consul", ns_t_a), "NXDOMAIN\n" NO_RECORD);
}

TEST(the_question_is_echoed_as_sent)
{
    assert_string_equal(ask("WeB.Service.CONSUL", ns_t_a), "NOERROR\n"
                                                           "WeB.Service.CONSUL A 10.0.0.1\n"
                                                           "WeB.Service.CONSUL A 10.9.9.2\n");
}

TEST(others_questions_are_refused)
{
    assert_string_equal(ask("example.org", ns_t_a), "REFUSED\n");
    assert_string_equal(ask(".", ns_t_ns), "REFUSED\n");
    assert_string_equal(ask("consul", ns_t_axfr), "NOTIMP\n");
    assert_string_equal(ask("broken.service.consul", ns_t_a), "SERVFAIL\n");
}

TEST(a_node_with_an_impossible_name_is_given_by_its_address)
{
    assert_string_equal(ask("impossible.service.consul", ns_t_srv),
                        "NOERROR\n"
                        "impossible.service.consul SRV 1 1 90 0a000102.addr.dc1.consul\n"
                        "impossible.service.consul SRV 1 1 90 n1.node.dc1.consul\n"
                        "additional: 0a000102.addr.dc1.consul A 10.0.1.2\n"
                        "additional: n1.node.dc1.consul A 10.0.0.1\n");
}

static size_t count(const char *text, const char *part)
{
    size_t n = 0;
    for (; (text = strstr(text, part)) != NULL; text++) {
        n++;
    }
    return n;
}

TEST(a_packet_has_as_many_instances_as_fit_with_their_addresses)
{
    static const uint16_t sizes[] = {0, 512, 900, 1232, 2048};
    size_t before = 0;
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        const char *text = ask_sized("big.service.consul", ns_t_srv, sizes[i], true);
        const size_t n = count(text, " SRV ");
        assert_memory_equal(text, "NOERROR truncated", strlen("NOERROR truncated"));
        assert_int_equal(count(text, "additional: "), n);
        assert_true(n >= before && n > 5);
        before = n;
    }
    assert_true(before < TABLE_BIG);
    const char *text = ask_sized("big.service.consul", ns_t_srv, 0, false);
    assert_null(strstr(text, "truncated"));
    assert_int_equal(count(text, " SRV "), TABLE_BIG);
    assert_int_equal(count(text, "additional: "), TABLE_BIG);
}

TEST(a_packet_is_as_large_as_haproxy_takes_it)
{
    const char *text = ask_sized("big.service.consul", ns_t_srv, 8192, true);
    assert_null(strstr(text, "truncated"));
    assert_int_equal(count(text, " SRV "), TABLE_BIG);
    assert_int_equal(count(text, "additional: "), TABLE_BIG);
    assert_in_range(count(ask_sized("full.service.consul", ns_t_srv, 65535, true), " SRV "), 100,
                    200);
}

TEST(by_tcp_as_many_instances_as_fit_come_without_the_mark)
{
    const char *text = ask_sized("full.service.consul", ns_t_srv, 0, false);
    assert_null(strstr(text, "truncated"));
    assert_int_equal(count(text, " SRV "), 1024);
    text = ask_sized("huge.service.consul", ns_t_srv, 0, false);
    assert_null(strstr(text, "truncated"));
    assert_in_range(count(text, " SRV "), 1400, 1600);
    text = ask_sized("huge.service.consul", ns_t_a, 0, false);
    assert_null(strstr(text, "truncated"));
    assert_int_equal(count(text, " A "), 4093);
}

TEST(an_address_that_is_no_name_truncates_nothing)
{
    assert_null(strstr(ask_sized("nameless.service.consul", ns_t_srv, 0, false), "truncated"));
    assert_null(strstr(ask_sized("nameless.service.consul", ns_t_srv, 0, true), "truncated"));
}

TEST(instances_come_in_random_order)
{
    static uint8_t response[DNS_MESSAGE_BYTES_MAX];
    uint8_t query[512];
    const size_t n = query_write("web.service.consul", ns_t_a, 0, query, sizeof(query));
    bool seen[2] = {false, false};
    while (!seen[0] || !seen[1]) {
        const size_t length = table_answer(query, n, true, response);
        seen[response[length - 1] == 1] = true; /* 10.0.0.1 or 10.9.9.2 */
    }
}

/* The first changes of each byte, and each shorter message. */
TEST(damaged_queries_get_an_error_or_nothing)
{
    static uint8_t response[DNS_MESSAGE_BYTES_MAX];
    uint8_t query[512], damaged[512];
    const size_t n = query_write("web.service.consul", ns_t_a, 1232, query, sizeof(query));
    for (size_t i = 0; i < n; i++) {
        const size_t length = table_answer(query, i, true, response);
        assert_int_equal(length, i < NS_HFIXEDSZ ? 0 : NS_HFIXEDSZ);
        assert_true(length == 0 || (response[3] & 0xf) == ns_r_formerr);
        for (unsigned change = 1; change < 256; change++) {
            memcpy(damaged, query, n);
            damaged[i] ^= (uint8_t)change;
            const size_t changed = table_answer(damaged, n, true, response);
            assert_true(changed == 0 || changed >= NS_HFIXEDSZ);
        }
    }
}

TEST(a_later_version_of_edns_is_refused)
{
    static uint8_t response[DNS_MESSAGE_BYTES_MAX];
    uint8_t query[512];
    const size_t n = query_write("web.service.consul", ns_t_a, 1232, query, sizeof(query));
    query[n - 5] = 1;
    const size_t length = table_answer(query, n, true, response);
    assert_int_equal(response[3] & 0xf, 0);
    assert_int_equal(response[length - 6], 1); /* BADVERS is 16 */
}

TEST(the_flags_of_dnssec_are_repeated)
{
    static uint8_t response[DNS_MESSAGE_BYTES_MAX];
    uint8_t query[512];
    const size_t n = query_write("web.service.consul", ns_t_a, 1232, query, sizeof(query));
    for (int set = 0; set < 2; set++) {
        query[3] = set ? 0x10 : 0;     /* CD */
        query[n - 4] = set ? 0x80 : 0; /* DO */
        const size_t length = table_answer(query, n, true, response);
        assert_int_equal(response[3], query[3]);
        assert_int_equal(response[length - 4], query[n - 4]);
    }
}

TEST(a_second_record_of_edns_is_refused)
{
    static uint8_t response[DNS_MESSAGE_BYTES_MAX];
    uint8_t query[512];
    const size_t n = query_write("web.service.consul", ns_t_a, 1232, query, sizeof(query));
    memcpy(query + n, query + n - 11, 11);
    query[11] = 2;
    assert_string_equal(response_text(response, table_answer(query, n + 11, true, response)),
                        "FORMERR\n");
}

TEST(responses_get_no_response)
{
    static uint8_t response[DNS_MESSAGE_BYTES_MAX];
    uint8_t query[512];
    const size_t n = query_write("web.service.consul", ns_t_a, 0, query, sizeof(query));
    query[2] |= 0x80;
    assert_int_equal(table_answer(query, n, true, response), 0);
}
