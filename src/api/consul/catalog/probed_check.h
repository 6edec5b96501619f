/* Parses the JSON definition of an HTTP, TCP or gRPC health check by Consul's rules. Runs on the
 * event loop's thread. */
#ifndef TIERKV_API_CONSUL_CATALOG_PROBED_CHECK_H
#define TIERKV_API_CONSUL_CATALOG_PROBED_CHECK_H

#include "api/consul/catalog/builder.h"

/* Sets check->type, ->flags and ->details from the JSON object. Returns false if the object has
 * none of the fields HTTP, TCP and GRPC.
 *
 * If the check's target is an IP address that checks may not connect to
 * (core/checks/allowed_addresses.h), records an error in `builder`. Host names are resolved later,
 * by the leader.
 */
bool probed_check_read(struct builder *builder, json_t *object,
                       const struct front_server_options *options, struct catalog_item *check);

#endif
