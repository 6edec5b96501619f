/* Imports the *extras*, which is the data other than keys: etcd's users and roles (etcd_users.c),
 * and Consul's catalog (consul_catalog.c).
 *
 * An item that cannot be copied fails the import, unless the user has passed --skip. A dry run
 * writes nothing.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_EXTRAS_H
#define TIERKV_CLIENT_CLI_MIGRATE_EXTRAS_H

#include "client/cli/migrate/source.h"

#include <jansson.h>

/* An import passes over the extras up to three times. */
enum extras_stage {
    EXTRAS_TRIAL, /* Before the first write. Writes nothing, and reports only obstacles */
    /* When --follow has copied the keys. Copies only the users, so that their passwords can be set
     * before clients switch to the cluster. Reports omissions to standard error. */
    EXTRAS_EARLY,
    EXTRAS_LAST /* At the end. Reports omissions in the summary */
};

/* Runs one stage. Returns an exit code, and prints its errors.
 *
 * This function is defined in finish.c, so that extras.c does not depend on the files that use its
 * helpers.
 */
int extras_copy(struct cli *cli, struct source *source, enum extras_stage stage);

/* ---- Interface for etcd_users.c and consul_catalog.c ---- */

struct extras {
    struct cli *cli;
    struct source *source;
    enum extras_stage stage;
    bool has_refused; /* extras_refuse() has found an item, and the import must fail */
    char why[200];    /* The message of the last failure */
};

/* Each of these functions copies one kind of extras. If it stops early, it returns false, with the
 * reason in extras->why. */
bool extras_etcd_users_copy(struct extras *extras);
bool extras_consul_catalog_copy(struct extras *extras);

/* Formats an error message into extras->why. Always returns false. */
__attribute__((format(printf, 2, 3))) bool extras_fail(struct extras *extras, const char *format,
                                                       ...);
/* Sends a GET request to the cluster. Returns the parsed JSON, which the caller releases with
 * json_decref(), or NULL on failure. */
json_t *extras_get(struct extras *extras, const char *path);

enum extras_result {
    EXTRAS_DONE,
    /* The cluster has rejected this item, and the reason was printed. Other items may succeed. */
    EXTRAS_REFUSED,
    EXTRAS_FAILED
};
/* Sends a PUT request to the cluster, and releases `body`. `header` is an additional header line,
 * or NULL. `name` identifies the item in error messages. */
enum extras_result extras_put(struct extras *extras, const char *path, const char *header,
                              json_t *body, const char *name);

/* Reports the items in `names`, a JSON array of strings, as not copied: "WHAT (a, b)". Reports
 * nothing if the array is empty. Releases `names`. */
void extras_omit(const struct extras *extras, const char *what, json_t *names);
/* Like extras_omit(), but makes the import fail unless the user has passed --skip. */
void extras_refuse(struct extras *extras, const char *what, json_t *names);

#endif
