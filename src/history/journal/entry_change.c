/* Finds one key's change in an entry of a volume: see volume_entry_change in volume.h.
 *
 * A piece of a split entry (split_entry.h) has the change ready. Otherwise:
 *
 * 1. Load the entry, and find the command. The reader remembers where each command begins.
 * 2. Replay the command's operations and its outcome for the key.
 * 3. Fill in the change from the key's last put or delete.
 *
 * A large command that is asked for repeatedly gets a hash table of its keys. So reading all
 * changes of an entry takes linear time, in any order. A row that does not match its entry counts
 * as damage.
 *
 * history.h defines the terms.
 */
#include "history/journal/volume.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "base/key.h"
#include "history/journal/filter.h"
#include "state/command/packed_put.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

/* A command with more than TABLE_OPS operations gets a hash table once it is asked for TABLE_ASKS
 * times in a row. */
#define TABLE_OPS  8
#define TABLE_ASKS 3
/* If a command has a request id, an author or a note, these are among its first HEAD_OPS
 * operations. */
#define HEAD_OPS      3
#define SLOTS_PER_KEY 4

struct entry_mark {
    const unsigned char *command, *outcome;
};

/* What a command does to a key. */
struct entry_key {
    const void *key;
    const unsigned char *put_op; /* The last put; NULL: there is none */
    uint32_t key_len;
    uint32_t put_number, end_number; /* Indexes of the last put, and of the first delete after it */
    bool is_gone;
    /* is_changed: the outcome has a change of the key. is_new: the first such change has created
     * the key. */
    bool is_changed, is_new;
    struct outcome_put put;
};

/* ---- Locating a command in its log entry ---- */

/* A position in the entry: a command, and its part of the outcome. */
struct cursor {
    uint64_t number;
    struct command_view command;
    struct outcome_reader outcome;
};

/* Points the cursor at command `number`. Returns where the next command begins. */
static const unsigned char *cursor_set(const struct volume_entry_reader *reader, size_t number,
                                       struct cursor *ret_cursor)
{
    assert(number < reader->n_marks);
    struct command_entry_view entry = {.next = reader->marks[number].command};
    command_entry_view_next(&entry, &ret_cursor->command);
    ret_cursor->number = number;
    ret_cursor->outcome = reader->outcome;
    ret_cursor->outcome.rest.at = reader->marks[number].outcome;
    return entry.next;
}

/* Reads the command's next change from the outcome. Returns 0, TIERS_NOT_FOUND after the command's
 * last change, or an error of outcome_next. Must not be called for an entry with only plain puts.
 */
static int change_next(struct volume_entry_reader *reader, struct cursor *cursor,
                       struct outcome_change *ret_change)
{
    assert(!reader->is_puts);
    struct outcome_reader outcome = cursor->outcome;
    const int error = outcome_next(&outcome, ret_change);
    reader->n_steps++;
    if (error != 0 || ret_change->command != cursor->number) {
        return error != 0 ? error : TIERS_NOT_FOUND;
    }
    cursor->outcome = outcome;
    return 0;
}

/* Records where each command begins, up to command `number`. */
static int marks_extend(struct volume_entry_reader *reader, size_t number)
{
    assert(number < reader->entry.count);
    if (!array_reserve(&reader->marks, &reader->marks_capacity, number + 1)) {
        return -ENOMEM;
    }
    if (reader->n_marks == 0) {
        reader->marks[reader->n_marks++] =
            (struct entry_mark){reader->entry.next, reader->outcome.rest.at};
    }
    while (reader->n_marks <= number) {
        struct cursor cursor;
        struct outcome_change change;
        const unsigned char *next = cursor_set(reader, reader->n_marks - 1, &cursor);
        int error = 0;
        for (size_t i = 0; error == 0 && (!reader->is_puts || i < cursor.command.n_ops); i++) {
            if (reader->is_puts) {
                error = outcome_next_put(&cursor.outcome, UINT64_MAX, &change.put);
            } else {
                error = change_next(reader, &cursor, &change);
            }
        }
        if (error == TIERS_CORRUPT) {
            return DAMAGE_FOUND(-EBADMSG);
        }
        reader->n_steps++;
        reader->marks[reader->n_marks++] = (struct entry_mark){next, cursor.outcome.rest.at};
    }
    return 0;
}

