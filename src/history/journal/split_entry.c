/* Splits entries, joins them, and finds changes in their pieces. split_entry.h has the format.
 *
 * To split an entry:
 *
 * 1. Pair each operation of a large command with its change in the outcome.
 * 2. Sort the pairs by key, and cut them into pieces.
 * 3. Compress what is left.
 *
 * history.h defines the terms.
 */
#include "history/journal/split_entry.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "base/key.h"
#include "base/number.h"
#include "base/text.h"

#include <errno.h>
#include <lz4.h>
#include <stdlib.h>
#include <xxhash.h>

#define MAGIC UINT32_C(0x53564b54) /* "TKVS" */
/* The offset from which the head's checksum counts, and that of the list of pieces. */
#define HEAD_CHECKED 16
#define HEAD_PIECES  28
/* A larger entry is not split. The decoder allows twice as much, for slots and sizes. */
#define WHOLE_BYTES_MAX (64u << 20)

/* The stored size that a piece should have. Values that compress well thus get more neighbours, so
 * that they go on compressing well. */
#define PIECE_BYTES           (8u << 10)
#define PIECE_PLAIN_BYTES_MAX (32u << 10)
/* A piece is at least this many times as large as its first key, which bounds the head. */
#define PIECE_KEYS_MIN 32

/* The offset of a command's number of operations (command.h). */
#define COMMAND_COUNT_AT 2

static bool is_head_op(const struct command_op *op)
{
    return op->type == COMMAND_OP_REQUEST || op->type == COMMAND_OP_AUTHOR ||
           op->type == COMMAND_OP_NOTE;
}

/* Advances over the request, the author and the note. Counts n_ops down. */
static void head_ops_skip(struct command_view *command)
{
    while (command->n_ops > 0) {
        struct command_view next = *command;
        struct command_op op;
        command_view_next(&next, &op);
        if (!is_head_op(&op)) {
            return;
        }
        command->next_op = next.next_op;
        command->n_ops--;
    }
}

/* ---- Growing buffers ---- */

static void buffer_add_number(struct text *buffer, uint64_t number, size_t size)
{
    unsigned char bytes[sizeof(number)];
    bytes_little_endian_put(bytes, number, size);
    text_add(buffer, bytes, size);
}

static void buffer_add_varint(struct text *buffer, uint64_t number)
{
    char *end = text_room(buffer, BYTES_VARINT_MAX);
    if (end != NULL) {
        buffer->n += (size_t)((char *)bytes_varint_put(end, number) - end);
    }
}

/* Appends `plain` as an LZ4 block, and returns the block's size. */
static size_t buffer_add_compressed(struct text *buffer, const struct text *plain)
{
    const int bound = LZ4_compressBound((int)plain->n);
    buffer->failed |= plain->failed;
    char *end = text_room(buffer, (size_t)bound);
    if (end == NULL) {
        return 0;
    }
    const int n = LZ4_compress_default(plain->bytes, end, (int)plain->n, bound);
    buffer->n += (size_t)n;
    return (size_t)n;
}

/* ---- Splitting ---- */

/* An operation, and its change in the outcome. */
struct pair {
    const unsigned char *key, *op, *change;
    uint32_t key_len, op_bytes, change_bytes; /* change_bytes 0: the operation has no change */
    uint32_t number;
};

struct splitter {
    const struct split_entry_whole *whole;
    bool is_puts;
    struct outcome_reader outcome; /* At the next command's first change */
    struct command_view command;   /* The command being split, */
    uint32_t number;               /* its index in the entry, */
    struct pair *pairs;            /* and its operations */
    size_t pairs_capacity;
    struct text head, pieces, rest, plain;
    uint32_t n_slots;
    struct pair last_slot;
    size_t piece_bytes; /* The plain size at which the next piece ends */
};

/* Advances over the next change of the outcome, if the command has made it. Unless `op` is NULL, it
 * must also have this operation's key. Returns whether it has advanced. */
