/* Clients of TLS on loopback, for tests that need more than lib/http.h. They trust any server. */
#ifndef TIERKV_TESTS_TLS_CLIENT_H
#define TIERKV_TESTS_TLS_CLIENT_H

#include <openssl/ssl.h>

/* All but the address may be left out. */
struct tls_client_options {
    const char *address;     /* 127.0.0.1:PORT */
    const char *from;        /* Own IP address */
    const char *folder, *as; /* The certificate, as in lib/certificates.h */
    const char *protocols;   /* For ALPN, each after its length: "\2h2" */
    int version;             /* Such as TLS1_2_VERSION */
    int receive_bytes;       /* The size of the socket's buffer */
};

/* Connects, but does not begin the handshake. Reads block, for a minute at most. */
SSL *tls_client_new(struct tls_client_options options);
/* The same with the handshake, which must succeed. */
SSL *tls_client_open(struct tls_client_options options);
/* Without a goodbye. */
void tls_client_close(SSL *client);
void tls_client_send(SSL *client, const char *text);
/* Reads until the text has come, and returns whether it has. */
bool tls_client_hears(SSL *client, const char *text);

/* Lets a client without TLS talk to a server with it: a thread passes on one connection. */
struct tls_tunnel;
struct tls_tunnel *tls_tunnel_open(struct tls_client_options options);
/* Where the client connects. Borrowed. */
const char *tls_tunnel_address(const struct tls_tunnel *tunnel);
void tls_tunnel_close(struct tls_tunnel *tunnel);

#endif
