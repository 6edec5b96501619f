/* Encodes and decodes commands and log entries; command.h has the format. The functions are pure,
 * and any thread may call them.
 *
 * command_size checks the input of the encoder once. The decoder checks every fixed byte, and
 * compares every length with the remaining bytes. So it finds damage before anything is applied.
 */
#include "state/command/codec.h"

#include "base/bytes.h"
#include "state/command/signature.h"
#include "tiers/frames.h"

#include <assert.h>
#include <string.h>

#define ENTRY_HEAD_BYTES  8
#define LENGTH_BYTES      4
#define OP_HEAD_BYTES     24
#define LEASE_BYTES       8
#define COMMAND_BYTES_MAX (UINT32_C(1) << 30)

void command_id_encode(uint64_t id, unsigned char ret_key[static COMMAND_ID_BYTES])
{
    bytes_big_endian_put(ret_key, id, COMMAND_ID_BYTES);
}

uint64_t command_id_decode(const unsigned char *key)
{
    return bytes_big_endian_get(key, COMMAND_ID_BYTES);
}

bool command_padding_valid(const unsigned char *bytes, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (bytes[i] != 0) {
            return false;
        }
    }
    return true;
}

/* ---- Validation, shared by the encoder and the decoder ---- */

static bool op_plain(const struct command_op *op)
{
    return op->options == 0 && op->lease == 0;
}

static bool op_has_only_key(const struct command_op *op)
{
    return op_plain(op) && op->value_len == 0 && op->flags == 0 && op->expires_ms == 0;
}

static bool op_of_write(const struct command_op *op)
{
    return op->type == COMMAND_OP_PUT ? op_plain(op)
                                      : op->type == COMMAND_OP_DELETE && op_has_only_key(op);
}

/* Whether the operation is valid in a command whose key is an id of 8 bytes, such as the id of a
 * member or a lease. */
static bool op_of_id(enum command_type type, const struct command_op *op)
{
    bool deletes =
        type == COMMAND_MEMBER_REMOVE || type == COMMAND_LEASE_END || type == COMMAND_COMPACT;
    if (op->key_len != COMMAND_ID_BYTES || command_id_decode(op->key) == 0 || !op_plain(op) ||
        op->type != (deletes ? COMMAND_OP_DELETE : COMMAND_OP_PUT)) {
        return false;
    }
    switch (type) {
    case COMMAND_LEASE_SET:
        return op->flags > 0 &&
               op->expires_ms >> COMMAND_LEASE_DELAY_SHIFT <= COMMAND_LEASE_DELAY_MS_MAX &&
               op->value_len <= COMMAND_LEASE_TEXT_MAX;
    case COMMAND_LEASE_LEFT:
        return op->value_len == 0 && op->expires_ms == 0;
    case COMMAND_CLOCK:
        return op->value_len == 0;
    case COMMAND_MEMBER_SET:
        return op->flags == 0 && op->expires_ms == 0;
    case COMMAND_CLUSTER_RESET:
        return op->expires_ms == 0 && op->value_len == COMMAND_ID_BYTES &&
               command_id_decode(op->value) != 0;
    default:
        return op_has_only_key(op);
    }
}

static bool guard_valid(const struct command_op *op)
{
    return op->value_len == 0 && op->expires_ms == 0 && op->lease == 0 &&
           (op->options & 15) <= COMMAND_IS_DATA && op->options >> 4 <= COMMAND_GREATER;
}

