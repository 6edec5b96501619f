/* See letter.h. */
#include "replica/forward/letter.h"

#include "command/codec.h"
#include "command/little_endian.h"
#include "command/request.h"

#include <stdlib.h>
#include <string.h>

#define QUESTION_BYTES 24 /* Without the command */
#define WAITED_BYTES   8
#define ANSWER_BYTES   36 /* Without what follows the number of counts */

enum letter_type {
    LETTER_WRITE,   /* Or a read index, if there is no command */
    LETTER_DELETES, /* A write that only deletes */
    LETTER_LEASE_RENEW,
    LETTER_LEASE_GET
};

static bool is_lease(enum replica_operation_type type)
{
    return type == REPLICA_LEASE_RENEW || type == REPLICA_LEASE_GET;
}

bool letter_is_for(enum replica_operation_type type)
{
    return type == REPLICA_WRITE || type == REPLICA_READ_INDEX || is_lease(type);
}

/* ---- Questions ---- */

bool letter_question_write(struct mail *mail, uint64_t number,
                           const struct replica_operation *operation, uint64_t wait_ms)
{
    bool write = operation->type == REPLICA_WRITE;
    size_t bytes = write ? operation->command_bytes : 0;
    bool waits = write && operation->wait_ms > 0;
    unsigned char *letter =
        mail_add(mail, number, QUESTION_BYTES + bytes + (waits ? WAITED_BYTES : 0));
    if (letter == NULL) {
        return false;
    }
    little_endian_put(letter, bytes, 4);
    little_endian_put(letter + 16, operation->allowed_by, 8);
    if (write) {
        little_endian_put(letter + 4, operation->deletes ? LETTER_DELETES : LETTER_WRITE, 4);
        little_endian_put(letter + 8, wait_ms, 8);
        memcpy(letter + QUESTION_BYTES, operation->command, bytes);
        if (waits) {
            little_endian_put(letter + QUESTION_BYTES + bytes,
                              operation->waited_ms + (operation->wait_ms - wait_ms), WAITED_BYTES);
        }
    } else if (is_lease(operation->type)) {
        bool renews = operation->type == REPLICA_LEASE_RENEW;
        little_endian_put(letter + 4, renews ? LETTER_LEASE_RENEW : LETTER_LEASE_GET, 4);
        little_endian_put(letter + 8, operation->lease->id, 8);
    }
    return true;
}

/* A damaged command in the log would stop all nodes. */
static bool is_for_clients(const void *command, size_t bytes)
{
    struct command_view view;
    if (command_decode(command, bytes, &view) != 0) {
        return false;
    }
    switch (view.type) {
    case COMMAND_MEMBER_SET:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_CLUSTER_INIT:
    case COMMAND_CLUSTER_RESET:
    case COMMAND_LEVEL:
        return false;
    default:
        return true;
    }
}

static bool command_read(const unsigned char *command, size_t bytes,
                         struct replica_operation *operation)
{
    if (!is_for_clients(command, bytes)) {
        return false;
    }
    operation->command = malloc(bytes);
    if (operation->command != NULL) {
        memcpy(operation->command, command, bytes);
        operation->command_bytes = bytes;
    }
    return operation->command != NULL;
}

bool letter_question_read(const unsigned char *letter, size_t bytes,
                          struct replica_operation *operation)
{
    operation->type = REPLICA_READ_INDEX;
    if (bytes < QUESTION_BYTES) {
        return false;
    }
    size_t command_bytes = little_endian_get(letter, 4);
    operation->allowed_by = little_endian_get(letter + 16, 8);
    uint64_t type = little_endian_get(letter + 4, 4), number = little_endian_get(letter + 8, 8);
    if (type == LETTER_LEASE_RENEW || type == LETTER_LEASE_GET) {
        struct replica_lease *lease = calloc(1, sizeof(*lease));
        if (lease == NULL) {
            return false;
        }
        lease->id = number;
        operation->type = type == LETTER_LEASE_RENEW ? REPLICA_LEASE_RENEW : REPLICA_LEASE_GET;
        operation->lease = lease;
        return true;
    }
    if (command_bytes == 0) {
        return true;
    }
    if (command_bytes > bytes - QUESTION_BYTES) {
        return false;
    }
    operation->type = REPLICA_WRITE;
    operation->deletes = type == LETTER_DELETES;
    operation->wait_ms = number;
    if (bytes - QUESTION_BYTES - command_bytes >= WAITED_BYTES) {
        operation->waited_ms =
            little_endian_get(letter + QUESTION_BYTES + command_bytes, WAITED_BYTES);
    }
    return command_read(letter + QUESTION_BYTES, command_bytes, operation);
}

/* ---- Answers ---- */

static void text_write(unsigned char **at, const void *text, size_t n)
{
    little_endian_put(*at, n, 4);
    memcpy(*at + 4, text, n);
    *at += 4 + n;
}

