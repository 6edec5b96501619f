/* Keeps the notes that wait for their write in a catalog of their own. See notes.h. */
#include "core/checks/notes.h"

#include <pthread.h>
#include <string.h>

#define WAITING_BYTES_MAX (8u << 20) /* Beyond it, a note of a further check is dropped */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct naming_catalog waiting;

bool notes_take(const struct naming_item *check, const struct naming_item *heartbeat)
{
    const bool differs = strcmp(check->output, heartbeat->output) != 0;
    const struct naming_item *note = NULL;

    pthread_mutex_lock(&mutex);
    const struct naming_item *before = naming_find_same(&waiting, check);
    if (before != NULL) {
        naming_item_retain(before);
    }
    /* An earlier note may have been written in vain, as into a full catalog. */
    const bool was_tried = before != NULL && before->created == check->created;
    if (differs && (before != NULL || waiting.bytes < WAITING_BYTES_MAX)) {
        note = naming_item_copy(&(struct naming_item){.kind = NAMING_CHECK,
                                                      .node = check->node,
                                                      .id = check->id,
                                                      .status = heartbeat->status,
                                                      .output = heartbeat->output,
                                                      .created = check->created});
    }
    if ((before != NULL || note != NULL) && !naming_catalog_replace(&waiting, before, note)) {
        naming_catalog_free(&waiting);
    }
    pthread_mutex_unlock(&mutex);
    naming_item_release(before);
    naming_item_release(note);
    return differs && *check->output == '\0' && !was_tried;
}

struct naming_catalog notes_withdraw(void)
{
    pthread_mutex_lock(&mutex);
    const struct naming_catalog notes = waiting;
    waiting = (struct naming_catalog){0};
    pthread_mutex_unlock(&mutex);
    return notes;
}
