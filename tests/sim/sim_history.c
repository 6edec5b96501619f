/* The history of a node, as far as the replica's operations ask it. Its files are not simulated: the model
 * answers in its place, from sim_node.history_oldest on. The linker uses these functions instead of the real
 * ones. */
#include "base/key.h"
#include "cluster/replica/replica_private.h"
#include "sim/sim_model.h"
#include "sim/sim_world.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define PART_CHANGES_MAX 8 /* An answer may be a part */

void take_really(struct replica *replica,
                 struct replica_operation *operation) __asm__("__real_history_operation_take");
void take_modelled(struct replica *replica,
                   struct replica_operation *operation) __asm__("__wrap_history_operation_take");
void status_modelled(const struct replica *replica,
                     struct replica_status *status) __asm__("__wrap_history_feed_status");

static void *joined(const void *first, size_t first_len, const void *second, size_t second_len)
{
    char *bytes = malloc(first_len + second_len + 1);

    assert(bytes != NULL);
    memcpy(mempcpy(bytes, first, first_len), second, second_len);
    return bytes;
}

/* The real history has to guess this for a key that is older than it. */
static bool existed(const struct sim_model_change *change)
{
    const struct sim_model_change *before =
        sim_model_version(sim_world->model, change->key, change->key_len, change->revision - 1);

    return before != NULL && !before->deleted;
}

static void changes_find(struct sim_node *node, struct history_changes *answer, uint64_t applied)
{
    const size_t n_max = 1 + random_below(&node->random, PART_CHANGES_MAX);
    size_t n;
    const struct sim_model_change *all = sim_model_changes(node->world->model, answer->after, &n);

    answer->oldest = node->history_oldest;
    answer->upto = answer->after + 1 < answer->oldest ? answer->after : applied;
    answer->changes = calloc(n + 1, sizeof(*answer->changes));
    assert(answer->changes != NULL);
    for (const struct sim_model_change *at = all; at < all + n && at->revision <= answer->upto;
         at++) {
        if (key_compare(at->key, at->key_len, answer->from, answer->from_len) < 0 ||
            (answer->to_len > 0 &&
             key_compare(at->key, at->key_len, answer->to, answer->to_len) >= 0)) {
            continue;
        }
        const char *key = joined(at->key, at->key_len, at->text, at->text_len);
        answer->changes[answer->n++] = (struct history_change){.key = key,
                                                               .key_len = at->key_len,
                                                               .value = key + at->key_len,
                                                               .value_len = at->text_len,
                                                               .deleted = at->deleted,
                                                               .existed = existed(at),
                                                               .revision = at->revision,
                                                               .created = at->meta.create_revision,
                                                               .version = at->meta.version,
                                                               .flags = at->meta.flags,
                                                               .expires_ms = at->meta.expires_ms,
                                                               .claims = at->claims};
        answer->upto = answer->n >= n_max ? at->revision : answer->upto;
    }
}

static void version_find(const struct sim_node *node, struct replica_history *asked,
                         uint64_t applied)
{
    const struct sim_model_change *at =
        sim_model_version(node->world->model, asked->key, asked->key_len,
                          asked->before <= applied ? asked->before - 1 : applied);
    struct history_versions *answer = &asked->versions;

    assert(asked->n_max == 1);
    answer->oldest = node->history_oldest;
    if (at == NULL || at->revision < answer->oldest) {
        return;
    }
    answer->versions = malloc(sizeof(*answer->versions));
    assert(answer->versions != NULL);
    answer->versions[answer->n++] =
        (struct history_version){.revision = at->revision,
                                 .deleted = at->deleted,
                                 .created = at->meta.create_revision,
                                 .version = at->meta.version,
                                 .flags = at->meta.flags,
                                 .expires_ms = at->meta.expires_ms,
                                 .claims = at->claims,
                                 .value_len = at->text_len,
                                 .value = joined("", 0, at->text, at->text_len)};
}

void take_modelled(struct replica *replica, struct replica_operation *operation)
{
    struct sim_node *node = sim_node_current;
    struct tiers_position applied;

    tiers_position_applied(node->tiers, &applied);
    if (node->history_oldest == 0 ||
        (operation->type == REPLICA_CHANGES && operation->changes->after >= applied.revision)) {
        take_really(replica, operation);
        return;
    }
    if (operation->type == REPLICA_CHANGES) {
        changes_find(node, operation->changes, applied.revision);
    } else {
        version_find(node, operation->history, applied.revision);
    }
    queue_return(replica, operation, 0);
}

void status_modelled(const struct replica *replica, struct replica_status *status)
{
    status->history_oldest = sim_node_current->history_oldest;
}
