/* Writes instances of services and nodes as records of a response. No I/O. */
#ifndef TIERKV_FRONT_DNS_RECORDS_H
#define TIERKV_FRONT_DNS_RECORDS_H

#include "front/dns/message.h"
#include "front/dns/names.h"

/* The parsed address of a service instance or a node. */
struct dns_place {
    int family; /* AF_INET, AF_INET6, or AF_UNSPEC for the name of a host */
    uint8_t address[16];
    const char *text;
};

const char *dns_address_of(const struct dns_instance *instance);
struct dns_place dns_place_of(const struct dns_instance *instance);

/* Whether the address has the family that a query of this type (A, AAAA or ANY) asks for. */
bool dns_place_suits(const struct dns_place *place, uint16_t type);
/* Whether `name` is a valid host name. Resolvers drop targets with other names, such as an address
 * with colons. */
bool dns_is_host_name(const char *name);

/* These functions add records to the response: A or AAAA, CNAME, one TXT for each metadata pair,
 * and SOA. `owner` is the offset of the name to which the records belong. */
void dns_add_address(struct dns_response *response, ns_sect section, size_t owner,
                     const struct dns_place *place);
void dns_add_alias(struct dns_response *response, size_t owner, const char *host);
void dns_add_metadata(struct dns_response *response, ns_sect section, size_t owner,
                      const struct dns_instance *node);
void dns_add_zone(struct dns_response *response, ns_sect section, size_t owner, uint32_t serial);

/* Lists the targets of SRV or NS records for instances that are registered with a host name instead
 * of an IP address. dns_add_servers() adds no address record for these targets. */
struct dns_hosts {
    uint16_t names[DNS_INSTANCES_MAX]; /* Offsets of the names in the response */
    size_t n;
};

struct dns_servers {
    ns_sect section;
    size_t owner;
    uint16_t type; /* SRV or NS */
    const char *datacenter;
    bool need_addresses; /* Add a record only if the address of its target fits too */
};

/* Adds an SRV or NS record for each instance. Fills the remaining room with the addresses of the
 * targets, and then with the metadata of their nodes. If an instance is left out, marks the
 * response as truncated. */
void dns_add_servers(struct dns_response *response, const struct dns_servers *servers,
                     const struct dns_instance *const *instances, size_t n,
                     struct dns_hosts *ret_hosts);

#endif
