/* Parses strings of the form HOST:PORT, without any I/O. */
#ifndef TIERKV_RUNTIME_ADDRESS_H
#define TIERKV_RUNTIME_ADDRESS_H

#include <stdint.h>

struct address {
    char host[256]; /* Host name or IP address; an IPv6 address has no brackets here */
    uint16_t port;
};

/* Parses HOST:PORT, where HOST is a name, an IPv4 address, or an IPv6 address in brackets. Returns
 * false for any other string. */
bool address_parse(const char *text, struct address *ret_address);

/* Whether the address means all addresses of the machine: "0.0.0.0" and its IPv6 forms. Other
 * machines cannot connect to such an address. */
bool address_is_wildcard(const struct address *address);
/* Whether the text is not empty, and has only letters, digits, dots, hyphens and underscores. */
bool address_is_host_name(const char *host);

#endif