static bool op_of_txn(const struct command_op *op)
{
    const uint8_t flags = COMMAND_KEEP_FLAGS | COMMAND_CLEAR_FLAGS;
    switch (op->type) {
    case COMMAND_OP_PUT:
        return (op->options & ~(flags | COMMAND_KEEP_LEASE | COMMAND_KEEP_EXPIRY)) == 0 &&
               ((op->options & COMMAND_KEEP_LEASE) == 0 || op->lease == 0) &&
               ((op->options & COMMAND_KEEP_EXPIRY) == 0 || op->expires_ms == 0) &&
               ((op->options & flags) == 0 || op->flags == 0);
    case COMMAND_OP_LOCK:
        return (op->options & ~(flags | COMMAND_LOCK_ENDS | COMMAND_HOLDER_CHECKED)) == 0 &&
               op->lease != 0;
    case COMMAND_OP_UNLOCK:
        return (op->options & ~(flags | COMMAND_HOLDER_CHECKED)) == 0 && op->lease != 0;
    case COMMAND_OP_DELETE:
        return op_has_only_key(op);
    case COMMAND_OP_DELETE_RANGE:
        return op_plain(op) && op->value_len <= TIERS_LONG_KEY_BYTES_MAX && op->flags == 0 &&
               op->expires_ms == 0;
    case COMMAND_OP_GUARD:
        return guard_valid(op);
    case COMMAND_OP_GUARD_RANGE:
        return op_plain(op) && op->value_len <= TIERS_LONG_KEY_BYTES_MAX;
    case COMMAND_OP_REQUEST:
        return (op->options & ~COMMAND_REQUEST_WAITS) == 0 && op->lease == 0 &&
               op->value_len == 0 && op->key_len == COMMAND_REQUEST_BYTES;
    case COMMAND_OP_AUTHOR:
        return op_has_only_key(op) && op->key_len <= COMMAND_AUTHOR_BYTES_MAX;
    case COMMAND_OP_NOTE:
        return op_has_only_key(op) && op->key_len <= COMMAND_NOTE_BYTES_MAX;
    }
    return false;
}

static bool op_of_catalog(const struct command_op *op)
{
    if (op->type == COMMAND_OP_REQUEST) {
        return op_of_txn(op);
    }
    return (op->type == COMMAND_OP_PUT || op->type == COMMAND_OP_DELETE) && op_plain(op) &&
           op->key_len == 1 && op->flags == 0 && op->expires_ms == 0;
}

static bool op_of_import(const struct command_op *op)
{
    if (op->options != 0 || op->flags > COMMAND_IMPORT_REVISION_MAX) {
        return false;
    }
    if (op->type == COMMAND_OP_GUARD) {
        return op->lease == 0 && op->key_len <= COMMAND_IMPORT_SOURCE_BYTES_MAX &&
               op->value_len == COMMAND_IMPORT_HEAD_BYTES &&
               op->expires_ms >= COMMAND_IMPORT_RAISE && op->expires_ms <= COMMAND_IMPORT_NOTE;
    }
    return op->type == COMMAND_OP_PUT
               ? op->expires_ms >= 1 && op->expires_ms <= op->flags &&
                     op->value_len >= COMMAND_IMPORT_VERSION_BYTES &&
                     bytes_little_endian_get(op->value, COMMAND_IMPORT_VERSION_BYTES) != 0
               : op->type == COMMAND_OP_DELETE && op_has_only_key(op);
}

static bool packed_valid(enum command_type type, const struct command_op *op)
{
    return (type == COMMAND_WRITE || type == COMMAND_TXN) &&
           op->packed_len > COMMAND_PACKED_HEAD_BYTES && op->packed_len < op->value_len &&
           op->value_len >= TIERS_FRAME_VALUE_BYTES_MIN &&
           op->value_len <= TIERS_FRAME_VALUE_BYTES_MAX;
}

/* Whether a command of this type may have this operation. */
static bool op_valid(enum command_type type, const struct command_op *op)
{
    if (op->key_len == 0 || op->key_len > TIERS_LONG_KEY_BYTES_MAX ||
        op->value_len > TIERS_VALUE_BYTES_MAX || (op->packed != NULL && !packed_valid(type, op))) {
        return false;
    }
    switch (type) {
    case COMMAND_WRITE:
        return op_of_write(op);
    case COMMAND_TXN:
    case COMMAND_ERASE: /* order_accepts restricts the operations of ERASE further */
        return op_of_txn(op);
    case COMMAND_CATALOG:
    case COMMAND_GRANT:
    case COMMAND_RULE:
        return op_of_catalog(op);
    case COMMAND_LEASE_SET:
    case COMMAND_LEASE_END:
        return op->type == COMMAND_OP_REQUEST ? op_of_txn(op) : op_of_id(type, op);
    case COMMAND_DICTIONARY:
        return op->type == COMMAND_OP_PUT && op_of_catalog(op);
    case COMMAND_IMPORT:
        return op_of_import(op);
    case COMMAND_EXPIRE:
        return op->type == COMMAND_OP_DELETE && op_plain(op) && op->value_len == 0 &&
               op->flags != 0 && op->expires_ms != 0;
    default:
        return op_of_id(type, op);
    }
}

