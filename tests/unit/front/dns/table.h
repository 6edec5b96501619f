/* Services and nodes in a table, in place of the real storage. One file of a program includes it. */
#ifndef TIERKV_TESTS_DNS_TABLE_H
#define TIERKV_TESTS_DNS_TABLE_H

#include "front/dns/answer.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define TABLE_BIG 60 /* Instances of the service "big" */

struct table_row {
    const char *service, *tag;
    struct dns_instance instance;
};

static const char table_meta[] = "rack\0r1\0rfc1035-plain\0text";

static const struct table_row table[] = {
    {"web",
     "v1",
     {.node = "n1", .node_address = "10.0.0.1", .address = "", .port = 80, .weight = 1}},
    {"web",
     "a.b",
     {.node = "n2", .node_address = "10.0.0.2", .address = "10.9.9.2", .port = 81, .weight = 5}},
    {"six",
     "",
     {.node = "n6", .node_address = "2001:db8::6", .address = "", .port = 82, .weight = 1}},
    {"mixed",
     "",
     {.node = "n6", .node_address = "2001:db8::6", .address = "", .port = 83, .weight = 1}},
    {"mixed",
     "",
     {.node = "n1", .node_address = "10.0.0.1", .address = "", .port = 83, .weight = 1}},
    {"mixed",
     "",
     {.node = "n1", .node_address = "10.0.0.1", .address = "", .port = 84, .weight = 1}},
    {"mixed",
     "",
     {.node = "n1", .node_address = "10.0.0.1", .address = "x.example", .port = 85, .weight = 1}},
    {"outside",
     "",
     {.node = "n1",
      .node_address = "10.0.0.1",
      .address = "www.example.org",
      .port = 86,
      .weight = 1}},
    {"alias",
     "",
     {.node = "n1",
      .node_address = "10.0.0.1",
      .address = "n6.node.consul.",
      .port = 87,
      .weight = 1}},
    {"circle",
     "",
     {.node = "n1",
      .node_address = "10.0.0.1",
      .address = "circle.service.consul",
      .port = 88,
      .weight = 1}},
    {"described",
     "",
     {.node = "m.dot",
      .node_address = "10.0.1.1",
      .node_meta = table_meta,
      .n_node_meta = 2,
      .address = "",
      .port = 89,
      .weight = 1}},
    {"impossible",
     "",
     {.node = "a..b", .node_address = "10.0.1.2", .address = "", .port = 90, .weight = 1}},
    {"impossible",
     "",
     {.node = "n1", .node_address = "10.0.0.1", .address = "", .port = 90, .weight = 1}},
    {"nameless",
     "",
     {.node = "n1", .node_address = "10.0.0.1", .address = "a..b", .port = 91, .weight = 1}},
    {"consul",
     "",
     {.node = "n1", .node_address = "10.0.0.1", .address = "", .port = 8089, .weight = 1}},
    {"", "", {.node = "named", .node_address = "host.example.org", .address = ""}},
};

static inline bool table_has(const struct table_row *row, const char *service, const char *tag)
{
    return strcasecmp(row->service, service) == 0 &&
           (tag == NULL || strcasecmp(row->tag, tag) == 0);
}

static inline int table_many(int n, bool described, struct dns_instance *ret_instances)
{
    static const char meta[] =
        "rfc1035-long\0a text that takes more room than the record of a server";
    static char names[DNS_INSTANCES_MAX][16], addresses[DNS_INSTANCES_MAX][32];
    for (int i = 0; i < n && i < DNS_INSTANCES_MAX; i++) {
        snprintf(names[i], sizeof(names[i]), "big%d", i);
        snprintf(addresses[i], sizeof(addresses[i]), "10.1.%d.%d", i / 256, i % 256);
        ret_instances[i] = (struct dns_instance){.node = names[i],
                                                 .node_address = addresses[i],
                                                 .node_meta = meta,
                                                 .n_node_meta = described,
                                                 .address = "",
                                                 .port = 1,
                                                 .weight = 1};
    }
    return n;
}

/* Whether the name ends with a dot and the suffix. */
static inline bool table_is_below(const char *name, const char *suffix)
{
    const size_t n = strlen(name), suffix_len = strlen(suffix);
    return n > suffix_len && name[n - suffix_len - 1] == '.' &&
           strcasecmp(name + n - suffix_len, suffix) == 0;
}

static inline bool table_fits(const struct table_row *row, const struct dns_question *question,
                              const char *name)
{
    if (question->subject == DNS_SUBJECT_NODE) {
        return question->is_suffix ? table_is_below(row->instance.node, name)
                                   : strcasecmp(row->instance.node, name) == 0;
    }
    return question->is_suffix
               ? table_has(row, name, NULL) && table_is_below(row->tag, question->tag)
               : table_has(row, name, question->tag);
}

static inline int table_find(void *context, const struct dns_question *question, bool is_local,
                             struct dns_instance *ret_instances)
{
    /* Only this machine finds the service "inner", which is another name of "web". */
    const char *name = is_local && strcmp(question->name, "inner") == 0 ? "web" : question->name;
    int n = strcmp(name, "big") == 0    ? table_many(TABLE_BIG, false, ret_instances)
            : strcmp(name, "full") == 0 ? table_many(1024, true, ret_instances)
            : strcmp(name, "huge") == 0 ? table_many(DNS_INSTANCES_MAX + 1, false, ret_instances)
                                        : 0;
    if (n > 0) {
        return n;
    }
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        if ((n == 0 || question->subject != DNS_SUBJECT_NODE) &&
            table_fits(&table[i], question, name)) {
            ret_instances[n++] = table[i].instance;
        }
    }
    return strcmp(name, "broken") == 0 ? -1 : n;
}

static const struct dns_names table_names = {.datacenter = "dc1", .find = table_find};

/* Answers a query from the table. Returns the length of the response, or 0. */
static inline size_t table_answer(const uint8_t *query, size_t n, bool by_udp,
                                  uint8_t *ret_response)
{
    return dns_answer(&table_names, query, n, by_udp, true, ret_response);
}

#endif
