/* Builds the command for one step of an import from another store. state/machine/import.h describes
 * the steps. */
#ifndef TIERKV_CORE_KV_IMPORT_H
#define TIERKV_CORE_KV_IMPORT_H

#include "core/kv/write.h"

struct kv_import_key {
    struct kv_bytes key;
    /* If value.at is NULL, the key is deleted, and the fields below are 0. */
    struct kv_bytes value;
    uint64_t revision, created, version, lease;
};

struct kv_import {
    enum command_import_step step;
    const char *source; /* Name of the source store; NULL if the step needs none */
    uint64_t run, number, revision;
    struct kv_import_key *keys;
    size_t n_keys;
};

/* Builds the operation for one import step, to be passed to kv_operate(). Copies all data. Returns
 * NULL if the step is invalid, or if out of memory. */
struct replica_operation *kv_import_operation(const struct kv_import *import);

#endif
