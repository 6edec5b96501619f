/* Builds and submits the catalog writes that record the results of health checks and the health of
 * members. */
#include "core/checks/report.h"

#include "core/checks/notes.h"
#include "core/kv/write.h"
#include "state/catalog/catalog_txn.h"
#include "state/catalog/registry.h"

#include <stdlib.h>
#include <strings.h>

/* Builds a catalog write that applies `verb` to `item`. If `node` is not NULL, the write first adds
 * that node. */
static struct replica_operation *operation_new(const struct catalog_item *node,
                                               enum catalog_verb verb,
                                               const struct catalog_item *item)
{
    const char verbs[] = {CATALOG_ADD, (char)verb};
    const size_t node_bytes = node != NULL ? catalog_item_size(node) : 0;
    const size_t item_bytes = catalog_item_size(item);
    char *bytes = malloc(node_bytes + item_bytes);
    if (bytes == NULL) {
        return NULL;
    }
    if (node != NULL) {
        catalog_item_encode(node, bytes);
    }
    catalog_item_encode(item, bytes + node_bytes);
    const struct kv_change steps[] = {
        {.type = KV_CHANGE_PUT, .key = {verbs, 1}, .value = {bytes, node_bytes}},
        {.type = KV_CHANGE_DELETE,
         .key = {verbs + 1, 1},
         .value = {bytes + node_bytes, item_bytes}}};
    const size_t first = node != NULL ? 0 : 1;
    struct replica_operation *operation = kv_catalog_operation(steps + first, 2 - first);
    free(bytes);
    return operation;
}

struct replica_operation *report_result(const struct catalog_item *check,
                                        enum catalog_status status, const char *output)
{
    const struct catalog_item result = {.kind = CATALOG_CHECK,
                                        .node = check->node,
                                        .id = check->id,
                                        .status = status,
                                        .output = output,
                                        .modified = check->modified};
    return operation_new(NULL, CATALOG_RESULT, &result);
}

/* ---- Writing the notes of heartbeats ---- */

#define WRITE_NOTES_MAX 128

/* Fills `steps` with the next notes that would change the catalog. Returns their number. */
static size_t steps_fill(struct catalog_cursor *notes, const struct catalog *catalog,
                         struct kv_change steps[static WRITE_NOTES_MAX])
{
    static const char verb = CATALOG_RESULT;
    const struct catalog_item *note;
    size_t n = 0;

    while (n < WRITE_NOTES_MAX && (note = catalog_next(notes)) != NULL) {
        if (catalog_note_applies(catalog_find_same(catalog, note), note)) {
            struct kv_change *step = &steps[n++];
            *step = (struct kv_change){.type = KV_CHANGE_DELETE, .key = {&verb, 1}};
            step->value.at = catalog_item_bytes(note, &step->value.n);
        }
    }
    return n;
}

bool report_notes(struct replica *replica, struct inbox *inbox)
{
    struct kv_change steps[WRITE_NOTES_MAX];
    struct catalog catalog;
    struct catalog_cursor cursor;
    bool has_written = false;

    struct catalog notes = notes_withdraw();
    catalog_registry_read(replica_catalog(replica), &catalog);
    catalog_seek(&notes, CATALOG_CHECKS, NULL, NULL, &cursor);
    for (size_t n = WRITE_NOTES_MAX;
         n == WRITE_NOTES_MAX && (n = steps_fill(&cursor, &catalog, steps)) > 0;) {
        struct replica_operation *write = kv_catalog_operation(steps, n);
        if (write != NULL) {
            write->forward = true;
        }
        has_written |= report_submit(replica, write, inbox, NULL);
    }
    catalog_free(&catalog);
    catalog_free(&notes);
    return has_written;
}

/* ---- Recording which cluster members are down ---- */

static bool is_silent(const struct replica_status *status, const char *name, uint64_t down_ms)
{
    for (size_t i = 0; i < status->n_members; i++) {
        const struct replica_member *member = &status->members[i];
        if (strcasecmp(member->name, name) == 0) {
            return member->raft_id != status->leader_id && member->last_contact_ms >= down_ms;
        }
    }
    return false;
}

/* Builds the write that marks a cluster member as down, by storing a critical check for it. In the
 * service catalog, a check belongs to a node record, so the write also stores that record. The flag
 * CATALOG_OF_AGENT makes the record disappear with its last check or service. */
static struct replica_operation *down_report(const struct catalog *catalog,
                                             const struct catalog_item *check)
{
    struct catalog_item node = *catalog_find(catalog, CATALOG_NODES, check->node, NULL),
                        down = *check;
    node.flags |= CATALOG_OF_AGENT;
    down.flags |= CATALOG_MEMBER_DOWN;
    down.status = CATALOG_CRITICAL;
    down.output = "Agent not live or unreachable";
    return operation_new(&node, CATALOG_PROBE, &down);
}

struct replica_operation *report_members(const struct catalog *catalog,
                                         const struct replica_status *status, uint64_t listened_ms,
                                         uint64_t down_ms)
{
    struct catalog_cursor cursor;
    catalog_seek(catalog, CATALOG_CHECKS_BY_ID, CATALOG_MEMBER_CHECK, NULL, &cursor);
    for (const struct catalog_item *check; (check = catalog_next(&cursor)) != NULL;) {
        const bool was_down = (check->flags & CATALOG_MEMBER_DOWN) != 0;
        const bool is_down =
            is_silent(status, check->node, down_ms) && (was_down || listened_ms >= down_ms);
        if (is_down && !was_down) {
            return down_report(catalog, check);
        }
        if (was_down && !is_down) {
            return operation_new(NULL, CATALOG_REMOVE, check);
        }
    }
    return NULL;
}
