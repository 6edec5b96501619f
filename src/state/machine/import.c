/* Applies the steps of a migration from another store, the *source*. import.h lists the steps. A
 * *run* is one attempt at an import; it has an id, and numbers its steps.
 *
 * The progress is stored in one row. Its value has six little-endian u64 (flags, run, number,
 * ended, floor, began_ms), and then the name of the source.
 */
#include "state/machine/import.h"

#include "base/bytes.h"
#include "state/machine/finished_copies.h"

#include <string.h>

#define NUMBERS_BYTES 48

enum { IS_RUNNING = 1, IS_ABORTED = 2 };

int import_load(struct state_import *import, const struct tiers_row *row)
{
    if (row->value == NULL || row->value_len < NUMBERS_BYTES ||
        row->value_len > NUMBERS_BYTES + COMMAND_IMPORT_SOURCE_BYTES_MAX) {
        return TIERS_CORRUPT;
    }
    struct bytes_reader in = bytes_reader_of(row->value, row->value_len);
    const uint64_t marks = bytes_get(&in, 8);
    *import = (struct state_import){.is_running = (marks & IS_RUNNING) != 0,
                                    .is_aborted = (marks & IS_ABORTED) != 0};
    import->run = bytes_get(&in, 8);
    import->number = bytes_get(&in, 8);
    import->ended = bytes_get(&in, 8);
    import->floor = bytes_get(&in, 8);
    import->began_ms = bytes_get(&in, 8);
    memcpy(import->source, (const char *)row->value + NUMBERS_BYTES, bytes_left(&in));
    return 0;
}

static int row_write(const struct state_import *import, struct store *store)
{
    const uint64_t numbers[] = {(import->is_running ? IS_RUNNING : 0u) |
                                    (import->is_aborted ? IS_ABORTED : 0u),
                                import->run,
                                import->number,
                                import->ended,
                                import->floor,
                                import->began_ms};
    static_assert(sizeof(numbers) == NUMBERS_BYTES, "the row has all numbers");
    unsigned char value[NUMBERS_BYTES + COMMAND_IMPORT_SOURCE_BYTES_MAX];
    const size_t n = strlen(import->source);

    for (size_t i = 0; i < NUMBERS_BYTES / 8; i++) {
        bytes_little_endian_put(value + 8 * i, numbers[i], 8);
    }
    memcpy(value + NUMBERS_BYTES, import->source, n);
    return store_row_put(store, IMPORT_KEY, strlen(IMPORT_KEY), value, NUMBERS_BYTES + n);
}

/* Advances the store's revision for the current command: by one, or to `least` if that is higher.
 */
static void revision_take(struct store *store, uint64_t least)
{
    tiers_revision_skip(store->tiers, least > 0 ? least - 1 : 0);
    (void)store_revision(store);
}

/* ---- Writing the imported keys ---- */

/* Finds the newest revision of the puts, and whether their leases exist. */
static int keys_check(struct store *store, struct command_view keys, uint64_t *ret_newest,
                      int *ret_status)
{
    bool exists = true;
    int error = 0;
    for (struct command_op op; error == 0 && exists && command_view_take(&keys, &op);) {
        *ret_newest = op.flags > *ret_newest ? op.flags : *ret_newest;
        if (op.lease != 0) {
            error = store_lease_exists(store, op.lease, &exists);
        }
    }
    *ret_status = exists ? 0 : STATE_NO_LEASE;
    return error;
}

/* Puts an imported key with the source's revisions and version. Does nothing if the key already has
 * that mod_revision, because the engine tells the versions of a key apart by their revisions. */
static int key_put(struct store *store, struct command_op op)
{
    const struct tiers_meta meta = {.create_revision = op.expires_ms,
                                    .mod_revision = op.flags,
                                    .version = bytes_little_endian_get(op.value, 8)};
    struct store_key old;
    const int error = store_look(store, op.key, op.key_len, &old);
    if (error != 0 || (old.exists && old.meta.mod_revision == meta.mod_revision)) {
        return error;
    }
    op.value = (const char *)op.value + COMMAND_IMPORT_VERSION_BYTES;
    op.value_len -= COMMAND_IMPORT_VERSION_BYTES;
    return store_put_meta(store, &op, &meta, &(struct tiers_claims){.lease = op.lease}, &old);
}

static int keys_apply(struct store *store, struct command_view keys, int *ret_status)
{
    uint64_t newest = 0;
    int error = keys_check(store, keys, &newest, ret_status);
    if (error != 0 || *ret_status != 0) {
        return error;
    }
    revision_take(store, newest);
    for (struct command_op op; error == 0 && command_view_take(&keys, &op);) {
        if (op.type == COMMAND_OP_PUT) {
            error = key_put(store, op);
        } else {
            error = store_discard(store, op.key, op.key_len);
        }
    }
    return error;
}

/* ---- Applying each kind of import step ---- */

/* Applies RAISE: moves the store's revision past `above`, and sets import->floor, the oldest
 * revision that watchers may resume from. Takes a revision even if the store is already past
 * `above`, so that all watchers learn of the new floor. */
