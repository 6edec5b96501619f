/* See rights.h. */
#include "api/etcd/rights.h"

static const struct route_right rows[] = {
    ROUTE_RIGHT(NULL, "*", RIGHT_ADMIN, GRANT_KEYS),
};

const struct route_rights etcd_rights = {.rows = rows, .n = sizeof(rows) / sizeof(rows[0])};
