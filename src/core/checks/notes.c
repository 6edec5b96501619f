/* Keeps the notes that wait for their write in a catalog of their own. See notes.h. */
#include "core/checks/notes.h"

#include <pthread.h>
#include <string.h>

#define WAITING_BYTES_MAX (8u << 20) /* Beyond it, a note of a further check is dropped */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct catalog waiting;

bool notes_take(const struct catalog_item *check, const struct catalog_item *heartbeat)
{
    const bool differs = strcmp(check->output, heartbeat->output) != 0;
    const struct catalog_item *note = NULL;

    pthread_mutex_lock(&mutex);
    const struct catalog_item *before = catalog_find_same(&waiting, check);
    if (before != NULL) {
        catalog_shared_retain(before);
    }
    /* An earlier note may have been written in vain, as into a full catalog. */
    const bool was_tried = before != NULL && before->created == check->created;
    if (differs && (before != NULL || waiting.bytes < WAITING_BYTES_MAX)) {
        note = catalog_item_copy(&(struct catalog_item){.kind = CATALOG_CHECK,
                                                        .node = check->node,
                                                        .id = check->id,
                                                        .status = heartbeat->status,
                                                        .output = heartbeat->output,
                                                        .created = check->created});
    }
    if ((before != NULL || note != NULL) && !catalog_replace(&waiting, before, note)) {
        catalog_free(&waiting);
    }
    pthread_mutex_unlock(&mutex);
    catalog_shared_release(before);
    catalog_shared_release(note);
    return differs && *check->output == '\0' && !was_tried;
}

struct catalog notes_withdraw(void)
{
    pthread_mutex_lock(&mutex);
    const struct catalog notes = waiting;
    waiting = (struct catalog){0};
    pthread_mutex_unlock(&mutex);
    return notes;
}