/* The order of operations in a transaction. */
enum rank { RANK_REQUEST = 1, RANK_AUTHOR, RANK_NOTE, RANK_GUARD, RANK_CHANGE };

static enum rank op_rank(const struct command_op *op)
{
    switch (op->type) {
    case COMMAND_OP_REQUEST:
        return RANK_REQUEST;
    case COMMAND_OP_AUTHOR:
        return RANK_AUTHOR;
    case COMMAND_OP_NOTE:
        return RANK_NOTE;
    case COMMAND_OP_GUARD:
    case COMMAND_OP_GUARD_RANGE:
        return RANK_GUARD;
    default:
        return RANK_CHANGE;
    }
}

/* Progress of the check that a command's operations are in the right order. */
struct order {
    enum rank rank;
    size_t n; /* Number of operations seen with `rank` */
};

/* Whether `op` may come next in a command of this type. Updates `order`. The operation must have
 * passed op_valid. */
static bool order_accepts(struct order *order, enum command_type type, const struct command_op *op,
                          bool is_last)
{
    if (type == COMMAND_LEASE_SET || type == COMMAND_LEASE_END) {
        return is_last == (op->type != COMMAND_OP_REQUEST);
    }
    if (type == COMMAND_IMPORT) {
        return order->n++ == 0 ? op->type == COMMAND_OP_GUARD &&
                                     is_last == (op->expires_ms != COMMAND_IMPORT_KEYS)
                               : op->type != COMMAND_OP_GUARD;
    }
    if (type != COMMAND_TXN && type != COMMAND_CATALOG && type != COMMAND_GRANT &&
        type != COMMAND_ERASE && type != COMMAND_RULE) {
        return true;
    }
    enum rank rank = op_rank(op);
    const bool deletes = op->type == COMMAND_OP_DELETE || op->type == COMMAND_OP_DELETE_RANGE;
    if (type == COMMAND_ERASE && (is_last ? !deletes : rank >= RANK_GUARD)) {
        return false;
    }
    order->n = rank == order->rank ? order->n + 1 : 1;
    bool goes_on = rank >= order->rank && order->n <= (rank < RANK_GUARD ? 1 : COMMAND_OPS_MAX);
    order->rank = rank;
    return goes_on;
}

static bool op_count_valid(enum command_type type, size_t n_ops)
{
    switch (type) {
    case COMMAND_WRITE:
    case COMMAND_LEASE_LEFT:
    case COMMAND_CATALOG:
    case COMMAND_EXPIRE:
        return n_ops >= 1 && n_ops <= COMMAND_OPS_MAX;
    case COMMAND_TXN:
        return n_ops >= 1 && n_ops <= 3 + 2 * COMMAND_OPS_MAX;
    case COMMAND_GRANT:
    case COMMAND_RULE:
    case COMMAND_LEASE_SET:
    case COMMAND_LEASE_END:
        return n_ops == 1 || n_ops == 2;
    case COMMAND_ERASE:
        return n_ops >= 1 && n_ops <= 4;
    case COMMAND_IMPORT:
        return n_ops >= 1 && n_ops <= 1 + COMMAND_OPS_MAX;
    case COMMAND_MEMBER_SET:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_CLUSTER_INIT:
    case COMMAND_CLUSTER_RESET:
    case COMMAND_CLUSTER_VERSION:
    case COMMAND_COMPACT:
    case COMMAND_CLOCK:
    case COMMAND_DICTIONARY:
        return n_ops == 1;
    }
    return false;
}

/* ---- Encoding ---- */

/* Returns the size of the value as the operation stores it. */
static size_t stored_len(const struct command_op *op)
{
    return op->packed != NULL ? op->packed_len : op->value_len;
}

