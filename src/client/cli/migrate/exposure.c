/* Compares the protection of the two stores of an import or export. The cluster says whether it
 * checks rights. etcd and Consul count as protected if this command reads them with credentials. */
#include "client/cli/migrate/exposure.h"

#include "client/cli/migrate/revisions.h"
#include "client/library/row.h"

int exposure_check(struct target *target, const struct source *other)
{
    if (cli_copy_options.allow_open) {
        return CLI_OK;
    }
    json_t *self = NULL;
    const int code = revisions_ask(target, "/whoami", &self);
    if (code != CLI_OK) {
        return code;
    }
    if (self == NULL) {
        return cli_report(target->cli, TIERKV_REFUSED);
    }
    const bool checks_rights = json_is_true(json_object_get(self, "checked"));
    json_decref(self);
    const bool exports = cli_copy_options.to_etcd != NULL;
    if (exports && checks_rights && !other->has_credentials) {
        fputs("tierkv: the cluster checks rights, but etcd answers without credentials. Run "
              "etcdctl user add root && etcdctl auth enable, and repeat the export with "
              "--etcd-user root\n",
              stderr);
    } else if (!exports && other->has_credentials && !checks_rights) {
        fprintf(
            stderr,
            "tierkv: %s is read with credentials, but the cluster checks no rights. Switch RBAC "
            "on, and repeat the import as this user: tierkv user add root --role root\n",
            other->type->name);
    } else {
        return CLI_OK;
    }
    return cli_fail(CLI_REFUSED,
                    "nothing was written. If every client may read the keys, add --allow-open");
}
