/* Keeps the notes that wait for their write in a catalog of their own. See notes.h. */
#include "core/checks/notes.h"

#include "core/checks/report.h"
#include "core/kv/write.h"
#include "state/naming/catalog_txn.h"
#include "state/naming/registry.h"

#include <pthread.h>
#include <string.h>

#define WAITING_BYTES_MAX (8u << 20) /* Beyond it, a note of a further check is dropped */
#define WRITE_NOTES_MAX   128

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct naming_catalog waiting;

bool notes_take(const struct naming_item *check, const struct naming_item *heartbeat)
{
    const bool differs = strcmp(check->output, heartbeat->output) != 0;
    const struct naming_item *note = NULL;

    pthread_mutex_lock(&mutex);
    const struct naming_item *before = naming_find_same(&waiting, check);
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
    naming_item_release(note);
    return differs && *check->output == '\0' && !was_tried;
}

/* Fills `steps` with the next notes that would change the catalog. Returns their number. */
static size_t steps_fill(struct naming_cursor *notes, const struct naming_catalog *catalog,
                         struct kv_change steps[static WRITE_NOTES_MAX])
{
    static const char verb = NAMING_RESULT;
    const struct naming_item *note;
    size_t n = 0;

    while (n < WRITE_NOTES_MAX && (note = naming_next(notes)) != NULL) {
        if (naming_note_applies(naming_find_same(catalog, note), note)) {
            struct kv_change *step = &steps[n++];
            *step = (struct kv_change){.type = KV_CHANGE_DELETE, .key = {&verb, 1}};
            step->value.at = naming_item_bytes(note, &step->value.n);
        }
    }
    return n;
}

bool notes_write(struct replica *replica, struct inbox *inbox)
{
    struct kv_change steps[WRITE_NOTES_MAX];
    struct naming_catalog catalog;
    struct naming_cursor cursor;
    bool has_written = false;

    pthread_mutex_lock(&mutex);
    struct naming_catalog notes = waiting;
    waiting = (struct naming_catalog){0};
    pthread_mutex_unlock(&mutex);
    naming_registry_read(replica_naming(replica), &catalog);
    naming_seek(&notes, NAMING_CHECKS, NULL, NULL, &cursor);
    for (size_t n = WRITE_NOTES_MAX;
         n == WRITE_NOTES_MAX && (n = steps_fill(&cursor, &catalog, steps)) > 0;) {
        struct replica_operation *write = kv_catalog_operation(steps, n);
        if (write != NULL) {
            write->forward = true;
        }
        has_written |= report_submit(replica, write, inbox, NULL);
    }
    naming_catalog_free(&catalog);
    naming_catalog_free(&notes);
    return has_written;
}
