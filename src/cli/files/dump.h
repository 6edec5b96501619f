/* The JSON that tierkv export, consul kv export and etcdctl get -w json print. No I/O. */
#ifndef TIERKV_CLI_FILES_DUMP_H
#define TIERKV_CLI_FILES_DUMP_H

#include "cli/files/input.h"

enum dump_kind { DUMP_NONE, DUMP_TIERKV, DUMP_CONSUL, DUMP_ETCD };

/* `root` may be NULL. `is_strict`: an export has no members beside its own. */
enum dump_kind dump_kind(const json_t *root, bool is_strict);
/* Fills an empty input, unsorted. Returns what is wrong, or NULL. */
const char *dump_read(enum dump_kind kind, const json_t *root, struct input *input);

#endif