static bool change_skip(struct splitter *splitter, const struct command_op *op)
{
    struct outcome_reader outcome = splitter->outcome;
    struct outcome_change change = {0};
    if (splitter->is_puts) {
        return op != NULL && outcome_next_put(&splitter->outcome, UINT64_MAX, &change.put) == 0;
    }
    if (outcome_next(&outcome, &change) != 0 || change.command != splitter->number ||
        (op != NULL && key_compare(change.key, change.key_len, op->key, op->key_len) != 0)) {
        return false;
    }
    splitter->outcome = outcome;
    return true;
}

/* Fills splitter->pairs, and advances over the command's changes. A pair has no key unless its
 * operation is a put or a delete. Returns whether the command should be split. */
static bool pairs_make(struct splitter *splitter)
{
    struct command_view command = splitter->command;
    bool is_simple = command.type == COMMAND_WRITE || command.type == COMMAND_TXN;
    size_t n_changes = 0;
    for (uint32_t i = 0; i < command.n_ops; i++) {
        struct pair *pair = &splitter->pairs[i];
        struct command_op op;
        *pair =
            (struct pair){.op = command.next_op, .change = splitter->outcome.rest.at, .number = i};
        command_view_next(&command, &op);
        is_simple &= op.type != COMMAND_OP_DELETE_RANGE;
        if (command_op_puts(&op) || op.type == COMMAND_OP_DELETE) {
            n_changes += change_skip(splitter, &op);
            pair->key = op.key;
            pair->key_len = (uint32_t)op.key_len;
            pair->op_bytes = (uint32_t)(command.next_op - pair->op);
            pair->change_bytes = (uint32_t)(splitter->outcome.rest.at - pair->change);
        }
    }
    while (change_skip(splitter, NULL)) {
        is_simple = false;
    }
    return is_simple && n_changes >= SPLIT_ENTRY_CHANGES_MIN;
}

static int pairs_compare(const void *a, const void *b)
{
    const struct pair *x = a, *y = b;
    return key_compare(x->key, x->key_len, y->key, y->key_len);
}

/* Sorts the pairs by key, and keeps those for the pieces. Returns their number. */
static size_t pairs_choose(struct pair *pairs, size_t n)
{
    size_t n_keyed = 0, n_chosen = 0;
    for (size_t i = 0; i < n; i++) {
        if (pairs[i].key != NULL) {
            pairs[n_keyed++] = pairs[i];
        }
    }
    qsort(pairs, n_keyed, sizeof(*pairs), pairs_compare);
    bool equals_previous = false;
    for (size_t i = 0; i < n_keyed; i++) {
        const bool equals_next = i + 1 < n_keyed && pairs_compare(&pairs[i], &pairs[i + 1]) == 0;
        if (!equals_previous && !equals_next && pairs[i].change_bytes > 0) {
            pairs[n_chosen++] = pairs[i];
        }
        equals_previous = equals_next;
    }
    return n_chosen;
}

/* Writes the plain piece with these pairs into splitter->plain. */
static void piece_encode(struct splitter *splitter, const struct pair *pairs, size_t n)
{
    const struct command_view *command = &splitter->command;
    struct text *plain = &splitter->plain;
    struct command_view after_head = *command;
    head_ops_skip(&after_head);
    const size_t head_ops_bytes = (size_t)(after_head.next_op - command->next_op);
    size_t bytes = COMMAND_HEAD_BYTES + head_ops_bytes + command->signature_bytes;
    for (size_t i = 0; i < n; i++) {
        bytes += pairs[i].op_bytes;
    }
    unsigned char header[COMMAND_HEAD_BYTES];
    memcpy(header, command->next_op - sizeof(header), sizeof(header));
    bytes_little_endian_put(header + COMMAND_COUNT_AT, command->n_ops - after_head.n_ops + n, 2);

    plain->n = 0;
    buffer_add_number(plain, splitter->is_puts, 1);
    buffer_add_number(plain, splitter->n_slots, 4);
    buffer_add_number(plain, bytes, 4);
    text_add(plain, header, sizeof(header));
    text_add(plain, command->next_op, head_ops_bytes);
    for (size_t i = 0; i < n; i++) {
        text_add(plain, pairs[i].op, pairs[i].op_bytes);
    }
    text_add(plain, command->signature, command->signature_bytes);
    for (size_t i = 0; i < n; i++) {
        buffer_add_varint(plain, pairs[i].number);
        buffer_add_varint(plain, pairs[i].change_bytes);
        text_add(plain, pairs[i].change, pairs[i].change_bytes);
    }
}

