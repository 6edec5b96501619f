/* A DNS server through which clients find services and nodes, like Consul's DNS interface. */
#ifndef TIERKV_FRONT_DNS_SERVER_H
#define TIERKV_FRONT_DNS_SERVER_H

#include "front/dns/names.h"

#include <stddef.h>
#include <stdint.h>

struct dns_server;

/* Starts the server. It listens on `listen` (HOST:PORT) over UDP and TCP, at every address of HOST.
 * Port 0 chooses a free port. A new thread uses `names`, which must stay valid until the server is
 * stopped. Returns 0, or -1 with a message in `error_text`. */
int dns_server_start(const char *listen, const struct dns_names *names,
                     struct dns_server **ret_server, char *error_text, size_t error_text_size);
uint16_t dns_server_port(const struct dns_server *server);
/* Stops and frees the server. Drops the queries in progress, and waits for the thread. `server` may
 * be NULL. */
void dns_server_stop(struct dns_server *server);

#endif
