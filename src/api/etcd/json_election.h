/* The endpoints below lock/ and election/, in the JSON of etcd's gateway: see election.h. */
#ifndef TIERKV_API_ETCD_JSON_ELECTION_H
#define TIERKV_API_ETCD_JSON_ELECTION_H

#include "api/etcd/run.h"

extern const struct run_type json_lock, json_unlock, json_campaign, json_proclaim, json_resign,
    json_leader;

#endif
