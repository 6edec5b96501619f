/* What the DNS server asks of the storage of services, so that this folder needs no other module. */
#ifndef TIERKV_FRONT_DNS_NAMES_H
#define TIERKV_FRONT_DNS_NAMES_H

#include "front/dns/question.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A response names no more instances than this, even by TCP. */
#define DNS_INSTANCES_MAX 1024

/* One instance of a service. For a node, only the members that begin with `node` count. */
struct dns_instance {
    const char *node;
    const char *node_address; /* An IP address or the name of a host */
    const char *node_meta;    /* Name, value, name, value …, each with its NUL */
    size_t n_node_meta;       /* Pairs */
    const char *address;      /* Empty: that of the node */
    uint16_t port;
    uint16_t weight;
};

struct dns_names {
    const char *datacenter;
    /* Finds a node, healthy or not, or the instances of a service without a critical check. Returns their number,
     * or -1 if nobody can tell. If there are more than DNS_INSTANCES_MAX, that many are chosen by chance. With
     * question->is_suffix it counts only whether there is any. The texts are valid until the next call.
     * `is_local`: the query comes from this machine. The server's thread; must not block. */
    int (*find)(void *context, const struct dns_question *question, bool is_local,
                struct dns_instance *ret_instances);
    void *context;
};

#endif
