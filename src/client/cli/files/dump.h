/* Recognizes and reads "dumps": the JSON output of `tierkv export`, `consul kv export` and `etcdctl
 * get -w json`, and the key lists of Consul's API. No I/O. */
#ifndef TIERKV_CLIENT_CLI_FILES_DUMP_H
#define TIERKV_CLIENT_CLI_FILES_DUMP_H

#include "client/cli/files/input.h"

enum dump_kind { DUMP_NONE, DUMP_TIERKV, DUMP_CONSUL, DUMP_ETCD };

/* Returns which kind of dump `root` is; `root` may be NULL. Sets *ret_is_certain to false for a
 * plain list of keys, because a configuration file could look the same. */
enum dump_kind dump_kind(const json_t *root, bool *ret_is_certain);
/* Fills an empty `input` with the dump's keys, unsorted. Returns an error message, or NULL. */
const char *dump_read(enum dump_kind kind, const json_t *root, struct input *input);
/* Whether `root` looks like an error response of TierKV or etcd. */
bool dump_is_error(const json_t *root);
/* Whether the text could be a dump, and so is worth parsing. Scans a large text without building a
 * JSON tree. */
bool dump_may_be(const char *text, size_t n);

#endif
