/* Determines what a DNS name in the zone "consul" asks for, by Consul's rules. Does no I/O. Any
 * thread may call these functions. */
#ifndef TIERKV_FRONT_DNS_QUESTION_H
#define TIERKV_FRONT_DNS_QUESTION_H

#include <stddef.h>
#include <stdint.h>

enum dns_subject {
    DNS_SUBJECT_FOREIGN, /* The name is outside the zone "consul" */
    DNS_SUBJECT_ZONE,    /* The zone itself: "consul" with the type SOA, NS or ANY */
    DNS_SUBJECT_INNER,   /* The name has no record, but may have subdomains */
    DNS_SUBJECT_NOTHING, /* The name cannot exist */
    DNS_SUBJECT_SERVICE,
    DNS_SUBJECT_NODE,
    DNS_SUBJECT_ADDRESS, /* `name` is an address in hexadecimal digits */
};

struct dns_question {
    enum dns_subject subject;
    const char *name; /* The service, node or address, in lower case */
    /* The tag that instances of the service must have, in lower case; NULL if any instance matches.
     */
    const char *tag;
    /* If set, the look-up tests whether the queried name has subdomains. It searches for service
     * tags that end with a dot and `tag`, or for node names that end with a dot and `name`. */
    bool is_suffix;
    /* Set for a look-up: the type of the wanted records, and the most instances that can fit into
     * the response. */
    uint16_t type;
    size_t instances_max;
};

/* Parses the queried name in `text`. Modifies `text`, and the strings of the result point into it.
 */
struct dns_question dns_question_parse(char *text, uint16_t type, const char *datacenter);

#endif
