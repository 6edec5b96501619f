/* What an import copies beside the keys: etcd's users and roles (etcd_users.c), and Consul's catalog
 * (consul_catalog.c).
 *
 * Nothing here fails the import, since its keys have arrived. The last line names what was left out, and why. A dry
 * run writes nothing. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_EXTRAS_H
#define TIERKV_CLIENT_CLI_IMPORT_EXTRAS_H

#include "client/cli/import/source.h"

#include <jansson.h>

/* Call it when the keys have arrived. With --follow it is first called without `is_last`: users are then copied, so
 * that they can get passwords before clients move. In finish.c, above the parts. */
void extras_copy(struct cli *cli, struct source *source, bool is_last);

/* ---- For the parts ---- */

struct extras {
    struct cli *cli;
    struct source *source;
    bool is_last;  /* Else the clauses go to standard error */
    char why[200]; /* Of the last failure */
};

/* False: they have ended early, for the reason in `why`. */
bool etcd_users_copy(struct extras *extras);
bool consul_catalog_copy(struct extras *extras);

/* Returns false. */
__attribute__((format(printf, 2, 3))) bool extras_fail(struct extras *extras, const char *format,
                                                       ...);
/* Asks the cluster. Call json_decref() on the result. NULL: it has failed. */
json_t *extras_get(struct extras *extras, const char *path);

enum extras_result {
    EXTRAS_DONE,
    EXTRAS_REFUSED, /* This item is unfit, as standard error has told. Others may succeed */
    EXTRAS_FAILED
};
/* Writes to the cluster, and releases the body. `header` may be NULL. `name` is that of the item, for a message. */
enum extras_result extras_put(struct extras *extras, const char *path, const char *header,
                              json_t *body, const char *name);

/* Adds "WHAT (a, b)" to the things that were not copied, unless the list is empty. Releases the list of strings. */
void extras_omit(const struct extras *extras, const char *what, json_t *names);

#endif
