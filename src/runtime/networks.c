/* Parses comma-separated lists of IP networks, and matches addresses against them. */
#include "runtime/networks.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <stdlib.h>
#include <string.h>

#define MAPPED_BITS 96

struct network {
    struct in6_addr first; /* The network's address; IPv4 is mapped to IPv6 */
    unsigned long bits;
};

/* Parses the first network of a comma-separated list. Returns false if it is invalid. */
static bool network_parse(const char *list, struct network *ret_network)
{
    char text[INET6_ADDRSTRLEN + sizeof("/128")] = "", *length = text;
    const size_t n = strcspn(list, ",");
    memcpy(text, list, n < sizeof(text) ? n : 0);
    const char *address = strsep(&length, "/");
    struct network network = {.first.s6_addr = {[10] = 0xff, [11] = 0xff}, .bits = 128};
    const bool is_four = inet_pton(AF_INET, address, network.first.s6_addr + MAPPED_BITS / 8) == 1;
    if (!is_four && inet_pton(AF_INET6, address, &network.first) != 1) {
        return false;
    }
    if (length != NULL) {
        const size_t digits = strspn(length, "0123456789");
        if (digits == 0 || digits > 3 || length[digits] != '\0') {
            return false;
        }
        network.bits = strtoul(length, NULL, 10) + (is_four ? MAPPED_BITS : 0);
    }
    *ret_network = network;
    return network.bits <= 128;
}

static const char *element_next(const char *list)
{
    list += strcspn(list, ",");
    return list + (*list == ',');
}

const char *networks_fault(const char *list)
{
    struct network network;
    while (*list != '\0' && network_parse(list, &network)) {
        list = element_next(list);
    }
    return *list != '\0' ? list : NULL;
}

static bool network_contains(const struct network *network, const struct in6_addr *address)
{
    const unsigned char *a = network->first.s6_addr, *b = address->s6_addr;
    const size_t whole = network->bits / 8, rest = network->bits % 8;
    return (network->bits >= MAPPED_BITS || !IN6_IS_ADDR_V4MAPPED(address)) &&
           memcmp(a, b, whole) == 0 && (rest == 0 || (a[whole] ^ b[whole]) >> (8 - rest) == 0);
}

bool networks_contain(const char *list, const char *address)
{
    struct network wanted, network;
    if (strpbrk(address, ",/") != NULL || !network_parse(address, &wanted)) {
        return false;
    }
    for (; *list != '\0'; list = element_next(list)) {
        if (network_parse(list, &network) && network_contains(&network, &wanted.first)) {
            return true;
        }
    }
    return false;
}

bool networks_is_loopback(const char *host)
{
    return networks_contain(NETWORKS_LOOPBACK, host) || strcasecmp(host, "localhost") == 0;
}

void networks_address_write(const struct sockaddr *address, char ret_text[static INET6_ADDRSTRLEN])
{
    const struct sockaddr_in *four = (const void *)address;
    const struct sockaddr_in6 *six = (const void *)address;
    *ret_text = '\0';
    if (address->sa_family == AF_INET) {
        inet_ntop(AF_INET, &four->sin_addr, ret_text, INET6_ADDRSTRLEN);
    } else if (address->sa_family == AF_INET6) {
        inet_ntop(AF_INET6, &six->sin6_addr, ret_text, INET6_ADDRSTRLEN);
    }
}

void networks_own(char ret_list[static NETWORKS_OWN_BYTES])
{
    /* Debian resolves the machine's own name to this address. */
    char *end = stpcpy(ret_list, "127.0.1.1");
    struct ifaddrs *all;
    if (getifaddrs(&all) != 0) {
        return;
    }
    for (const struct ifaddrs *one = all; one != NULL; one = one->ifa_next) {
        char text[INET6_ADDRSTRLEN] = "";
        if (one->ifa_addr != NULL) {
            networks_address_write(one->ifa_addr, text);
        }
        if (*text != '\0' && !networks_contain("169.254.0.0/16,fe80::/10", text) &&
            end + 1 + strlen(text) < ret_list + NETWORKS_OWN_BYTES) {
            end = stpcpy(stpcpy(end, ","), text);
        }
    }
    freeifaddrs(all);
}
