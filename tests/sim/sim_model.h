/* What the state machine has to do with committed entries: a model of keys, leases and requests in
 * plain memory. It follows the descriptions in command/command.h and knows nothing of the engine.
 *
 * The first node that applies an entry is compared with the model. Other nodes must have the same
 * state hash as the first one (sim_checks.h). Clients compare their answers with the model, too, and
 * watchers their events. */
#ifndef TIERKV_TESTS_SIM_MODEL_H
#define TIERKV_TESTS_SIM_MODEL_H

#include "state/command/command.h"

#include <stddef.h>
#include <stdint.h>

#define SIM_MODEL_KEY_BYTES  24
#define SIM_MODEL_TEXT_BYTES 24
#define SIM_MODEL_OPS_MAX    10 /* Of a transaction with a serial number */

struct sim_model;

struct sim_model_key {
    unsigned char key[SIM_MODEL_KEY_BYTES];
    size_t key_len;
    struct tiers_meta meta;
    struct tiers_claims claims;
};

/* A new version of a key. */
struct sim_model_change {
    uint64_t revision, index;
    uint64_t erasure; /* The serial of the first one that has erased this version; or 0 */
    unsigned char key[SIM_MODEL_KEY_BYTES];
    size_t key_len;
    bool deleted;
    uint64_t value;                  /* XXH3-64; 0: deleted */
    char text[SIM_MODEL_TEXT_BYTES]; /* Its first bytes. Only sim_client.c writes longer values */
    size_t text_len;
    struct tiers_meta meta;
    struct tiers_claims claims;
};

/* A rule as it was set at a log index. */
struct sim_model_rule {
    uint64_t index;
    char name[SIM_MODEL_KEY_BYTES];
    uint64_t bytes_max, keys_max;
};

struct sim_model_erasure {
    uint64_t index, revision;
};

/* The result of a transaction. Its author is "t" and its serial number. */
struct sim_model_result {
    uint64_t index; /* Of the entry; 0: it was not carried out */
    int status;     /* enum state_status */
    uint64_t revision, present;
    uint32_t refused_at;
    bool has_id; /* Its first operation is a request's id */
    size_t n_counts;
    uint32_t counts[SIM_MODEL_OPS_MAX];
};

struct sim_model *sim_model_new(void);
void sim_model_free(struct sim_model *model);

/* Applies a committed entry. Call it once for each, in their order. */
void sim_model_apply(struct sim_model *model, uint64_t index, const void *entry, size_t bytes);

uint64_t sim_model_revision(const struct sim_model *model);
/* The key, or zeros. */
struct sim_model_key sim_model_find(const struct sim_model *model, const void *key, size_t key_len);
uint64_t sim_model_field(const struct sim_model_key *key, enum command_field field);
/* A lease that lasts: the i-th, counted around. 0: there is none. */
uint64_t sim_model_lease(const struct sim_model *model, size_t i);
/* Valid until the next entry. */
const struct sim_model_result *sim_model_result(struct sim_model *model, uint64_t serial);
/* All changes after a revision, in the order in which they were made. Valid until the next entry. */
const struct sim_model_change *sim_model_changes(const struct sim_model *model, uint64_t after,
                                                 size_t *ret_n);
/* The last change of the key up to that revision, or NULL. Valid until the next entry. */
const struct sim_model_change *sim_model_version(const struct sim_model *model, const void *key,
                                                 size_t key_len, uint64_t revision);
/* All that were applied, in their order. Valid until the next entry. */
const struct sim_model_rule *sim_model_rules(const struct sim_model *model, size_t *ret_n);
const struct sim_model_erasure *sim_model_erasures(const struct sim_model *model, size_t *ret_n);

#endif
