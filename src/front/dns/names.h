/* The interface through which the DNS server looks up services and nodes. It keeps this folder
 * independent of the service catalog. */
#ifndef TIERKV_FRONT_DNS_NAMES_H
#define TIERKV_FRONT_DNS_NAMES_H

#include "front/dns/question.h"

#include <stddef.h>
#include <stdint.h>

/* No DNS response has room for the records of more instances, even over TCP. */
#define DNS_INSTANCES_MAX 4096

/* One instance of a service. If the struct describes a node, only the fields with `node` in their
 * name are valid. */
struct dns_instance {
    const char *node;
    const char *node_address; /* An IP address or the name of a host */
    /* The node's metadata: name, value, name, value …, each NUL-terminated. */
    const char *node_meta;
    size_t n_node_meta;  /* Number of pairs in `node_meta` */
    const char *address; /* The instance's own address. If empty, `node_address` applies */
    uint16_t port;
    uint16_t weight;
};

struct dns_names {
    const char *datacenter;
    /* Looks up a node, healthy or not, or those instances of a service that have no critical health
     * check. It may leave out instances that add no record of question->type, but not all of them.
     * Returns the number of matches, or -1 if the look-up failed. A number above
     * question->instances_max only says that `ret_instances` has a random sample of that size. With
     * question->is_suffix, the result only tells whether there is any match.
     *
     * The returned strings are valid until the next call. `is_local` says that the query comes from
     * this machine. Runs on the DNS server's thread, and must not block.
     */
    int (*find)(void *context, const struct dns_question *question, bool is_local,
                struct dns_instance *ret_instances);
    /* Optional. The server calls `changed` on its thread whenever `changed_fd` is readable, so that
     * no query has to wait for the work that a change causes. */
    void (*changed)(void *context);
    int changed_fd;
    void *context;
};

#endif
