/* Keeps a node's standing in the file DIR/node.standing, and explains it. See standing.h.
 *
 * The file has two lines: BEGINNING, and then the standing's name, this node's incarnation, and the
 * other fields of struct standing_proof. An empty text is written as "-". A node in good standing
 * has no file.
 */
#include "node/joining/standing.h"

#include "base/error_text.h"
#include "base/file.h"
#include "node/joining/remote_status.h"
#include "runtime/log.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define BEGINNING  "tierkv-standing 1"
#define FILE_BYTES 512
/* A leader that was heard within this time has called since the removal. The joiner reports a
 * removal only after a longer silence. */
#define CALLED_MS 1000

static const char *const type_names[] = {
    [STANDING_REMOVED] = "removed", [STANDING_REPLACED] = "replaced", [STANDING_STRAY] = "stray"};

/* ---- The file ---- */

static void path_make(const struct standing *standing, char ret_path[static PATH_MAX])
{
    snprintf(ret_path, PATH_MAX, "%s/node.standing", standing->config->data_dir);
}

/* Returns false if the text is damaged. */
static bool proof_parse(const char *text, struct standing_proof *ret_proof, uint64_t *ret_owner)
{
    char type_name[16];
    struct standing_proof proof = {0};
    if (sscanf(text, BEGINNING " %15s %16" SCNx64 " %16" SCNx64 " %255s %64s %16" SCNx64, type_name,
               ret_owner, &proof.cluster_id, proof.address, proof.name, &proof.incarnation) != 6) {
        return false;
    }
    for (proof.type = STANDING_REMOVED; proof.type <= STANDING_STRAY; proof.type++) {
        if (strcmp(type_name, type_names[proof.type]) == 0) {
            *ret_proof = proof;
            return true;
        }
    }
    return false;
}

/* Makes the file agree with the standing. Returns false, with errno, if that fails. */
static bool proof_store(const struct standing *standing)
{
    const struct standing_proof *proof = &standing->proof;
    char path[PATH_MAX], text[FILE_BYTES];
    path_make(standing, path);
    if (proof->type == STANDING_GOOD) {
        return (file_unlink(AT_FDCWD, path) == 0 || errno == ENOENT) && file_parent_sync(path) == 0;
    }
    const int n = snprintf(text, sizeof(text),
                           BEGINNING "\n%s %016" PRIx64 " %016" PRIx64 " %s %s %016" PRIx64 "\n",
                           type_names[proof->type], replica_incarnation(standing->replica),
                           proof->cluster_id, *proof->address != '\0' ? proof->address : "-",
                           *proof->name != '\0' ? proof->name : "-", proof->incarnation);
    return file_replace(path, text, (size_t)n) == 0;
}

/* ---- Explaining a standing, and deciding when it is over ---- */

/* Returns the name of the setting that contains the address, or NULL. */
static const char *setting_of(const struct config *config, const char *address)
{
    return remote_status_list_has(config->join, address)              ? "join"
           : remote_status_list_has(config->initial_cluster, address) ? "initial-cluster"
                                                                      : NULL;
}

static void replica_tell(const struct standing *standing)
{
    const struct standing_proof *proof = &standing->proof;
    char cause[REPLICA_REFUSAL_BYTES] = "";
    if (proof->type == STANDING_REPLACED) {
        snprintf(cause, sizeof(cause),
                 "this node's cluster was replaced by a new one, which runs at %.120s. Save the "
                 "keys of this side with `tierkv backup --stale`, then let this node join there "
                 "with data-dir and cold-dir empty. If the new cluster is the mistake, stop it, "
                 "run `tierkv members remove %s` here, and start its nodes only empty",
                 proof->address, proof->name);
    } else if (proof->type == STANDING_STRAY) {
        snprintf(cause, sizeof(cause),
                 "this node has a cluster of its own, but %s names %.120s, a node of another "
                 "cluster. To join that one, start this node with data-dir and cold-dir empty. To "
                 "keep this node's keys, take that address out of the setting, and restart it",
                 setting_of(standing->config, proof->address), proof->address);
    }
    if (*cause != '\0') {
        log_error("this node serves nothing", LOG_TEXT("reason", cause));
    }
    replica_in_wrong_cluster(standing->replica, cause);
    if (proof->type == STANDING_REMOVED) {
        replica_removed(standing->replica, true);
    }
}

static bool has_member(const struct replica_status *status, uint64_t incarnation)
{
    for (size_t i = 0; i < status->n_members; i++) {
        if (status->members[i].incarnation == incarnation) {
            return true;
        }
    }
    return false;
}

static bool is_over(const struct standing *standing, const struct replica_status *status)
{
    const struct standing_proof *proof = &standing->proof;
    if (proof->type == STANDING_GOOD) {
        return false;
    }
    if (proof->cluster_id != status->cluster_id) {
        return true;
    }
    if (proof->type == STANDING_STRAY) {
        return setting_of(standing->config, proof->address) == NULL;
    }
    if (proof->type == STANDING_REMOVED) {
        return status->leader_id != 0 && status->last_contact_ms < CALLED_MS;
    }
    /* Until the node has caught up, its member table may lack rows that are only in the log. */
    return status->caught_up && !has_member(status, proof->incarnation);
}

/* ---- Entry points ---- */

int standing_open(struct standing *standing, struct replica *replica, const struct config *config,
                  char *error_text, size_t error_text_size)
{
    char path[PATH_MAX], text[FILE_BYTES];
    *standing = (struct standing){.replica = replica, .config = config, .is_stored = true};
    path_make(standing, path);
    if (file_load(AT_FDCWD, path, text, sizeof(text)) < 0) {
        return errno == ENOENT ? 0 : file_explain("read", path, error_text, error_text_size);
    }
    uint64_t owner;
    if (!proof_parse(text, &standing->proof, &owner)) {
        return error_text_print(
            error_text, error_text_size,
            "%s is damaged. It said why this node serves nothing, as the log of the last run "
            "does. Remove the file only if that cause is gone",
            path);
    }
    struct replica_status status;
    replica_status(replica, &status);
    if (owner != replica_incarnation(replica) || is_over(standing, &status)) {
        standing_set(standing, &(struct standing_proof){.type = STANDING_GOOD});
    } else {
        replica_tell(standing);
    }
    return 0;
}

void standing_set(struct standing *standing, const struct standing_proof *proof)
{
    standing->proof = *proof;
    replica_tell(standing);
    standing->is_stored = proof_store(standing);
    if (!standing->is_stored) {
        log_error("the file node.standing is not written yet", LOG_TEXT("reason", strerror(errno)));
    }
}

void standing_turn(struct standing *standing, const struct replica_status *status)
{
    if (status->removed && standing->proof.type != STANDING_REMOVED) {
        standing_set(standing, &(struct standing_proof){.type = STANDING_REMOVED,
                                                        .cluster_id = status->cluster_id});
    } else if (is_over(standing, status)) {
        log_info("this node serves again");
        if (standing->proof.type == STANDING_REMOVED) {
            replica_removed(standing->replica, false);
        }
        standing_set(standing, &(struct standing_proof){.type = STANDING_GOOD});
    } else if (!standing->is_stored) {
        standing->is_stored = proof_store(standing);
    }
}
