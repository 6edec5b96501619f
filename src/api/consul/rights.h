/* The right that each route of this API needs. */
#ifndef TIERKV_API_CONSUL_RIGHTS_H
#define TIERKV_API_CONSUL_RIGHTS_H

#include "http/gate.h"

extern const struct route_rights consul_rights;

#endif
