/* See erasures.h. */
#include "cluster/history/erasures.h"

#include "base/bytes.h"
#include "cluster/history/found.h"

#include <stdlib.h>

static void all_note(struct erasures *erasures, uint64_t serial, uint64_t revision)
{
    if (serial > erasures->all_serial) {
        erasures->all_serial = serial;
        erasures->all_revision = revision;
    }
}

/* Takes it over. */
static void append(struct erasures *erasures, struct erasure *erasure)
{
    if (erasures->n == ERASURES_MAX) {
        all_note(erasures, erasure->serial, erasure->revision);
        free(erasure);
        return;
    }
    *(erasures->first != NULL ? &erasures->last->next : &erasures->first) = erasure;
    erasure->next = NULL;
    erasures->last = erasure;
    erasures->n++;
}

static struct erasure *first_take(struct erasures *erasures)
{
    struct erasure *erasure = erasures->first;
    erasures->first = erasure->next;
    erasures->n--;
    return erasure;
}

void erasures_add(struct erasures *erasures, uint64_t serial, uint64_t revision, uint64_t index,
                  const struct history_span *keys)
{
    if (serial <= erasures->serial) {
        return;
    }
    if (serial > erasures->serial + 1) {
        all_note(erasures, serial - 1, revision);
    }
    erasures->serial = serial;
    erasures->revision = revision;
    const size_t bytes = keys->from_len + keys->to_len;
    struct erasure *erasure = malloc(sizeof(*erasure) + bytes);
    if (erasure == NULL) {
        all_note(erasures, serial, revision);
        return;
    }
    *erasure = (struct erasure){
        .serial = serial,
        .revision = revision,
        .index = index,
        .keys = {erasure->bounds, erasure->bounds + keys->from_len, keys->from_len, keys->to_len}};
    struct bytes_writer out = bytes_writer_of(erasure->bounds, bytes);
    bytes_put_string(&out, keys->from, keys->from_len);
    bytes_put_string(&out, keys->to, keys->to_len);
    append(erasures, erasure);
}

void erasures_move(struct erasures *from, struct erasures *to)
{
    while (from->first != NULL) {
        append(to, first_take(from));
    }
    all_note(to, from->all_serial, from->all_revision);
    from->all_serial = from->all_revision = 0;
    to->serial = from->serial;
    to->revision = from->revision;
}

void erasures_drop(struct erasures *erasures, uint64_t serial)
{
    while (erasures->first != NULL && erasures->first->serial <= serial) {
        free(first_take(erasures));
    }
    if (erasures->all_serial <= serial) {
        erasures->all_serial = erasures->all_revision = 0;
    }
}

uint64_t erasures_revision(const struct erasures *erasures, const void *key, size_t key_len)
{
    if (!erasures_wait(erasures)) {
        return 0;
    }
    const struct tree_row row = {.key = key, .key_len = key_len};
    uint64_t revision = erasures->all_revision;
    for (const struct erasure *each = erasures->first; each != NULL; each = each->next) {
        if (each->revision > revision && span_has(&each->keys, &row)) {
            revision = each->revision;
        }
    }
    return revision;
}
