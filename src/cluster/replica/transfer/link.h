/* The connection of a state transfer, with or without TLS. Its calls block, within the socket's time limits
 * (transfer_socket_configure). One thread at a time. */
#ifndef TIERKV_CLUSTER_REPLICA_TRANSFER_LINK_H
#define TIERKV_CLUSTER_REPLICA_TRANSFER_LINK_H

#include "cluster/peer/channel.h"
#include "cluster/peer/preamble.h"

#include <stddef.h>

struct link {
    int fd;                  /* -1: none */
    struct channel *channel; /* NULL: the connection is plain */
    unsigned char *input;    /* With TLS, on the side that receives: between socket and channel */
};

enum link_greeted {
    LINK_GREETED,
    LINK_UNANSWERED, /* The other side has closed the connection without a byte */
    LINK_FAILED,
};

/* Calls by TLS over the connected socket, and sends the preamble (peer/greeting.h). `reason` tells why
 * not. */
enum link_greeted link_greet(struct link *link, struct tls *tls, const struct preamble *preamble,
                             char *reason, size_t reason_size);
/* 0 if all bytes were moved, or -1 with errno. With TLS only the side that called link_greet receives. */
int link_send(struct link *link, const void *bytes, size_t n);
int link_receive(struct link *link, void *ret_bytes, size_t n);
/* Closes the socket and frees the rest. The link may then be used for another socket. */
void link_close(struct link *link);

#endif
