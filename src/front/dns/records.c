/* Encodes service instances and nodes as DNS records: A, AAAA, CNAME, TXT, SOA, SRV and NS. */
#include "front/dns/records.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define PRIORITY       1
#define TEXT_BYTES_MAX 255
/* If the name of a metadata pair has this prefix, its TXT record holds only the value. */
#define PLAIN_META_PREFIX "rfc1035-"

const char *dns_address_of(const struct dns_instance *instance)
{
    return *instance->address != '\0' ? instance->address : instance->node_address;
}

struct dns_place dns_place_of(const struct dns_instance *instance)
{
    const char *text = dns_address_of(instance);
    struct dns_place place = {.family = AF_UNSPEC, .text = text};
    if (inet_pton(AF_INET, text, place.address) == 1) {
        place.family = AF_INET;
    } else if (inet_pton(AF_INET6, text, place.address) == 1) {
        place.family = AF_INET6;
    }
    return place;
}

bool dns_place_suits(const struct dns_place *place, uint16_t type)
{
    return (place->family == AF_INET && (type == ns_t_a || type == ns_t_any)) ||
           (place->family == AF_INET6 && (type == ns_t_aaaa || type == ns_t_any));
}

static size_t address_bytes(const struct dns_place *place)
{
    return place->family == AF_INET ? NS_INADDRSZ : NS_IN6ADDRSZ;
}

void dns_add_address(struct dns_response *response, ns_sect section, size_t owner,
                     const struct dns_place *place)
{
    dns_record_begin(response, owner, place->family == AF_INET ? ns_t_a : ns_t_aaaa);
    dns_put(response, place->address, address_bytes(place));
    dns_record_end(response, section);
}

void dns_add_alias(struct dns_response *response, size_t owner, const char *host)
{
    dns_record_begin(response, owner, ns_t_cname);
    dns_put_name(response, host);
    dns_record_end(response, ns_s_an);
}

static void put_text(struct dns_response *response, const char *text, size_t n)
{
    do {
        const uint8_t part = n < TEXT_BYTES_MAX ? (uint8_t)n : TEXT_BYTES_MAX;
        dns_put(response, &part, 1);
        dns_put(response, text, part);
        text += part;
        n -= part;
    } while (n > 0);
}

void dns_add_metadata(struct dns_response *response, ns_sect section, size_t owner,
                      const struct dns_instance *node)
{
    const char *next = node->node_meta;
    for (size_t i = 0; i < node->n_node_meta; i++) {
        const char *name = next, *value = name + strlen(name) + 1;
        next = value + strlen(value) + 1;
        char text[1024];
        const bool is_plain = strncasecmp(name, PLAIN_META_PREFIX, strlen(PLAIN_META_PREFIX)) == 0;
        const int n = snprintf(text, sizeof(text), "%s%s%s", is_plain ? "" : name,
                               is_plain ? "" : "=", value);
        dns_record_begin(response, owner, ns_t_txt);
        put_text(response, text, (size_t)n < sizeof(text) ? (size_t)n : sizeof(text) - 1);
        dns_record_end(response, section);
    }
}

void dns_add_zone(struct dns_response *response, ns_sect section, size_t owner, uint32_t serial)
{
    enum { REFRESH = 3600, RETRY = 600, EXPIRE = 86400, NEGATIVE_TTL = 0 };
    dns_record_begin(response, owner, ns_t_soa);
    dns_put_name(response, "ns.consul");
    dns_put_name(response, "hostmaster.consul");
    dns_put_u32(response, serial);
    dns_put_u32(response, REFRESH);
    dns_put_u32(response, RETRY);
    dns_put_u32(response, EXPIRE);
    dns_put_u32(response, NEGATIVE_TTL);
    dns_record_end(response, section);
}

/* ---- Writing SRV and NS records, and the addresses of their targets ---- */

bool dns_is_host_name(const char *name)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    uint8_t packed[NS_MAXCDNAME];
    return name[strspn(name, letters)] == '\0' && ns_name_pton(name, packed, sizeof(packed)) >= 0 &&
           packed[0] != 0;
}

/* Writes "NODE.node.DATACENTER.consul" to `ret_name`. Returns false if that is not a valid host
 * name, for example because a label is empty or too long. */
