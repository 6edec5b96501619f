/* Reads many keys of the cluster with few requests. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_LOOKUP_H
#define TIERKV_CLIENT_CLI_IMPORT_LOOKUP_H

#include "client/cli/import/target.h"

/* As `look_up` of a target. */
int lookup_run(struct target *target, const struct tierkv_row *changes, struct tierkv_row *stored,
               size_t n_all);

#endif