size_t command_size(enum command_type type, const struct command_op *ops, size_t n_ops)
{
    if (!op_count_valid(type, n_ops)) {
        return 0;
    }
    uint64_t bytes = COMMAND_HEAD_BYTES;
    struct order order = {0};
    for (size_t i = 0; i < n_ops; i++) {
        if (!op_valid(type, &ops[i]) || !order_accepts(&order, type, &ops[i], i + 1 == n_ops)) {
            return 0;
        }
        bytes += OP_HEAD_BYTES + (ops[i].lease != 0 ? LEASE_BYTES : 0) + ops[i].key_len +
                 stored_len(&ops[i]);
    }
    return bytes <= COMMAND_BYTES_MAX ? bytes : 0;
}

unsigned char *command_op_encode(const struct command_op *op, unsigned char *to)
{
    const size_t value_len = stored_len(op);
    to[0] = (unsigned char)op->type;
    to[1] = (unsigned char)(op->options | (op->lease != 0 ? COMMAND_HAS_LEASE : 0) |
                            (op->packed != NULL ? COMMAND_PACKED : 0));
    bytes_little_endian_put(to + 2, (uint16_t)op->key_len, 2);
    bytes_little_endian_put(to + 4, (uint32_t)value_len, 4);
    bytes_little_endian_put(to + 8, op->flags, 8);
    bytes_little_endian_put(to + 16, op->expires_ms, 8);
    to += OP_HEAD_BYTES;
    if (op->lease != 0) {
        bytes_little_endian_put(to, op->lease, LEASE_BYTES);
        to += LEASE_BYTES;
    }
    to = mempcpy(to, op->key, op->key_len);
    if (value_len > 0) {
        memcpy(to, op->packed != NULL ? op->packed : op->value, value_len);
    }
    return to + value_len;
}

void command_encode(enum command_type type, const struct command_op *ops, size_t n_ops,
                    uint64_t time_ms, void *ret_bytes)
{
    assert(op_count_valid(type, n_ops));
    unsigned char *at = ret_bytes;
    memset(at, 0, COMMAND_HEAD_BYTES);
    at[0] = (unsigned char)type;
    bytes_little_endian_put(at + 2, (uint16_t)n_ops, 2);
    bytes_little_endian_put(at + 8, time_ms, 8);
    at += COMMAND_HEAD_BYTES;
    for (size_t i = 0; i < n_ops; i++) {
        assert(op_valid(type, &ops[i]));
        at = command_op_encode(&ops[i], at);
    }
}

size_t command_entry_begin_size(void)
{
    return ENTRY_HEAD_BYTES;
}

size_t command_entry_item_size(size_t command_bytes)
{
    assert(command_bytes <= COMMAND_BYTES_MAX);
    return (LENGTH_BYTES + command_bytes + 7) / 8 * 8;
}

void command_entry_begin(struct command_entry_writer *writer, void *buffer)
{
    *writer = (struct command_entry_writer){.base = buffer,
                                            .next = (unsigned char *)buffer + ENTRY_HEAD_BYTES};
}

void *command_entry_reserve(struct command_entry_writer *writer, size_t bytes)
{
    assert(bytes >= COMMAND_HEAD_BYTES && writer->count < UINT32_MAX);
    size_t item_size = command_entry_item_size(bytes);
    bytes_little_endian_put(writer->next, (uint32_t)bytes, 4);
    memset(writer->next + LENGTH_BYTES + bytes, 0, item_size - LENGTH_BYTES - bytes);
    writer->next += item_size;
    writer->count++;
    return writer->next - item_size + LENGTH_BYTES;
}

void *command_entry_add(struct command_entry_writer *writer, const void *command, size_t bytes)
{
    return memcpy(command_entry_reserve(writer, bytes), command, bytes);
}

void command_entry_end(struct command_entry_writer *writer)
{
    bytes_little_endian_put(writer->base, COMMAND_ENTRY_MAGIC, 4);
    bytes_little_endian_put(writer->base + 4, writer->count, 4);
}

/* ---- Decoding ---- */

/* Whether a lease id follows the header of this encoded operation. A guard (a condition of a
 * transaction) never has a lease: it uses the whole options byte for its comparison. */
static bool has_lease(const unsigned char *op)
{
    return (op[1] & COMMAND_HAS_LEASE) != 0 && op[0] != COMMAND_OP_GUARD;
}

