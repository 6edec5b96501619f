/* The Auth service in the JSON of etcd's gateway: see auth.h. */
#ifndef TIERKV_API_ETCD_JSON_AUTH_H
#define TIERKV_API_ETCD_JSON_AUTH_H

#include "api/etcd/run.h"

extern const struct run_type json_auth_types[AUTH_VERBS_N];

#endif
