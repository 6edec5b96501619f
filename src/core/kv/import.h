/* The command for one step of a move from another store: see state/machine/import.h. */
#ifndef TIERKV_CORE_KV_IMPORT_H
#define TIERKV_CORE_KV_IMPORT_H

#include "core/kv/write.h"

struct kv_import_key {
    struct kv_bytes key;
    struct kv_bytes value; /* at NULL: the key is deleted, and the rest is 0 */
    uint64_t revision, created, version, lease;
};

struct kv_import {
    enum command_import_step step;
    const char *source; /* NULL: the step has none */
    uint64_t run, number, revision;
    struct kv_import_key *keys;
    size_t n_keys;
};

/* For kv_operate(). Copies the step. NULL: out of memory, or it is not valid. */
struct replica_operation *kv_import_operation(const struct kv_import *import);

#endif