/* Moves these pairs from the rest into a new piece. */
static void piece_add(struct splitter *splitter, const struct pair *pairs, size_t n)
{
    const struct split_entry_whole *whole = splitter->whole;
    struct text *head = &splitter->head, *pieces = &splitter->pieces;
    piece_encode(splitter, pairs, n);
    const size_t bytes = buffer_add_compressed(pieces, &splitter->plain);
    if (bytes == 0) {
        return;
    }
    buffer_add_number(head, bytes, 4);
    buffer_add_number(head, splitter->plain.n, 4);
    buffer_add_number(head, XXH3_64bits(pieces->bytes + pieces->n - bytes, bytes), 8);
    buffer_add_number(head, splitter->number, 4);
    buffer_add_number(head, pairs[0].key_len, 2);
    text_add(head, pairs[0].key, pairs[0].key_len);
    splitter->piece_bytes =
        number_min(PIECE_BYTES * splitter->plain.n / bytes, PIECE_PLAIN_BYTES_MAX);

    char *entry = splitter->rest.bytes, *outcome = entry + whole->entry_bytes;
    for (size_t i = 0; i < n; i++) {
        memset(entry + (pairs[i].op - whole->entry), 0, pairs[i].op_bytes);
        memset(outcome + (pairs[i].change - whole->outcome), 0, pairs[i].change_bytes);
    }
}

/* Adds the slots and the pieces of a command whose pairs are made. */
static void command_split(struct splitter *splitter)
{
    struct pair *pairs = splitter->pairs;
    for (size_t i = 0; i < splitter->command.n_ops; i++) {
        buffer_add_varint(&splitter->rest, (uint64_t)(pairs[i].op - splitter->last_slot.op));
        buffer_add_varint(&splitter->rest,
                          (uint64_t)(pairs[i].change - splitter->last_slot.change));
        splitter->last_slot = pairs[i];
    }
    const size_t n = pairs_choose(pairs, splitter->command.n_ops);
    for (size_t first = 0, end = 0; first < n; first = end) {
        const size_t wanted =
            number_max(splitter->piece_bytes, (size_t)PIECE_KEYS_MIN * pairs[first].key_len);
        for (size_t bytes = 0; end < n && bytes < wanted; end++) {
            bytes += pairs[end].op_bytes + pairs[end].change_bytes;
        }
        piece_add(splitter, pairs + first, end - first);
    }
    splitter->n_slots += (uint32_t)splitter->command.n_ops;
}

/* Leaves the whole payload in splitter->head, unless no piece was made. */
static int entry_split(struct splitter *splitter, struct command_entry_view entry, uint64_t volume)
{
    const struct split_entry_whole *whole = splitter->whole;
    struct text *head = &splitter->head;
    text_add(head, (unsigned char[HEAD_PIECES]){0}, HEAD_PIECES);
    (void)text_room(&splitter->rest, whole->entry_bytes + whole->outcome_bytes);
    text_add(&splitter->rest, whole->entry, whole->entry_bytes);
    text_add(&splitter->rest, whole->outcome, whole->outcome_bytes);
    if (splitter->rest.failed) {
        return -ENOMEM;
    }
    for (; splitter->number < entry.count; splitter->number++) {
        command_entry_view_next(&entry, &splitter->command);
        if (!array_reserve(&splitter->pairs, &splitter->pairs_capacity, splitter->command.n_ops)) {
            return -ENOMEM;
        }
        if (pairs_make(splitter)) {
            command_split(splitter);
        }
    }
    const size_t head_bytes = head->n;
    head->failed |= splitter->pieces.failed;
    text_add(head, splitter->pieces.bytes, splitter->pieces.n);
    (void)buffer_add_compressed(head, &splitter->rest);
    if (head->failed) {
        return -ENOMEM;
    }
    bytes_little_endian_put(head->bytes, MAGIC, 4);
    bytes_little_endian_put(head->bytes + 4, head_bytes, 4);
    bytes_little_endian_put(head->bytes + HEAD_CHECKED, whole->entry_bytes, 4);
    bytes_little_endian_put(head->bytes + HEAD_CHECKED + 4, whole->outcome_bytes, 4);
    bytes_little_endian_put(head->bytes + HEAD_CHECKED + 8, splitter->rest.n, 4);
    const uint64_t checksum =
        XXH3_64bits_withSeed(head->bytes + HEAD_CHECKED, head_bytes - HEAD_CHECKED, volume);
    bytes_little_endian_put(head->bytes + 8, checksum, 8);
    return 0;
}

