/* The right that each route of this API needs. */
#ifndef TIERKV_API_ETCD_RIGHTS_H
#define TIERKV_API_ETCD_RIGHTS_H

#include "http/gate.h"

extern const struct route_rights etcd_rights;

#endif
