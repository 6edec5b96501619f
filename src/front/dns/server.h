/* Finds services and nodes by DNS, as Consul's DNS interface does. */
#ifndef TIERKV_FRONT_DNS_SERVER_H
#define TIERKV_FRONT_DNS_SERVER_H

#include "front/dns/names.h"

#include <stddef.h>
#include <stdint.h>

struct dns_server;

/* Listens on HOST:PORT by UDP and TCP, at every address of a name. Port 0 chooses a free one. Starts a
 * thread, which calls `names` until the server is stopped. The struct must stay until then. Returns 0,
 * or -1 with one sentence. */
int dns_server_start(const char *listen, const struct dns_names *names,
                     struct dns_server **ret_server, char *error_text, size_t error_text_size);
uint16_t dns_server_port(const struct dns_server *server);
/* Drops what is in progress, and waits for the thread. `server` may be NULL. */
void dns_server_stop(struct dns_server *server);

#endif