static int raise_apply(struct state_import *import, struct store *store, uint64_t above,
                       struct state_result *result)
{
    if (import->is_running) {
        result->status = STATE_IMPORTING;
        return 0;
    }
    if (above < import->floor) {
        return 0;
    }
    revision_take(store, above + 1);
    import->floor = above + 1;
    return row_write(import, store);
}

static int key_found(void *, const struct tiers_row *)
{
    return 1;
}

/* Applies BEGIN. The store must have no user keys, unless the import continues an earlier one from
 * the same source. That earlier import must still be running, or have been aborted at the current
 * revision. */
static int begin_apply(struct state_import *import, struct store *store,
                       const struct command_op *head, uint64_t time_ms, struct state_result *result)
{
    char source[sizeof(import->source)] = "";
    memcpy(source, head->key, head->key_len);
    const bool is_same = strcmp(source, import->source) == 0;
    const uint64_t run = bytes_little_endian_get(head->value, 8);

    if (import->is_running && !is_same) {
        return state_refuse(result, COMMAND_IMPORT_OTHER_SOURCE);
    }
    if (is_same && run == import->run) {
        if (import->is_running) {
            return 0;
        }
        return state_refuse(result, COMMAND_IMPORT_OVERTAKEN);
    }
    const bool goes_on =
        import->is_running || (is_same && import->is_aborted && import->ended == store->revision);
    if (!goes_on) {
        const int found =
            tiers_scan_keys(store->tiers, TIERS_SPACE_USER, "", 1, NULL, 0, key_found, NULL);
        if (found < 0) {
            return found;
        }
        if (found > 0) {
            return state_refuse(result, COMMAND_IMPORT_NOT_EMPTY);
        }
    }
    *import = (struct state_import){.is_running = true,
                                    .run = run,
                                    .floor = import->floor,
                                    .began_ms = import->is_running ? import->began_ms : time_ms};
    memcpy(import->source, source, sizeof(source));
    return row_write(import, store);
}

static int end_apply(struct state_import *import, struct store *store, uint64_t revision,
                     bool is_aborted)
{
    if (revision > store->revision) {
        revision_take(store, revision);
    }
    import->is_running = false;
    import->is_aborted = is_aborted;
    import->ended = import->floor = store->revision;
    return row_write(import, store);
}

/* Applies ABORT to the import with the id `run`, or to any running import if `run` is 0. */
static int abort_apply(struct state_import *import, struct store *store, uint64_t run,
                       struct state_result *result)
{
    if (!import->is_running) {
        return 0;
    }
    if (run != 0 && run != import->run) {
        return state_refuse(result, COMMAND_IMPORT_OVERTAKEN);
    }
    return end_apply(import, store, 0, true);
}

/* Applies KEYS or END, which must have the next step number of the current run. A repetition of the
 * last step succeeds without effect. */
static int numbered_apply(struct state_import *import, struct store *store,
                          const struct command_op *head, struct command_view keys,
                          struct state_result *result)
{
    const uint64_t number = bytes_little_endian_get((const char *)head->value + 8, 8);
    if (bytes_little_endian_get(head->value, 8) != import->run || import->is_aborted) {
        return state_refuse(result, COMMAND_IMPORT_OVERTAKEN);
    }
    if (number == import->number && number != 0) {
        return 0;
    }
    if (number != import->number + 1 || !import->is_running) {
        return state_refuse(result, COMMAND_IMPORT_OVERTAKEN);
    }
    if (head->expires_ms == COMMAND_IMPORT_END) {
        import->number = number;
        return end_apply(import, store, head->flags, false);
    }
    const int error = keys_apply(store, keys, &result->status);
    if (error != 0 || result->status != 0) {
        return error;
    }
    import->number = number;
    return row_write(import, store);
}

static int note_apply(struct state_copies *copies, struct store *store,
                      const struct command_op *head, uint64_t time_ms)
{
    struct state_copy copy = {.revision = head->flags,
                              .other_revision = bytes_little_endian_get(head->value, 8),
                              .time_ms = time_ms};
    memcpy(copy.name, head->key, head->key_len);
    return finished_copies_note(copies, store, &copy);
}

int import_apply(struct state_import *import, struct state_copies *copies, struct store *store,
                 struct command_view command, struct state_result *ret_result)
{
    struct command_op head = {0};
    (void)command_view_take(&command, &head);
    switch (head.expires_ms) {
    case COMMAND_IMPORT_RAISE:
        return raise_apply(import, store, head.flags, ret_result);
    case COMMAND_IMPORT_BEGIN:
        return begin_apply(import, store, &head, command.time_ms, ret_result);
    case COMMAND_IMPORT_NOTE:
        return note_apply(copies, store, &head, command.time_ms);
    case COMMAND_IMPORT_ABORT:
        return abort_apply(import, store, bytes_little_endian_get(head.value, 8), ret_result);
    default:
        return numbered_apply(import, store, &head, command, ret_result);
    }
}
