/* Writes queries, and responses as texts. One file of a program includes it. */
#ifndef TIERKV_TESTS_DNS_ASK_H
#define TIERKV_TESTS_DNS_ASK_H

#include "lib/test.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <resolv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

/* Returns the length. `edns_bytes` 0: without EDNS. */
static inline size_t query_write(const char *name, uint16_t type, uint16_t edns_bytes,
                                 uint8_t *ret_query, size_t size)
{
    static const uint8_t header[] = {0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0};
    memcpy(ret_query, header, sizeof(header));
    ret_query[11] = edns_bytes != 0;
    uint8_t *at = ret_query + sizeof(header);
    const int n = ns_name_compress(name, at, size - sizeof(header) - 15, NULL, NULL);
    assert_true(n > 0);
    at += n;
    NS_PUT16(type, at);
    NS_PUT16(ns_c_in, at);
    if (edns_bytes != 0) {
        *at++ = 0; /* The root */
        NS_PUT16(ns_t_opt, at);
        NS_PUT16(edns_bytes, at);
        NS_PUT32(0, at);
        NS_PUT16(0, at);
    }
    return (size_t)(at - ret_query);
}

static inline int by_text(const void *left, const void *right)
{
    return strcmp(left, right);
}

static inline const char *rcode_text(int rcode)
{
    static const char *const names[] = {"NOERROR",  "FORMERR", "SERVFAIL",
                                        "NXDOMAIN", "NOTIMP",  "REFUSED"};
    assert_in_range(rcode, 0, 5);
    return names[rcode];
}

/* Unpacks the name at `at`, and returns what follows it. */
static inline const uint8_t *name_text(ns_msg message, const uint8_t *at, char *ret_name)
{
    const int n = dn_expand(ns_msg_base(message), ns_msg_end(message), at, ret_name, NS_MAXDNAME);
    assert_true(n > 0);
    return at + n;
}

/* TYPE DATA */
static inline void data_text(ns_msg message, ns_rr record, char *ret_text, size_t size)
{
    const uint8_t *data = ns_rr_rdata(record);
    char name[NS_MAXDNAME], other[NS_MAXDNAME];
    switch (ns_rr_type(record)) {
    case ns_t_a:
        assert_int_equal(ns_rr_rdlen(record), 4);
        snprintf(ret_text, size, "A %s", inet_ntop(AF_INET, data, name, sizeof(name)));
        break;
    case ns_t_aaaa:
        assert_int_equal(ns_rr_rdlen(record), 16);
        snprintf(ret_text, size, "AAAA %s", inet_ntop(AF_INET6, data, name, sizeof(name)));
        break;
    case ns_t_cname:
    case ns_t_ns:
        name_text(message, data, name);
        snprintf(ret_text, size, "%s %s", ns_rr_type(record) == ns_t_ns ? "NS" : "CNAME", name);
        break;
    case ns_t_srv:
        name_text(message, data + 6, name);
        snprintf(ret_text, size, "SRV %u %u %u %s", data[0] << 8 | data[1], data[2] << 8 | data[3],
                 data[4] << 8 | data[5], name);
        break;
    case ns_t_txt:
        snprintf(ret_text, size, "TXT %.*s", data[0], (const char *)data + 1);
        break;
    case ns_t_soa:
        data = name_text(message, name_text(message, data, name), other);
        snprintf(ret_text, size, "SOA %s %s", name, other);
        break;
    default:
        fail_msg("a record of type %d", ns_rr_type(record));
    }
}

/* One line for the status, and one for each record. The lines of a section are sorted, as their order is
 * left to chance. */
static inline const char *response_text(const uint8_t *response, size_t n)
{
    static char text[1 << 18], lines[4096][512];
    static const char *const prefixes[] = {"", "", "authority: ", "additional: "};
    ns_msg message;
    assert_int_equal(ns_initparse(response, (int)n, &message), 0);
    char *end = text;
    end += sprintf(end, "%s%s\n", rcode_text(ns_msg_getflag(message, ns_f_rcode)),
                   ns_msg_getflag(message, ns_f_tc) ? " truncated" : "");
    for (ns_sect section = ns_s_an; section < ns_s_max; section++) {
        size_t n_lines = 0;
        for (int i = 0; i < ns_msg_count(message, section); i++) {
            ns_rr record;
            char data[2 * NS_MAXDNAME];
            assert_int_equal(ns_parserr(&message, section, i, &record), 0);
            if (ns_rr_type(record) != ns_t_opt) {
                assert_int_equal(ns_rr_ttl(record), 0);
                data_text(message, record, data, sizeof(data));
                const int length =
                    snprintf(lines[n_lines], sizeof(lines[0]), "%s %s", ns_rr_name(record), data);
                assert_in_range(length, 1, sizeof(lines[0]) - 1);
                n_lines++;
            }
        }
        qsort(lines, n_lines, sizeof(lines[0]), by_text);
        for (size_t i = 0; i < n_lines; i++) {
            end += sprintf(end, "%s%s\n", prefixes[section], lines[i]);
        }
    }
    return text;
}

/* The rest sends queries and returns responses as texts. */
static inline const char *ask_udp(int fd, const char *name, uint16_t type)
{
    static uint8_t response[65536];
    uint8_t query[512];
    const size_t n = query_write(name, type, 0, query, sizeof(query));
    assert_int_equal(send(fd, query, n, 0), n);
    const ssize_t length = recv(fd, response, sizeof(response), 0);
    assert_true(length > 0);
    return response_text(response, (size_t)length);
}

static inline void send_tcp(int fd, const char *name, uint16_t type)
{
    uint8_t query[514];
    const size_t n = query_write(name, type, 0, query + 2, sizeof(query) - 2);
    query[0] = 0;
    query[1] = (uint8_t)n;
    assert_int_equal(send(fd, query, n + 2, MSG_NOSIGNAL), n + 2);
}

static inline const char *receive_tcp(int fd)
{
    static uint8_t response[65536];
    assert_int_equal(recv(fd, response, 2, MSG_WAITALL), 2);
    const size_t n = (size_t)response[0] << 8 | response[1];
    assert_int_equal(recv(fd, response, n, MSG_WAITALL), n);
    return response_text(response, n);
}

#endif
