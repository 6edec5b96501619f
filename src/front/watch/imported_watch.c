/* Lets a watch of a single key resume after a migration. The import has kept the revision numbers
 * of the source store, up to the revision `kept`, but not its history.
 *
 * This file looks up the version that the key had at `kept`. If that version is no newer than the
 * last revision that the watcher has seen, the watcher has missed nothing: any change, even a
 * delete followed by a put, would have left a later revision. The watch then continues from `kept`.
 * The version comes from the engine, or from the history if it has been replaced since. The query
 * returns no value bytes.
 *
 * In all other cases the watch fails as compacted.
 */
#include "front/watch/watching_private.h"

#include <stdlib.h>

struct kept_question {
    struct watching_question question;
    struct hub_reading *reading;
    uint64_t kept;
    bool is_repeated;
};

static void answered(struct watching *watching, struct watching_question *question,
                     const struct replica_operation *operation);

/* Asks the replica for the version that the watched key had at the end of the import. */
static void kept_ask(struct watching *watching, struct hub_reading *reading, bool is_repeated)
{
    const uint64_t kept = watching_subscriber_of(reading->watcher)->kept;
    struct kept_question *question = malloc(sizeof(*question));
    struct replica_operation *operation =
        replica_history_new(reading->keys->from, reading->keys->from_len, kept + 1, 1, 0);
    int status = REPLICA_NO_MEMORY;

    if (question != NULL && operation != NULL) {
        *question = (struct kept_question){{answered}, reading, kept, is_repeated};
        operation->history->asks_engine = true;
        if (watching->is_closed) {
            status = REPLICA_SHUTDOWN;
        } else {
            status = watching_ask(watching, operation, &question->question);
        }
    }
    if (status != 0) {
        free(question);
        replica_operation_free(operation);
        hub_read_failed(reading, status, 0);
    }
}

/* Returns the revision of the version that the key had at the end of the import. Returns 0 if the
 * key did not exist then, or if the version is unknown. */
static uint64_t revision_found(const struct history_versions *found, uint64_t kept)
{
    if (found->present != 0 && found->present <= kept) {
        return found->present;
    }
    return found->n > 0 && !found->versions[0].deleted ? found->versions[0].revision : 0;
}

/* Handles the replica's reply: resumes the watch, repeats the query once, or fails the watch. */
static void answered(struct watching *watching, struct watching_question *question,
                     const struct replica_operation *operation)
{
    struct kept_question *own = container_of(question, struct kept_question, question);
    const struct kept_question asked = *own;
    struct hub_reading *reading = asked.reading;
    const int status = operation->status;
    uint64_t revision = 0;

    if (status == 0) {
        revision = revision_found(&operation->history->versions, asked.kept);
    }
    free(own);
    if (status != 0 && status != REPLICA_NO_HISTORY) {
        hub_read_failed(reading, status, 0);
    } else if (revision != 0 && revision <= reading->after) {
        hub_read_done(reading, &(struct watch_page){.revision = asked.kept});
    } else if (status == 0 && revision == 0 && !asked.is_repeated && reading->watcher != NULL) {
        /* Retry once, because the engine may have replaced the version before the history had
         * stored it. */
        kept_ask(watching, reading, true);
    } else {
        hub_read_failed(reading, HUB_COMPACTED, asked.kept + 1);
    }
}

bool watching_kept_read(struct watching *watching, struct hub_reading *reading)
{
    const bool is_before = reading->after < watching_subscriber_of(reading->watcher)->kept;

    if (is_before) {
        kept_ask(watching, reading, false);
    }
    return is_before;
}
