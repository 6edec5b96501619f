/* Turns the bodies of Consul's registration requests into the steps of a catalog command. Each
 * function adds steps to the builder, or sets the builder's error. `agent` is the name of the
 * client's own node, from catalog_agent(). Runs on the event loop's thread.
 *
 * builder.h defines the terms.
 */
#ifndef TIERKV_API_CONSUL_CATALOG_REGISTRATION_H
#define TIERKV_API_CONSUL_CATALOG_REGISTRATION_H

#include "api/consul/catalog/builder.h"

void registration_of_service(struct builder *builder, json_t *body, const char *agent,
                             const struct front_server_options *options, bool replaces_checks);
void registration_of_check(struct builder *builder, json_t *body, const char *agent,
                           const struct front_server_options *options);
/* Enables maintenance mode, or disables it if `reason` is NULL. `service` is a service id, or empty
 * for the whole node. */
void registration_of_maintenance(struct builder *builder, const char *agent, const char *service,
                                 const char *reason);
void registration_in_catalog(struct builder *builder, json_t *body);
void registration_out_of_catalog(struct builder *builder, json_t *body);
/* Adds steps that bind a session to the node and the health checks that its body names, so that the
 * session ends if they fail. `member` is this node's name, the default for "Node". Adds no steps if
 * the session depends only on this member and its serfHealth check. */
void registration_of_session(struct builder *builder, json_t *body, const char *agent,
                             const char *member, uint64_t lease);

#endif