/* Moves the encoded value of a packed put to op->packed, and reads the length of the plain one. */
static void packed_take(struct command_op *op)
{
    op->options &= (uint8_t)~COMMAND_PACKED;
    op->packed = op->value;
    op->packed_len = (uint32_t)op->value_len;
    op->value = NULL;
    op->value_len = 0;
    if (op->packed_len >= COMMAND_PACKED_HEAD_BYTES) {
        op->value_len = bytes_little_endian_get(op->packed + 4, 2);
    }
}

void command_view_next(struct command_view *view, struct command_op *ret_op)
{
    const unsigned char *at = view->next_op;
    *ret_op = (struct command_op){
        .type = (enum command_op_type)at[0],
        .options = at[1],
        .key_len = bytes_little_endian_get(at + 2, 2),
        .value_len = bytes_little_endian_get(at + 4, 4),
        .flags = bytes_little_endian_get(at + 8, 8),
        .expires_ms = bytes_little_endian_get(at + 16, 8),
        .key = at + OP_HEAD_BYTES,
    };
    if (has_lease(at)) {
        ret_op->options &= (uint8_t)~COMMAND_HAS_LEASE;
        ret_op->lease = bytes_little_endian_get(at + OP_HEAD_BYTES, LEASE_BYTES);
        ret_op->key = at + OP_HEAD_BYTES + LEASE_BYTES;
    }
    ret_op->value = (const unsigned char *)ret_op->key + ret_op->key_len;
    view->next_op = (const unsigned char *)ret_op->value + ret_op->value_len;
    if ((at[1] & COMMAND_PACKED) != 0 && at[0] == COMMAND_OP_PUT) {
        packed_take(ret_op);
    }
}

/* Parses the header of a command without checking it. `size` must cover at least the header and the
 * signature, which is the client's address and user name at the command's end. */
static struct command_view view_of(const unsigned char *command, size_t size)
{
    return (struct command_view){.type = (enum command_type)command[0],
                                 .n_ops = bytes_little_endian_get(command + 2, 2),
                                 .time_ms = bytes_little_endian_get(command + 8, 8),
                                 .signature = command + size - command[1],
                                 .signature_bytes = command[1],
                                 .next_op = command + COMMAND_HEAD_BYTES};
}

static bool signature_fits(size_t bytes, size_t command_bytes)
{
    return bytes == 0 || (bytes >= COMMAND_ADDRESS_BYTES &&
                          bytes <= COMMAND_ADDRESS_BYTES + COMMAND_USER_BYTES_MAX &&
                          bytes <= command_bytes - COMMAND_HEAD_BYTES);
}

struct command_view command_view_of(const void *bytes, size_t size)
{
    return view_of(bytes, size);
}

int command_decode(const void *bytes, size_t size, struct command_view *ret_view)
{
    const unsigned char *at = bytes;
    if (size < COMMAND_HEAD_BYTES || size > COMMAND_BYTES_MAX || !signature_fits(at[1], size) ||
        bytes_little_endian_get(at + 4, 4) != 0) {
        return TIERS_CORRUPT;
    }
    struct command_view view = view_of(at, size);
    if (!op_count_valid(view.type, view.n_ops)) {
        return TIERS_CORRUPT;
    }
    struct command_view cursor = view;
    struct order order = {0};
    size_t left = size - COMMAND_HEAD_BYTES - view.signature_bytes;
    for (size_t i = 0; i < view.n_ops; i++) {
        size_t head = OP_HEAD_BYTES;
        if (left >= head && has_lease(cursor.next_op)) {
            head += LEASE_BYTES;
        }
        if (left < head) {
            return TIERS_CORRUPT;
        }
        left -= head;
        size_t key_len = bytes_little_endian_get(cursor.next_op + 2, 2);
        size_t value_len = bytes_little_endian_get(cursor.next_op + 4, 4);
        if (left < key_len || left - key_len < value_len) {
            return TIERS_CORRUPT;
        }
        left -= key_len + value_len;
        bool leased = has_lease(cursor.next_op);
        struct command_op op;
        command_view_next(&cursor, &op);
        if (leased != (op.lease != 0) || !op_valid(view.type, &op) ||
            !order_accepts(&order, view.type, &op, i + 1 == view.n_ops)) {
            return TIERS_CORRUPT;
        }
    }
    if (left != 0) {
        return TIERS_CORRUPT;
    }
    *ret_view = view;
    return 0;
}

