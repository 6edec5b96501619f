/* See rights.c. */
#ifndef TIERKV_API_RIGHTS_H
#define TIERKV_API_RIGHTS_H

#include "http/gate.h"

extern const struct route_rights native_rights;
void native_unknown(h2o_req_t *req, struct loop *loop);

#endif