int split_entry_make(const struct split_entry_whole *whole, uint64_t volume, void **ret_payload,
                     size_t *ret_bytes)
{
    struct splitter splitter = {.whole = whole,
                                .last_slot = {.op = whole->entry, .change = whole->outcome},
                                .piece_bytes = PIECE_BYTES};
    struct command_entry_view entry;
    *ret_payload = NULL;
    if (whole->entry_bytes + whole->outcome_bytes > WHOLE_BYTES_MAX) {
        return 0;
    }
    if (command_entry_decode(whole->entry, whole->entry_bytes, &entry) != 0 ||
        outcome_open(whole->outcome, whole->outcome_bytes, &splitter.outcome) != 0) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (!splitter.outcome.has_puts) {
        return 0;
    }
    splitter.is_puts = !outcome_is_needed(entry);
    const int error = entry_split(&splitter, entry, volume);
    if (error == 0 && splitter.pieces.n > 0) {
        *ret_payload = splitter.head.bytes;
        *ret_bytes = splitter.head.n;
    } else {
        free(splitter.head.bytes);
    }
    free(splitter.pairs);
    free(splitter.pieces.bytes);
    free(splitter.rest.bytes);
    free(splitter.plain.bytes);
    return error;
}

/* ---- Reading the head ---- */

size_t split_entry_head_bytes(const void *payload, size_t n)
{
    struct bytes_reader in = bytes_reader_of(payload, n);
    const uint64_t magic = bytes_get(&in, 4), bytes = bytes_get(&in, 4);
    return !in.failed && magic == MAGIC && bytes >= HEAD_PIECES && bytes <= WHOLE_BYTES_MAX ? bytes
                                                                                            : 0;
}

bool split_entry_head_is_sound(const void *head, size_t bytes, uint64_t volume)
{
    const unsigned char *at = head;
    return bytes_little_endian_get(at + 8, 8) ==
           XXH3_64bits_withSeed(at + HEAD_CHECKED, bytes - HEAD_CHECKED, volume);
}

/* A cursor over the pieces that a head lists. */
struct listing {
    struct bytes_reader in;
    struct split_entry_piece piece;
    const void *key; /* The piece's first key */
    size_t key_len;
};

static struct listing listing_begin(const unsigned char *head, size_t bytes)
{
    return (struct listing){.in = bytes_reader_of(head + HEAD_PIECES, bytes - HEAD_PIECES),
                            .piece.offset = bytes};
}

/* Returns false at the end. piece.offset is then that of the rest. */
static bool listing_next(struct listing *listing)
{
    struct split_entry_piece *piece = &listing->piece;
    piece->offset += piece->stored_bytes;
    piece->stored_bytes = bytes_get(&listing->in, 4);
    piece->plain_bytes = bytes_get(&listing->in, 4);
    piece->checksum = bytes_get(&listing->in, 8);
    piece->command = bytes_get(&listing->in, 4);
    listing->key_len = bytes_get(&listing->in, 2);
    listing->key = bytes_take(&listing->in, listing->key_len);
    return !listing->in.failed && piece->stored_bytes <= 2 * WHOLE_BYTES_MAX;
}

bool split_entry_piece_find(const void *head, size_t bytes, const struct tree_row *row,
                            struct split_entry_piece *ret_piece)
{
    bool is_found = false;
    for (struct listing listing = listing_begin(head, bytes); listing_next(&listing);) {
        if (listing.piece.command != row->command / 2) {
            continue;
        }
        if (key_compare(listing.key, listing.key_len, row->key, row->key_len) > 0) {
            break;
        }
        *ret_piece = listing.piece;
        is_found = true;
    }
    return is_found;
}

