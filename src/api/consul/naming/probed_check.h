/* Reads the members of an HTTP, TCP or gRPC check by Consul's rules. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_NAMING_PROBED_CHECK_H
#define TIERKV_API_CONSUL_NAMING_PROBED_CHECK_H

#include "api/consul/naming/form.h"

/* Sets the type, the flag and the definition of the check, whose node is the client's address. False: the object
 * names none of these targets.
 *
 * A target that is an IP address is refused here if checks/rule.h forbids it. The leader resolves names. */
bool probed_check_read(struct form *form, json_t *object, const struct http_server_options *options,
                       struct naming_item *check);

#endif
