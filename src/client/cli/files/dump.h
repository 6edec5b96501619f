/* The JSON that tierkv export, consul kv export and etcdctl get -w json print, and the lists of Consul's API.
 * No I/O. */
#ifndef TIERKV_CLIENT_CLI_FILES_DUMP_H
#define TIERKV_CLIENT_CLI_FILES_DUMP_H

#include "client/cli/files/input.h"

enum dump_kind { DUMP_NONE, DUMP_TIERKV, DUMP_CONSUL, DUMP_ETCD };

/* `root` may be NULL. *ret_is_certain is false for a bare list of keys, which settings may look like, too. */
enum dump_kind dump_kind(const json_t *root, bool *ret_is_certain);
/* Fills an empty input, unsorted. Returns what is wrong, or NULL. */
const char *dump_read(enum dump_kind kind, const json_t *root, struct input *input);
/* Whether it is what TierKV or etcd send in place of a list. */
bool dump_is_error(const json_t *root);
/* Whether it is worth parsing the text to find out. It looks at a large text without building its tree. */
bool dump_may_be(const char *text, size_t n);

#endif