/* ---- Reading pieces ---- */

/* Decompresses an LZ4 block of exactly `plain_bytes` into a growing array. */
static int block_decompress(const void *stored, size_t stored_bytes, size_t plain_bytes,
                            unsigned char **plain, size_t *capacity)
{
    if (plain_bytes == 0 || number_max(plain_bytes, stored_bytes) > 2 * WHOLE_BYTES_MAX) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (plain_bytes > *capacity && !array_resize(plain, plain_bytes)) {
        return -ENOMEM;
    }
    *capacity = number_max(*capacity, plain_bytes);
    const int n = LZ4_decompress_safe(stored, (char *)*plain, (int)stored_bytes, (int)plain_bytes);
    return n == (int)plain_bytes ? 0 : DAMAGE_FOUND(-EBADMSG);
}

static int piece_decode(struct split_entry_reader *reader, const struct split_entry_piece *piece,
                        const void *stored)
{
    reader->is_open = false;
    const int error = block_decompress(stored, piece->stored_bytes, piece->plain_bytes,
                                       &reader->plain, &reader->plain_capacity);
    if (error != 0) {
        return error;
    }
    struct bytes_reader in = bytes_reader_of(reader->plain, piece->plain_bytes);
    reader->is_puts = bytes_get(&in, 1) != 0;
    reader->first_slot = (uint32_t)bytes_get(&in, 4);
    const size_t bytes = bytes_get(&in, 4);
    const void *command = bytes_take(&in, bytes);
    if (in.failed || command_decode(command, bytes, &reader->command) != 0) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    reader->number = piece->command;
    reader->ops = reader->command;
    head_ops_skip(&reader->ops);
    reader->changes = in;
    reader->is_open = true;
    return 0;
}

int split_entry_piece_open(struct split_entry_reader *reader, const struct split_entry_piece *piece,
                           const void *stored)
{
    if (XXH3_64bits(stored, piece->stored_bytes) != piece->checksum) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    return piece_decode(reader, piece, stored);
}

/* Takes the open piece's next pair. Returns false at its end, and at damage. */
static bool pair_next(struct split_entry_reader *reader, struct pair *ret_pair)
{
    struct command_op op;
    if (reader->ops.n_ops == 0) {
        return false;
    }
    ret_pair->op = reader->ops.next_op;
    command_view_next(&reader->ops, &op);
    reader->ops.n_ops--;
    ret_pair->op_bytes = (uint32_t)(reader->ops.next_op - ret_pair->op);
    ret_pair->key = op.key;
    ret_pair->key_len = (uint32_t)op.key_len;
    ret_pair->number = (uint32_t)bytes_get_varint(&reader->changes);
    ret_pair->change_bytes = (uint32_t)bytes_get_varint(&reader->changes);
    ret_pair->change = bytes_take(&reader->changes, ret_pair->change_bytes);
    return !reader->changes.failed;
}

/* Decodes the pair's change. Returns false unless the operation and the change are the row's. */
static bool change_decode(const struct split_entry_reader *reader, const struct pair *pair,
                          const struct tree_row *row, struct split_entry_change *ret_change)
{
    struct outcome_reader outcome = {.rest = bytes_reader_of(pair->change, pair->change_bytes),
                                     .has_puts = true};
    struct outcome_change change = {.revision = row->revision};
    struct command_op op;
    command_view_next(&(struct command_view){.next_op = pair->op}, &op);
    int error;
    if (reader->is_puts) {
        error = outcome_next_put(&outcome, row->revision, &change.put);
    } else {
        error = outcome_next(&outcome, &change);
    }
    *ret_change = (struct split_entry_change){reader->command, pair->op, pair->number, change.put};
    return error == 0 && change.revision == row->revision &&
           change.deleted == tree_row_is_delete(row) && change.deleted != command_op_puts(&op);
}

bool split_entry_change_find(struct split_entry_reader *reader, const struct tree_row *row,
                             struct split_entry_change *ret_change)
{
    struct pair pair;
    if (!reader->is_open || reader->number != row->command / 2) {
        return false;
    }
    while (pair_next(reader, &pair)) {
        const int order = key_compare(pair.key, pair.key_len, row->key, row->key_len);
        if (order >= 0) {
            return order == 0 && change_decode(reader, &pair, row, ret_change);
        }
    }
    return false;
}