/* ---- Computing a command's effects on keys ---- */

/* The keys for which replay_command records a command's effects. They are sorted if the command
 * deletes a range. If a key is listed twice, its first element is used. */
struct keys {
    struct entry_key *keys;
    size_t n;
    uint32_t *slots; /* The hash table: a key's index plus 1. Not needed for a single key */
};

static int order_of(const struct entry_key *key, const void *other, size_t other_len)
{
    return key_compare(key->key, key->key_len, other, other_len);
}

static int keys_compare(const void *a, const void *b)
{
    const struct entry_key *other = b;
    return order_of(a, other->key, other->key_len);
}

static bool is_before(const void *key, const void *other)
{
    return keys_compare(key, other) < 0;
}

/* Returns the key's slot, or the empty slot where it belongs. */
static uint32_t *slot_find(struct keys keys, const void *key, size_t key_len)
{
    const size_t n_slots = SLOTS_PER_KEY * keys.n;
    size_t at = (filter_hash(key, key_len) >> 32) * n_slots >> 32;
    while (keys.slots[at] != 0 && order_of(&keys.keys[keys.slots[at] - 1], key, key_len) != 0) {
        at = at + 1 < n_slots ? at + 1 : 0;
    }
    return keys.slots + at;
}

static struct entry_key *key_find(struct keys keys, const void *key, size_t key_len)
{
    const uint32_t slot = keys.n > 1 ? *slot_find(keys, key, key_len)
                                     : keys.n == 1 && order_of(keys.keys, key, key_len) == 0;
    return slot != 0 ? &keys.keys[slot - 1] : NULL;
}

static void delete_note(struct entry_key *key, uint32_t number)
{
    key->end_number = key->is_gone ? key->end_number : number;
    key->is_gone = true;
}

/* Records one change from the outcome. For a delete, put->version is 0. */
static void change_note(struct entry_key *key, const struct outcome_put *put)
{
    key->is_new = key->is_changed ? key->is_new : put->version == 1;
    key->is_changed = true;
    key->put = *put;
}

static void range_note(struct keys keys, const struct command_op *op, uint32_t number)
{
    const struct entry_key from = {.key = op->key, .key_len = (uint32_t)op->key_len};
    for (size_t i = array_count_before(keys.keys, keys.n, is_before, &from);
         i < keys.n &&
         (op->value_len == 0 || order_of(&keys.keys[i], op->value, op->value_len) < 0);
         i++) {
        delete_note(&keys.keys[i], number);
    }
}

/* Records what the command at `revision` does to these keys. The last operation on a key counts. */
static int replay_command(struct volume_entry_reader *reader, struct cursor cursor,
                          uint64_t revision, struct keys keys)
{
    struct outcome_change change = {0};
    bool has_puts = false;
    int error = 0;
    reader->n_steps += cursor.command.n_ops;
    for (uint32_t i = 0; i < cursor.command.n_ops && error != TIERS_CORRUPT; i++) {
        const unsigned char *at = cursor.command.next_op;
        struct command_op op;
        command_view_next(&cursor.command, &op);
        struct entry_key *key = key_find(keys, op.key, op.key_len);
        if (reader->is_puts) {
            error = outcome_next_put(&cursor.outcome, revision, &change.put);
        }
        if (op.type == COMMAND_OP_DELETE_RANGE) {
            range_note(keys, &op, i);
        } else if (key != NULL && op.type == COMMAND_OP_DELETE) {
            delete_note(key, i);
        } else if (key != NULL && command_op_puts(&op)) {
            key->put_op = at;
            key->put_number = key->end_number = i;
            key->is_gone = false;
            has_puts = true;
            if (reader->is_puts) {
                change_note(key, &change.put);
            }
        }
    }
    while (!reader->is_puts && has_puts && (error = change_next(reader, &cursor, &change)) == 0) {
        struct entry_key *key = key_find(keys, change.key, change.key_len);
        if (key != NULL) {
            change_note(key, &change.put);
        }
    }
    return error == TIERS_CORRUPT ? DAMAGE_FOUND(-EBADMSG) : 0;
}

