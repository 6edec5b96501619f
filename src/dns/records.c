/* See records.h. */
#include "dns/records.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define PRIORITY          1
#define TEXT_BYTES_MAX    255
#define PLAIN_META_PREFIX "rfc1035-" /* Only the value of such metadata is sent */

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

/* ------------------------------------------------------------------------------------- servers */

/* Resolvers drop targets with other letters, such as the colons of a node that is named by its address. */
static bool is_host_name(const char *name)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    return name[strspn(name, letters)] == '\0';
}

/* An instance with an address of its own has no name: the digits of the address become one. */
static void put_target(struct dns_response *response, const struct dns_instance *instance,
                       const struct dns_place *place, const char *datacenter)
{
    char name[NS_MAXDNAME];
    if (place->family == AF_UNSPEC) {
        dns_put_name(response, place->text);
        return;
    }
    if (*instance->address == '\0' && is_host_name(instance->node)) {
        snprintf(name, sizeof(name), "%s.node.%s.consul", instance->node, datacenter);
    } else {
        char *end = name;
        for (size_t i = 0; i < address_bytes(place); i++) {
            end += sprintf(end, "%02x", place->address[i]);
        }
        snprintf(end, sizeof(name) - (size_t)(end - name), ".addr.%s.consul", datacenter);
    }
    dns_put_name(response, name);
}

/* Returns the offset of the target. */
static size_t server_add(struct dns_response *response, ns_sect section, size_t owner,
                         uint16_t type, const struct dns_instance *instance, const char *datacenter)
{
    const struct dns_place place = dns_place_of(instance);
    dns_record_begin(response, owner, type);
    if (type == ns_t_srv) {
        dns_put_u16(response, PRIORITY);
        dns_put_u16(response, instance->weight);
        dns_put_u16(response, instance->port);
    }
    const size_t target = response->length;
    put_target(response, instance, &place, datacenter);
    dns_record_end(response, section);
    return target;
}

static void target_describe(struct dns_response *response, size_t target,
                            const struct dns_instance *instance)
{
    const struct dns_place place = dns_place_of(instance);
    if (place.family != AF_UNSPEC) {
        dns_add_address(response, ns_s_ar, target, &place);
        if (*instance->address == '\0') {
            dns_add_metadata(response, ns_s_ar, target, instance);
        }
    }
}

void dns_add_servers(struct dns_response *response, ns_sect section, size_t owner, uint16_t type,
                     const struct dns_instance *const *instances, size_t n, const char *datacenter,
                     struct dns_hosts *ret_hosts)
{
    struct {
        const struct dns_instance *instance;
        size_t name;
    } targets[DNS_INSTANCES_MAX];
    size_t n_targets = 0, targets_bytes = 0;
    for (size_t i = 0; i < n; i++) {
        const struct dns_response before = *response;
        const size_t name = server_add(response, section, owner, type, instances[i], datacenter);
        const struct dns_response after = *response;
        /* Only to see whether there is room. */
        target_describe(response, name, instances[i]);
        const size_t bytes = targets_bytes + response->length - after.length;
        const enum dns_fault fault = response->fault;
        if (fault == DNS_FAULT_NONE && bytes <= response->size - after.length) {
            *response = after;
            targets[n_targets].instance = instances[i];
            targets[n_targets++].name = name;
            targets_bytes = bytes;
            continue;
        }
        *response = before;
        if (fault != DNS_FAULT_NAME) {
            response->truncated = true;
            break;
        }
    }
    ret_hosts->n = 0;
    for (size_t i = 0; i < n_targets; i++) {
        target_describe(response, targets[i].name, targets[i].instance);
        if (dns_place_of(targets[i].instance).family == AF_UNSPEC) {
            ret_hosts->names[ret_hosts->n++] = (uint16_t)targets[i].name;
        }
    }
}