bool command_op_puts(const struct command_op *op)
{
    return op->type == COMMAND_OP_PUT || op->type == COMMAND_OP_LOCK ||
           op->type == COMMAND_OP_UNLOCK;
}

void command_time_set(void *command, uint64_t time_ms, uint64_t start_ms)
{
    unsigned char *bytes = command;
    size_t n_ops = bytes[0] == COMMAND_TXN ? bytes_little_endian_get(bytes + 2, 2) : 0;
    struct command_view view = {.time_ms = bytes_little_endian_get(bytes + 8, 8),
                                .next_op = bytes + COMMAND_HEAD_BYTES};
    bytes_little_endian_put(bytes + 8, time_ms, 8);
    for (size_t i = 0; i < n_ops; i++) {
        unsigned char *at = bytes + (view.next_op - bytes);
        struct command_op op;
        command_view_next(&view, &op);
        if (op.expires_ms != 0 && command_op_puts(&op)) {
            const uint64_t ttl_ms = op.expires_ms > view.time_ms ? op.expires_ms - view.time_ms : 1;
            bytes_little_endian_put(at + 16, start_ms + ttl_ms, 8);
        }
    }
}

void command_op_erase(unsigned char *op)
{
    struct command_op put;
    command_view_next(&(struct command_view){.next_op = op}, &put);
    assert(put.packed == NULL);
    memset(op + ((const unsigned char *)put.value - op), 0, put.value_len);
    op[1] &= (unsigned char)~COMMAND_KEEP_EXPIRY;
    bytes_little_endian_put(op + 16, COMMAND_ERASED, 8);
}

int command_entry_decode(const void *entry, size_t bytes, struct command_entry_view *ret_view)
{
    const unsigned char *at = entry;
    if (bytes < ENTRY_HEAD_BYTES || bytes % 8 != 0 ||
        bytes_little_endian_get(at, 4) != COMMAND_ENTRY_MAGIC) {
        return TIERS_CORRUPT;
    }
    struct command_entry_view view = {.count = bytes_little_endian_get(at + 4, 4),
                                      .next = at + ENTRY_HEAD_BYTES};
    at += ENTRY_HEAD_BYTES;
    size_t left = bytes - ENTRY_HEAD_BYTES;
    for (size_t i = 0; i < view.count; i++) {
        if (left < LENGTH_BYTES) {
            return TIERS_CORRUPT;
        }
        size_t size = bytes_little_endian_get(at, 4);
        if (size > COMMAND_BYTES_MAX || command_entry_item_size(size) > left) {
            return TIERS_CORRUPT;
        }
        size_t item_size = command_entry_item_size(size);
        size_t used = LENGTH_BYTES + size;
        struct command_view command;
        if (command_decode(at + LENGTH_BYTES, size, &command) != 0 ||
            !command_padding_valid(at + used, item_size - used)) {
            return TIERS_CORRUPT;
        }
        at += item_size;
        left -= item_size;
    }
    if (left != 0) {
        return TIERS_CORRUPT;
    }
    *ret_view = view;
    return 0;
}

void command_entry_view_next(struct command_entry_view *view, struct command_view *ret_command)
{
    const size_t size = bytes_little_endian_get(view->next, 4);
    *ret_command = view_of(view->next + LENGTH_BYTES, size);
    view->next += command_entry_item_size(size);
}

bool command_entry_puts_keys(const void *entry, size_t bytes)
{
    struct command_entry_view view;

    if (command_entry_decode(entry, bytes, &view) != 0) {
        return true;
    }
    for (struct command_view command; command_entry_view_take(&view, &command);) {
        bool user = command.type == COMMAND_WRITE || command.type == COMMAND_TXN ||
                    command.type == COMMAND_IMPORT;
        for (struct command_op op; user && command_view_take(&command, &op);) {
            if (command_op_puts(&op)) {
                return true;
            }
        }
    }
    return false;
}