/* ---- Building the hash table of a large command's keys ---- */

static int table_add(struct volume_entry_reader *reader, const void *key, size_t key_len)
{
    if (!array_reserve(&reader->keys, &reader->keys_capacity, reader->n_keys + 1)) {
        return -ENOMEM;
    }
    reader->keys[reader->n_keys++] = (struct entry_key){.key = key, .key_len = (uint32_t)key_len};
    return 0;
}

/* Collects the command's keys from the outcome, which includes the keys of deleted ranges. If the
 * outcome names none, takes them from the operations. */
static int table_collect(struct volume_entry_reader *reader, struct cursor cursor)
{
    struct outcome_change change;
    int error = 0;
    while (error == 0 && !reader->is_puts && change_next(reader, &cursor, &change) == 0) {
        error = table_add(reader, change.key, change.key_len);
    }
    const size_t n_ops = reader->n_keys == 0 ? cursor.command.n_ops : 0;
    for (size_t i = 0; i < n_ops && error == 0; i++) {
        struct command_op op;
        command_view_next(&cursor.command, &op);
        error = table_add(reader, op.key, op.key_len);
    }
    return error;
}

static bool deletes_range(struct command_view command)
{
    struct command_op op = {0};
    for (size_t i = 0; i < command.n_ops && op.type != COMMAND_OP_DELETE_RANGE; i++) {
        command_view_next(&command, &op);
    }
    return op.type == COMMAND_OP_DELETE_RANGE;
}

static int table_make(struct volume_entry_reader *reader, const struct cursor *cursor,
                      uint64_t revision)
{
    int error = table_collect(reader, *cursor);
    reader->slots = calloc(SLOTS_PER_KEY * reader->n_keys + 1, sizeof(*reader->slots));
    const struct keys keys = {reader->keys, reader->n_keys, reader->slots};
    error = reader->slots != NULL ? error : -ENOMEM;
    if (error == 0) {
        if (deletes_range(cursor->command)) {
            qsort(keys.keys, keys.n, sizeof(*keys.keys), keys_compare);
        }
        for (uint32_t i = (uint32_t)keys.n; i > 0; i--) {
            *slot_find(keys, keys.keys[i - 1].key, keys.keys[i - 1].key_len) = i;
        }
        error = replay_command(reader, *cursor, revision, keys);
    }
    reader->n_keys = error == 0 ? keys.n : 0;
    return error;
}

static void table_drop(struct volume_entry_reader *reader)
{
    free(reader->keys);
    free(reader->slots);
    reader->keys = NULL;
    reader->slots = NULL;
    reader->n_keys = reader->keys_capacity = 0;
    reader->n_asks = 0;
}

/* Finds what the command does to the row's key: from the hash table, or else by a pass through the
 * command. */
static int key_get(struct volume_entry_reader *reader, const struct cursor *cursor,
                   const struct tree_row *row, struct entry_key *ret_key)
{
    if (reader->asked != cursor->number) {
        reader->asked = cursor->number;
        table_drop(reader);
    }
    if (cursor->command.n_ops > TABLE_OPS && ++reader->n_asks == TABLE_ASKS) {
        const int error = table_make(reader, cursor, row->revision);
        if (error != 0) {
            return error;
        }
    }
    const struct entry_key *known = key_find(
        (struct keys){reader->keys, reader->n_keys, reader->slots}, row->key, row->key_len);
    if (known != NULL) {
        *ret_key = *known;
        return 0;
    }
    *ret_key = (struct entry_key){.key = row->key, .key_len = (uint32_t)row->key_len};
    return replay_command(reader, *cursor, row->revision, (struct keys){ret_key, 1, NULL});
}

