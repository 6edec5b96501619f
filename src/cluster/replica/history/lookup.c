/* Runs an operation as a query on the thread of this node's history, and brings the result back to
 * the Raft loop. A "lookup" is one such query in progress. sharing.h has the interface. */
#include "cluster/replica/replica_private.h"

#include "base/container.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/history/sharing.h"

#include <errno.h>

/* Translates the history's result, 0 or a negative errno number, into an operation's status. */
static int status_of(const struct history_query *query, int error)
{
    switch (error) {
    case 0:
        return 0;
    case -ECANCELED:
        return REPLICA_SHUTDOWN;
    case -ENOMEM:
        return REPLICA_NO_MEMORY;
    case -EAGAIN:
        return query->copy != NULL ? REPLICA_BUSY : REPLICA_HISTORY_FAILED;
    default:
        return REPLICA_HISTORY_FAILED;
    }
}

/* Callback for a finished query, on the history's thread. Stores the result in the operation, and
 * passes the lookup to the Raft loop, unless the callback `answered` takes ownership of it. */
static void on_query_done(struct history_query *query, int error)
{
    struct history_lookup *lookup = container_of(query, struct history_lookup, query);
    struct replica *replica = lookup->replica;
    struct replica_operation *operation = lookup->operation;
    if (operation->type == REPLICA_HISTORY) {
        operation->history->versions = query->versions;
    }
    operation->status = status_of(query, error);
    if (lookup->answered == NULL || !lookup->answered(lookup)) {
        (void)inbox_put_quietly(replica->sharing->landing, &lookup->item);
        replica_loop_wake(replica);
    }
}

/* Fills in the query from the operation. The query covers no change after `revision`. */
static void query_set(struct history_query *query, const struct replica_operation *operation,
                      uint64_t revision)
{
    if (operation->type == REPLICA_HISTORY_COPY) {
        query->copy = operation->copy;
        return;
    }
    if (operation->type == REPLICA_CHANGES) {
        query->changes = operation->changes;
        query->before = revision;
        return;
    }
    const struct replica_history *wanted = operation->history;
    query->key = wanted->key;
    query->key_len = wanted->key_len;
    /* Limit the query to the last applied revision. After a crash, the history may have changes
     * that this node has yet to apply again. */
    query->before = wanted->before <= revision ? wanted->before : revision + 1;
    query->gaps = wanted->gaps;
    query->asks_engine = wanted->asks_engine;
    query->n_max = wanted->n_max;
    query->bytes_max = wanted->bytes_max;
}

bool history_lookup_is_hopeless(const struct replica *replica)
{
    struct history_status history;
    history_status(replica->history_feed->history, &history);
    return replica->health->cold_disk.state == REPLICA_COLD_HANGS ||
           (replica->health->cold_disk.state != REPLICA_COLD_WORKS && history.failing);
}

int history_lookup_begin(struct replica *replica, struct history_lookup *lookup,
                         struct history_moment moment)
{
    if (replica->history_feed->history == NULL) {
        return REPLICA_NO_HISTORY;
    }
    if (history_lookup_is_hopeless(replica)) {
        return REPLICA_COLD_DISK;
    }
    lookup->replica = replica;
    lookup->query = (struct history_query){.index = moment.index, .done = on_query_done};
    query_set(&lookup->query, lookup->operation, moment.revision);
    history_submit(replica->history_feed->history, &lookup->query);
    return 0;
}

void history_lookups_land(struct replica *replica)
{
    struct inbox *landing = replica->sharing->landing;
    if (inbox_is_empty(landing)) {
        return;
    }
    struct inbox_item *item = inbox_take(landing);
    while (item != NULL) {
        struct history_lookup *lookup = container_of(item, struct history_lookup, item);
        item = item->next;
        lookup->landed(lookup);
    }
}
