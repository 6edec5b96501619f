/* Finds, classifies and prints the IP address of a client. */
#include "runtime/source.h"

#include <arpa/inet.h>
#include <string.h>
#include <sys/socket.h>

#define MAPPED_BYTES 12

static const unsigned char mapped[MAPPED_BYTES] = {[10] = 0xff, [11] = 0xff};

static bool is_ipv4(const struct source *source)
{
    return memcmp(source->bytes, mapped, MAPPED_BYTES) == 0;
}

struct source source_of_address(const struct sockaddr *address)
{
    struct source source = {0};
    if (address->sa_family == AF_INET) {
        memcpy(source.bytes, mapped, MAPPED_BYTES);
        memcpy(source.bytes + MAPPED_BYTES,
               &((const struct sockaddr_in *)(const void *)address)->sin_addr, 4);
    } else if (address->sa_family == AF_INET6) {
        memcpy(source.bytes, &((const struct sockaddr_in6 *)(const void *)address)->sin6_addr, 16);
    }
    return source;
}

struct source source_of_socket(int fd, bool *ret_local)
{
    struct sockaddr_storage theirs = {0}, ours = {0};
    socklen_t their_size = sizeof(theirs), our_size = sizeof(ours);
    const bool known = getpeername(fd, (struct sockaddr *)&theirs, &their_size) == 0;
    const struct source source = source_of_address((struct sockaddr *)&theirs);
    if (ret_local == NULL) {
        return source;
    }
    *ret_local = source_is_loopback(&source);
    if (known && !*ret_local && getsockname(fd, (struct sockaddr *)&ours, &our_size) == 0) {
        const struct source own = source_of_address((struct sockaddr *)&ours);
        *ret_local = memcmp(&own, &source, sizeof(own)) == 0;
    }
    return source;
}

bool source_is_loopback(const struct source *source)
{
    return is_ipv4(source) ? source->bytes[MAPPED_BYTES] == 127
                           : memcmp(source->bytes, &in6addr_loopback, sizeof(source->bytes)) == 0;
}

struct source source_network(const struct source *source)
{
    struct source network = *source;
    if (!is_ipv4(source)) {
        memset(network.bytes + 8, 0, 8);
    }
    return network;
}

size_t source_text(const struct source *source, char ret_text[static SOURCE_TEXT_BYTES])
{
    if (is_ipv4(source)) {
        inet_ntop(AF_INET, source->bytes + MAPPED_BYTES, ret_text, SOURCE_TEXT_BYTES);
    } else {
        inet_ntop(AF_INET6, source->bytes, ret_text, SOURCE_TEXT_BYTES);
    }
    return strlen(ret_text);
}