/* ---- Joining ---- */

struct slot {
    uint32_t op, change; /* Offsets in the entry and in the outcome */
};

struct joiner {
    size_t entry_bytes, outcome_bytes;
    struct slot *slots;
    size_t n_slots;
};

static int slots_decode(struct joiner *joiner, struct bytes_reader in)
{
    joiner->slots = malloc((bytes_left(&in) / 2 + 1) * sizeof(*joiner->slots));
    if (joiner->slots == NULL) {
        return -ENOMEM;
    }
    for (struct slot slot = {0}; bytes_left(&in) > 0;) {
        slot.op += (uint32_t)bytes_get_varint(&in);
        slot.change += (uint32_t)bytes_get_varint(&in);
        if (in.failed) {
            return DAMAGE_FOUND(-EBADMSG);
        }
        joiner->slots[joiner->n_slots++] = slot;
    }
    return 0;
}

/* Copies the open piece's pairs to their places in reader->joined. */
static int piece_join(struct split_entry_reader *reader, const struct joiner *joiner)
{
    for (struct pair pair; pair_next(reader, &pair);) {
        const size_t number = (size_t)reader->first_slot + pair.number;
        if (number >= joiner->n_slots) {
            return DAMAGE_FOUND(-EBADMSG);
        }
        const struct slot slot = joiner->slots[number];
        if ((size_t)slot.op + pair.op_bytes > joiner->entry_bytes ||
            (size_t)slot.change + pair.change_bytes > joiner->outcome_bytes) {
            return DAMAGE_FOUND(-EBADMSG);
        }
        memcpy(reader->joined + slot.op, pair.op, pair.op_bytes);
        memcpy(reader->joined + joiner->entry_bytes + slot.change, pair.change, pair.change_bytes);
    }
    return reader->changes.failed ? DAMAGE_FOUND(-EBADMSG) : 0;
}

/* Decompresses the rest into reader->joined, and decodes its slots. */
static int rest_decode(struct split_entry_reader *reader, const unsigned char *payload,
                       size_t bytes, struct listing listing, struct joiner *joiner)
{
    joiner->entry_bytes = bytes_little_endian_get(payload + HEAD_CHECKED, 4);
    joiner->outcome_bytes = bytes_little_endian_get(payload + HEAD_CHECKED + 4, 4);
    const size_t rest_bytes = bytes_little_endian_get(payload + HEAD_CHECKED + 8, 4);
    const size_t slots_at = joiner->entry_bytes + joiner->outcome_bytes;
    while (listing_next(&listing)) {
    }
    const size_t offset = listing.piece.offset;
    if (offset > bytes || slots_at > rest_bytes) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    const int error = block_decompress(payload + offset, bytes - offset, rest_bytes,
                                       &reader->joined, &reader->joined_capacity);
    if (error != 0) {
        return error;
    }
    return slots_decode(joiner, bytes_reader_of(reader->joined + slots_at, rest_bytes - slots_at));
}

int split_entry_join(struct split_entry_reader *reader, const void *payload, size_t bytes,
                     struct split_entry_whole *ret_whole)
{
    const size_t head_bytes = split_entry_head_bytes(payload, bytes);
    if (head_bytes == 0 || head_bytes > bytes) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    struct listing listing = listing_begin(payload, head_bytes);
    struct joiner joiner = {0};
    int error = rest_decode(reader, payload, bytes, listing, &joiner);
    while (error == 0 && listing_next(&listing)) {
        error = piece_decode(reader, &listing.piece,
                             (const unsigned char *)payload + listing.piece.offset);
        if (error == 0) {
            error = piece_join(reader, &joiner);
        }
    }
    free(joiner.slots);
    if (error == 0) {
        *ret_whole = (struct split_entry_whole){reader->joined, reader->joined + joiner.entry_bytes,
                                                joiner.entry_bytes, joiner.outcome_bytes};
    }
    return error;
}

void split_entry_reader_close(struct split_entry_reader *reader)
{
    free(reader->joined);
    free(reader->plain);
}
