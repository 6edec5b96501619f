/* Recognizes "dumps": the JSON output of `tierkv export`, `consul kv export` and `etcdctl get -w
 * json`, and the key lists of Consul's API. Of a list of keys, only the first entry counts. No I/O.
 */
#ifndef TIERKV_CLIENT_CLI_FILES_DUMP_KIND_H
#define TIERKV_CLIENT_CLI_FILES_DUMP_KIND_H

#include <jansson.h>

enum dump_kind { DUMP_NONE, DUMP_TIERKV, DUMP_CONSUL, DUMP_ETCD };

/* Returns which kind of dump `root` is; `root` may be NULL. Sets *ret_is_certain to false for a
 * plain list of keys, because a configuration file could look the same. */
enum dump_kind dump_kind(const json_t *root, bool *ret_is_certain);
/* Whether `root` looks like an error response of TierKV or etcd. */
bool dump_kind_is_error(const json_t *root);
/* Whether this member of the root means anything in a dump or an error response. */
bool dump_kind_reads(const char *name);

#endif
