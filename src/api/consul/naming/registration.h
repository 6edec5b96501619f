/* Translates Consul's registrations into steps, or into Consul's errors. `agent` is the address of the
 * client, which stands for its agent. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_NAMING_REGISTRATION_H
#define TIERKV_API_CONSUL_NAMING_REGISTRATION_H

#include "api/consul/naming/form.h"

void registration_of_service(struct form *form, json_t *body, const char *agent,
                             const struct http_server_options *options, bool replaces_checks);
void registration_of_check(struct form *form, json_t *body, const char *agent,
                           const struct http_server_options *options);
/* `service` is an id; empty: the whole node. `reason` NULL ends the maintenance. */
void registration_of_maintenance(struct form *form, const char *agent, const char *service,
                                 const char *reason);
void registration_in_catalog(struct form *form, json_t *body);
void registration_out_of_catalog(struct form *form, json_t *body);
/* Binds a session to the node and the checks that its body names. `member` is the default node. There
 * are no steps if nothing can end the session. */
void registration_of_session(struct form *form, json_t *body, const char *agent, const char *member,
                             uint64_t lease);

#endif