static bool node_name_write(const char *node, const char *datacenter,
                            char ret_name[static NS_MAXDNAME])
{
    snprintf(ret_name, NS_MAXDNAME, "%s.node.%s.consul", node, datacenter);
    return dns_is_host_name(ret_name);
}

struct target {
    const struct dns_instance *instance;
    uint16_t name; /* Offset of the target's name in the response */
    bool is_node;
};

/* Writes the target name of an SRV or NS record: the instance's host name, or else its node's name.
 * If the instance has an IP address of its own, or the node's name is invalid in DNS, the target is
 * HEX.addr.DATACENTER.consul, where HEX is the address. */
static void put_target(struct dns_response *response, struct target *target, const char *datacenter)
{
    const struct dns_instance *instance = target->instance;
    const struct dns_place place = dns_place_of(instance);
    char name[NS_MAXDNAME];
    target->name = (uint16_t)response->length;
    if (place.family == AF_UNSPEC) {
        dns_put_name(response, place.text);
        return;
    }
    target->is_node =
        *instance->address == '\0' && node_name_write(instance->node, datacenter, name);
    if (!target->is_node) {
        char *end = name;
        for (size_t i = 0; i < address_bytes(&place); i++) {
            end += sprintf(end, "%02x", place.address[i]);
        }
        snprintf(end, sizeof(name) - (size_t)(end - name), ".addr.%s.consul", datacenter);
    }
    dns_put_name(response, name);
}

static struct target server_add(struct dns_response *response, const struct dns_servers *servers,
                                const struct dns_instance *instance)
{
    struct target target = {.instance = instance};
    dns_record_begin(response, servers->owner, servers->type);
    if (servers->type == ns_t_srv) {
        dns_put_u16(response, PRIORITY);
        dns_put_u16(response, instance->weight);
        dns_put_u16(response, instance->port);
    }
    put_target(response, &target, servers->datacenter);
    dns_record_end(response, servers->section);
    return target;
}

static void target_address_add(struct dns_response *response, const struct target *target)
{
    const struct dns_place place = dns_place_of(target->instance);
    if (place.family != AF_UNSPEC) {
        dns_add_address(response, ns_s_ar, target->name, &place);
    }
}

static void target_metadata_add(struct dns_response *response, const struct target *target)
{
    if (target->is_node) {
        dns_add_metadata(response, ns_s_ar, target->name, target->instance);
    }
}

/* Calls `add` to write the additional records of each target. Records that do not fit are left out
 * without setting the truncation flag (RFC 2181, section 9). */
static void targets_describe(struct dns_response *response, const struct target *targets, size_t n,
                             void (*add)(struct dns_response *, const struct target *))
{
    for (size_t i = 0; i < n; i++) {
        const struct dns_response before = *response;
        add(response, &targets[i]);
        if (response->fault != DNS_FAULT_NONE) {
            *response = before;
        }
    }
}

void dns_add_servers(struct dns_response *response, const struct dns_servers *servers,
                     const struct dns_instance *const *instances, size_t n,
                     struct dns_hosts *ret_hosts)
{
    struct target targets[DNS_INSTANCES_MAX];
    size_t n_targets = 0, addresses_bytes = 0;
    ret_hosts->n = 0;
    for (size_t i = 0; i < n; i++) {
        const struct dns_response before = *response;
        const struct target target = server_add(response, servers, instances[i]);
        const struct dns_response after = *response;
        if (servers->need_addresses) {
            /* Add the address only to test whether it fits. It is removed again below. */
            target_address_add(response, &target);
        }
        const size_t bytes = addresses_bytes + response->length - after.length;
        if (response->fault != DNS_FAULT_NONE || bytes > response->size - after.length) {
            const bool is_full = response->fault != DNS_FAULT_NAME;
            *response = before;
            response->truncated |= is_full;
            continue;
        }
        *response = after;
        targets[n_targets++] = target;
        addresses_bytes = bytes;
        if (dns_place_of(instances[i]).family == AF_UNSPEC) {
            ret_hosts->names[ret_hosts->n++] = target.name;
        }
    }
    targets_describe(response, targets, n_targets, target_address_add);
    targets_describe(response, targets, n_targets, target_metadata_add);
}