/* ---- Filling in the change for the caller ---- */

static void head_read(struct command_view command, struct volume_entry_change *change)
{
    (void)command_signature_read(&command, &change->signature);
    for (size_t i = 0; command.type == COMMAND_TXN && i < command.n_ops && i < HEAD_OPS; i++) {
        struct command_op op;
        command_view_next(&command, &op);
        if (op.type == COMMAND_OP_AUTHOR) {
            change->author = op.key;
            change->author_len = op.key_len;
        } else if (op.type == COMMAND_OP_NOTE) {
            change->note = op.key;
            change->note_len = op.key_len;
        }
    }
}

/* Fills in the row's change from what its command has done to the key. `has_puts` tells whether the
 * outcome has the metadata of puts. */
static void change_fill(const struct tree_row *row, struct command_view command,
                        const struct entry_key *key, bool has_puts,
                        struct volume_entry_change *ret_change)
{
    const bool deleted = tree_row_is_delete(row);
    *ret_change = (struct volume_entry_change){
        .op = {.type = COMMAND_OP_DELETE, .key = row->key, .key_len = row->key_len},
        .number = deleted ? key->end_number : key->put_number,
        .is_new = key->is_new,
        .time_ms = command.time_ms,
        .command = command};
    head_read(command, ret_change);
    if (deleted) {
        return;
    }
    command_view_next(&(struct command_view){.next_op = key->put_op}, &ret_change->op);
    if (has_puts) {
        ret_change->put = key->put;
        ret_change->op.flags = key->put.flags;
        if ((ret_change->op.options & COMMAND_KEEP_EXPIRY) != 0) {
            ret_change->op.expires_ms = key->put.expires_ms;
        }
    }
}

/* Gives a packed put its plain value, unless the reader leaves values packed. */
static int put_unpack(struct volume_entry_reader *reader, struct command_op *op)
{
    if (op->packed == NULL || reader->leaves_packed) {
        return 0;
    }
    if (reader->dictionary == NULL) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (!array_reserve(&reader->unpacked, &reader->unpacked_capacity,
                       TIERS_FRAME_VALUE_BYTES_MAX)) {
        return -ENOMEM;
    }
    return volume_error(command_op_unpack(op, reader->dictionary, reader->unpacked));
}

static int whole_entry_change(struct volume_entry_reader *reader, const struct volume *volume,
                              const struct tree_row *row, struct volume_entry_change *ret_change)
{
    struct cursor cursor;
    struct entry_key key;
    int error = volume_entry_load(reader, volume, row->position);
    if (error != 0) {
        return error;
    }
    if (row->command / 2 >= reader->entry.count) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (reader->n_marks == 0) { /* The reader has loaded another entry */
        table_drop(reader);
    }
    if ((error = marks_extend(reader, row->command / 2)) != 0) {
        return error;
    }
    (void)cursor_set(reader, row->command / 2, &cursor);
    error = key_get(reader, &cursor, row, &key);
    if (error != 0) {
        return error;
    }
    if (!tree_row_is_delete(row) && key.put_op == NULL) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    change_fill(row, cursor.command, &key, reader->outcome.has_puts, ret_change);
    return put_unpack(reader, &ret_change->op);
}

int volume_entry_change(struct volume_entry_reader *reader, const struct volume *volume,
                        const struct tree_row *row, struct volume_entry_change *ret_change)
{
    struct split_entry_change found;
    const int error = volume_entry_piece_read(reader, volume, row, &found);
    if (error == -ENOENT) {
        return whole_entry_change(reader, volume, row, ret_change);
    }
    if (error != 0) {
        return error;
    }
    struct entry_key key = {
        .put_op = found.op, .put_number = found.number, .end_number = found.number};
    change_note(&key, &found.put);
    change_fill(row, found.command, &key, true, ret_change);
    return 0;
}