static bool lease_write(struct mail *mail, uint64_t number,
                        const struct replica_operation *operation)
{
    const struct replica_lease *lease = operation->lease;
    size_t bytes = 4 + lease->text_len;
    for (size_t i = 0; i < lease->n_keys; i++) {
        bytes += 4 + lease->keys[i].len;
    }
    unsigned char *letter = mail_add(mail, number, ANSWER_BYTES + bytes);
    if (letter == NULL) {
        return false;
    }
    little_endian_put(letter, (uint32_t)-operation->status, 4);
    little_endian_put(letter + 4, lease->more_keys, 4);
    little_endian_put(letter + 8, operation->index, 8);
    little_endian_put(letter + 16, lease->ttl_ms, 8);
    little_endian_put(letter + 24, lease->left_ms, 8);
    little_endian_put(letter + 32, lease->n_keys, 4);
    unsigned char *at = letter + ANSWER_BYTES;
    text_write(&at, lease->text != NULL ? lease->text : "", lease->text_len);
    for (size_t i = 0; i < lease->n_keys; i++) {
        text_write(&at, lease->keys[i].bytes, lease->keys[i].len);
    }
    return true;
}

bool letter_answer_write(struct mail *mail, uint64_t number,
                         const struct replica_operation *operation)
{
    if (is_lease(operation->type)) {
        return lease_write(mail, number, operation);
    }
    bool write = operation->type == REPLICA_WRITE;
    size_t n_counts = write && operation->counts != NULL ? command_ops(operation->command) : 0;
    unsigned char *letter = mail_add(mail, number, ANSWER_BYTES + n_counts * sizeof(uint32_t));
    if (letter == NULL) {
        return false;
    }
    little_endian_put(letter, (uint32_t)-operation->status, 4);
    little_endian_put(letter + 8, operation->index, 8);
    if (!write) {
        return true;
    }
    little_endian_put(letter + 4, operation->refused_at, 4);
    little_endian_put(letter + 16, operation->revision, 8);
    little_endian_put(letter + 24, operation->present, 8);
    little_endian_put(letter + 32, n_counts, 4);
    for (size_t i = 0; i < n_counts; i++) {
        little_endian_put(letter + ANSWER_BYTES + 4 * i, operation->counts[i], 4);
    }
    return true;
}

/* What follows is read from `at` on; `left` bytes are there. */
struct rest {
    const unsigned char *at;
    size_t left;
};

/* A copy with a zero byte behind it, from malloc. NULL: the letter is damaged, or memory is short. */
static char *text_read(struct rest *rest, size_t *ret_n)
{
    size_t n = rest->left >= 4 ? little_endian_get(rest->at, 4) : SIZE_MAX;
    char *text = rest->left >= 4 && n <= rest->left - 4 ? malloc(n + 1) : NULL;
    if (text == NULL) {
        return NULL;
    }
    memcpy(text, rest->at + 4, n);
    text[n] = '\0';
    rest->at += 4 + n;
    rest->left -= 4 + n;
    *ret_n = n;
    return text;
}

static bool lease_read(const unsigned char *letter, size_t bytes, struct replica_lease *lease)
{
    struct rest rest = {letter + ANSWER_BYTES, bytes - ANSWER_BYTES};
    size_t n_keys = little_endian_get(letter + 32, 4);
    lease->ttl_ms = little_endian_get(letter + 16, 8);
    lease->left_ms = little_endian_get(letter + 24, 8);
    lease->more_keys = little_endian_get(letter + 4, 4) != 0;
    lease->text = text_read(&rest, &lease->text_len);
    lease->keys =
        n_keys <= REPLICA_LEASE_KEYS_MAX ? calloc(n_keys + 1, sizeof(*lease->keys)) : NULL;
    if (lease->text == NULL || lease->keys == NULL) {
        return false;
    }
    while (lease->n_keys < n_keys) {
        struct tiers_key *key = &lease->keys[lease->n_keys];
        key->bytes = text_read(&rest, &key->len);
        if (key->bytes == NULL) {
            return false;
        }
        lease->n_keys++;
    }
    return true;
}

static bool counts_read(const unsigned char *letter, size_t bytes, bool added,
                        struct replica_operation *operation)
{
    size_t n = little_endian_get(letter + 32, 4);
    if (n > (bytes - ANSWER_BYTES) / 4) {
        return false;
    }
    if (n == 0) {
        return true;
    }
    operation->counts = malloc(n * sizeof(uint32_t));
    for (size_t i = added; i < n && operation->counts != NULL; i++) {
        operation->counts[i - added] =
            (uint32_t)little_endian_get(letter + ANSWER_BYTES + 4 * i, 4);
    }
    return operation->counts != NULL;
}

bool letter_answer_read(const unsigned char *letter, size_t bytes, bool added,
                        struct replica_operation *operation)
{
    if (bytes < ANSWER_BYTES) {
        return false;
    }
    operation->status = -(int)little_endian_get(letter, 4);
    operation->index = little_endian_get(letter + 8, 8);
    if (is_lease(operation->type)) {
        const bool is_refusal =
            operation->status != 0 && operation->index == 0; /* May be repeated */
        if (!is_refusal && !lease_read(letter, bytes, operation->lease)) {
            operation->status = REPLICA_NO_MEMORY; /* Final, since the lease has a part of them */
        }
        return true;
    }
    if (operation->type == REPLICA_READ_INDEX) {
        return true;
    }
    operation->refused_at = (uint32_t)little_endian_get(letter + 4, 4);
    operation->refused_at -= added && operation->refused_at > 0;
    operation->revision = little_endian_get(letter + 16, 8);
    operation->present = little_endian_get(letter + 24, 8);
    return counts_read(letter, bytes, added, operation);
}
