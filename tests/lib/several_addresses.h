/* Gives a name the addresses that a test chooses, in place of /etc/hosts. Defines getaddrinfo(), so
 * that only one file of a program may include this. */
#ifndef TIERKV_TESTS_SEVERAL_ADDRESSES_H
#define TIERKV_TESTS_SEVERAL_ADDRESSES_H

#include "lib/test.h"

#include <arpa/inet.h>
#include <dlfcn.h>
#include <netdb.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define SEVERAL "several.test"
/* Reserved for documentation, so that no machine has it. */
#define ADDRESS_OF_ANOTHER "203.0.113.1"

static const char *const *several_addresses; /* NULL ends the list */

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): libc's are reserved ones */
int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                struct addrinfo **ret_addresses)
{
    int (*resolve)(const char *, const char *, const struct addrinfo *, struct addrinfo **);
    *(void **)&resolve = dlsym(RTLD_NEXT, "getaddrinfo");
    if (host == NULL || strcmp(host, SEVERAL) != 0) {
        return resolve(host, service, hints, ret_addresses);
    }
    struct addrinfo **end = ret_addresses;
    for (size_t i = 0; several_addresses[i] != NULL; i++) {
        assert_int_equal(resolve(several_addresses[i], service, hints, end), 0);
        while (*end != NULL) {
            end = &(*end)->ai_next;
        }
    }
    return 0;
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

union several_name {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

static inline socklen_t several_name_of(const char *address, uint16_t port,
                                        union several_name *ret_name)
{
    *ret_name = (union several_name){.v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)}};
    if (inet_pton(AF_INET6, address, &ret_name->v6.sin6_addr) == 1) {
        return sizeof(ret_name->v6);
    }
    *ret_name = (union several_name){.v4 = {.sin_family = AF_INET, .sin_port = htons(port)}};
    assert_int_equal(inet_pton(AF_INET, address, &ret_name->v4.sin_addr), 1);
    return sizeof(ret_name->v4);
}

/* Returns a socket that is bound to this address and shares its port with nobody. -1 with errno
 * after a failure. */
static inline int bound_alone(const char *address, uint16_t port)
{
    union several_name name;
    const socklen_t length = several_name_of(address, port, &name);
    int fd = socket(name.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && bind(fd, &name.any, length) != 0) {
        close(fd);
        fd = -1;
    }
    return fd;
}

/* Returns a listener whose queue is full, so that the kernel drops every further attempt to connect. */
static inline int silent_listener(const char *address, uint16_t port)
{
    union several_name name;
    const socklen_t length = several_name_of(address, port, &name);
    const int fd = bound_alone(address, port);
    const int filler = socket(name.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(listen(fd, 0), 0);
    assert_int_equal(connect(filler, &name.any, length), 0);
    close(filler);
    return fd;
}

/* Whether the machine has an IPv6 loopback address. Without one, tests of IPv6 are skipped. */
static inline bool has_ipv6_loopback(void)
{
    int fd = bound_alone("::1", 0);
    if (fd < 0) {
        print_message("skipped: this machine has no IPv6 loopback address\n");
        return false;
    }
    close(fd);
    return true;
}

#endif
