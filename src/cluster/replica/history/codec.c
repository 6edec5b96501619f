/* Encodes and decodes history queries ("questions") between members, and their answers: see
 * codec.h.
 *
 * For each struct, one function does both directions (messages/coder.h).
 */
#include "cluster/replica/history/codec.h"

#include "base/key.h"
#include "base/number.h"
#include "cluster/replica/messages/coder.h"

#include <assert.h>
#include <stdlib.h>
#include <xxhash.h>

#define SEAL_BYTES     8
#define FORMAT_VERSION 1
/* Limits on the bytes and the items that a query may ask for. No caller comes near them. */
#define ASKED_BYTES_MAX (64u << 20)
#define ASKED_N_MAX     (1u << 20)
/* The smallest encoded size of a key range, and of any other array item. They bound the length of
 * arrays, so that a short message cannot cause a large allocation. */
#define SPAN_BYTES_MIN 2
#define ITEM_BYTES_MIN 8

/* The kinds of query. KIND_PAGE asks for the changes of a limited number of keys. */
enum kind { KIND_VERSIONS, KIND_CHANGES, KIND_REVISIONS, KIND_COPY, KIND_PAGE, KIND_INSTANT };

/* The subject of a question or an answer. */
struct message {
    struct replica_operation *operation;
    struct history_moment moment;
};

/* ---- Numbers and strings ---- */

static void word(struct coder *coder, uint64_t *value)
{
    CODER_FIELD(coder, *value, CODER_VARINT);
}

static size_t size(struct coder *coder, size_t value, size_t max)
{
    return coder_size(coder, value, max, CODER_VARINT);
}

static void flag(struct coder *coder, bool *value)
{
    *value = size(coder, *value, 1) == 1;
}

static const void *string(struct coder *coder, const void *bytes, size_t *n, size_t max)
{
    return coder_string(coder, bytes, n, max, CODER_VARINT);
}

static void string_within(struct coder *coder, void *buffer, size_t *n, size_t max)
{
    coder_string_within(coder, buffer, n, max, CODER_VARINT);
}

static void *items(struct coder *coder, void *array, size_t *n, size_t max, size_t item_bytes)
{
    const size_t fitting = bytes_left(&coder->reader) / ITEM_BYTES_MIN;
    return coder_array(coder, array, n, number_min(max, fitting), item_bytes, CODER_VARINT);
}

/* Returns the message in memory from malloc, with `spare_bytes` after it, or NULL. */
static unsigned char *encode(coder_function code, struct message message, size_t spare_bytes,
                             size_t *ret_bytes)
{
    const size_t n = coder_measure(code, &message);
    unsigned char *bytes = calloc(1, n + spare_bytes);
    if (bytes != NULL) {
        coder_write(code, &message, bytes, n);
        *ret_bytes = n + spare_bytes;
    }
    return bytes;
}

/* ---- Encoding and decoding queries ---- */

static void versions_question(struct coder *coder, struct replica_history *asked)
{
    string_within(coder, asked->key, &asked->key_len, sizeof(asked->key));
    word(coder, &asked->before);
    asked->n_max = size(coder, asked->n_max, ASKED_N_MAX);
    asked->bytes_max = size(coder, asked->bytes_max, ASKED_BYTES_MAX);
    flag(coder, &asked->gaps);
    coder_require(coder, asked->key_len > 0 && asked->n_max > 0);
}

static void changes_question(struct coder *coder, struct history_changes *asked, uint64_t revision)
{
    string_within(coder, asked->from, &asked->from_len, sizeof(asked->from));
    string_within(coder, asked->to, &asked->to_len, sizeof(asked->to));
    word(coder, &asked->after);
    asked->bytes_max = size(coder, asked->bytes_max, SIZE_MAX);
    flag(coder, &asked->with_previous);
    asked->held_bytes_max = size(coder, asked->held_bytes_max, SIZE_MAX);
    if (size(coder, asked->kind == HISTORY_DELETES, asked->kind == HISTORY_ALL_CHANGES) == 1) {
        asked->kind = HISTORY_DELETES;
    }
    flag(coder, &asked->with_erased);
    coder_require(coder, asked->after < revision);
    if (coder->reads && asked->bytes_max > ASKED_BYTES_MAX) {
        asked->bytes_max = ASKED_BYTES_MAX;
    }
}

static void page_question(struct coder *coder, struct history_changes *asked)
{
    asked->keys_max = size(coder, asked->keys_max, ASKED_N_MAX);
    asked->detail = (enum history_detail)size(coder, asked->detail, HISTORY_VALUES);
    coder_require(coder, asked->keys_max > 0 && asked->with_erased && !asked->with_previous);
}

/* Allocates a query for revisions with `n_spans` key ranges. The rest of the message is copied into
 * the same allocation, and decoding goes on there. So the decoded ranges stay valid after the
 * message is freed. */
static struct history_revisions *spans_make(struct coder *coder, size_t n_spans)
{
    const size_t left = bytes_left(&coder->reader);
    struct history_revisions *back =
        calloc(1, sizeof(*back) + n_spans * sizeof(back->spans[0]) + left);
    coder_require(coder, back != NULL);
    if (back != NULL) {
        back->n_spans = n_spans;
        coder->reader.at = memcpy(&back->spans[n_spans], coder->reader.at, left);
        coder->reader.end = coder->reader.at + left;
    }
    return back;
}

static void revisions_question(struct coder *coder, struct history_changes *changes)
{
    const size_t n_spans = size(coder, coder->reads ? 0 : changes->back->n_spans,
                                bytes_left(&coder->reader) / SPAN_BYTES_MIN);
    if (coder->reads && coder_is_sound(coder)) {
        changes->back = spans_make(coder, n_spans);
    }
    struct history_revisions *back = changes->back;
    if (back == NULL) {
        return;
    }
    word(coder, &back->before);
    back->n_max = size(coder, back->n_max, ASKED_N_MAX);
    flag(coder, &back->with_values);
    coder_require(coder, back->n_max > 0 && changes->bytes_max > 0);
    for (struct history_span *span = back->spans; span < back->spans + n_spans; span++) {
        span->from = string(coder, span->from, &span->from_len, sizeof(changes->to));
        span->to = string(coder, span->to, &span->to_len, sizeof(changes->to));
        coder_require(coder, span == back->spans || (span[-1].to_len > 0 &&
                                                     key_compare(span[-1].to, span[-1].to_len,
                                                                 span->from, span->from_len) <= 0));
    }
}

static void instant_question(struct coder *coder, struct history_instant *asked)
{
    asked->when.kind = WHEN_TIME;
    word(coder, &asked->when.value);
}

static void cursor(struct coder *coder, struct history_copy *copy)
{
    for (size_t i = 0; i < HISTORY_CURSOR_WORDS; i++) {
        word(coder, &copy->cursor[i]);
    }
}

static void copy_question(struct coder *coder, struct history_copy *copy)
{
    word(coder, &copy->upto);
    word(coder, &copy->erased);
    copy->bytes_max = size(coder, copy->bytes_max, ASKED_BYTES_MAX);
    cursor(coder, copy);
}

static enum kind kind_of(const struct replica_operation *operation)
{
    if (operation->type == REPLICA_HISTORY) {
        return KIND_VERSIONS;
    }
    if (operation->type == REPLICA_HISTORY_COPY) {
        return KIND_COPY;
    }
    static const enum kind kinds[] = {[HISTORY_ALL_CHANGES] = KIND_CHANGES,
                                      [HISTORY_DELETES] = KIND_CHANGES,
                                      [HISTORY_PAGE] = KIND_PAGE,
                                      [HISTORY_REVISIONS] = KIND_REVISIONS,
                                      [HISTORY_INSTANT] = KIND_INSTANT};
    assert(operation->changes->kind != HISTORY_CHOICE);
    return kinds[operation->changes->kind];
}

/* Creates an operation of this kind with placeholder arguments, which decoding overwrites. Returns
 * NULL if out of memory. */
static struct replica_operation *blank_operation_new(enum kind kind)
{
    if (kind == KIND_VERSIONS) {
        return replica_history_new("k", 1, 0, 1, 0);
    }
    if (kind == KIND_COPY) {
        return replica_history_copy_new();
    }
    struct replica_operation *operation = replica_changes_new("", 0, "", 0, 0, 0);
    if (operation != NULL) {
        operation->changes->kind = kind == KIND_PAGE        ? HISTORY_PAGE
                                   : kind == KIND_REVISIONS ? HISTORY_REVISIONS
                                   : kind == KIND_INSTANT   ? HISTORY_INSTANT
                                                            : HISTORY_ALL_CHANGES;
    }
    return operation;
}

/* When decoding, it creates message->operation. */
static void question(struct coder *coder, void *subject)
{
    struct message *message = subject;
    struct history_moment *moment = &message->moment;
    coder_require(coder, size(coder, FORMAT_VERSION, SIZE_MAX) == FORMAT_VERSION);
    const enum kind kind =
        (enum kind)size(coder, coder->reads ? 0 : kind_of(message->operation), KIND_INSTANT);
    if (coder->reads && coder_is_sound(coder)) {
        message->operation = blank_operation_new(kind);
    }
    struct replica_operation *operation = message->operation;
    coder_require(coder, operation != NULL);
    if (operation == NULL) {
        return;
    }
    word(coder, &moment->index);
    word(coder, &moment->revision);
    coder_require(coder, moment->revision < UINT64_MAX);
    if (kind == KIND_VERSIONS) {
        versions_question(coder, operation->history);
    } else if (kind == KIND_COPY) {
        copy_question(coder, operation->copy);
    } else if (kind == KIND_INSTANT) {
        instant_question(coder, &operation->changes->instant);
    } else {
        changes_question(coder, operation->changes, moment->revision);
    }
    if (kind == KIND_REVISIONS) {
        revisions_question(coder, operation->changes);
    } else if (kind == KIND_PAGE) {
        page_question(coder, operation->changes);
    }
    coder_require(coder, bytes_left(&coder->reader) == 0);
}

unsigned char *history_question_encode(struct replica_operation *operation,
                                       struct history_moment moment, size_t *ret_bytes)
{
    return encode(question, (struct message){operation, moment}, 0, ret_bytes);
}

struct replica_operation *history_question_decode(const void *bytes, size_t n,
                                                  struct history_moment *ret_moment)
{
    struct message message = {0};
    if (!coder_read(question, &message, bytes, n)) {
        replica_operation_free(message.operation);
        return NULL;
    }
    *ret_moment = message.moment;
    return message.operation;
}

/* ---- Encoding and decoding answers ---- */

static void claims(struct coder *coder, struct tiers_claims *found)
{
    word(coder, &found->lease);
    word(coder, &found->holder);
    word(coder, &found->lock_index);
    word(coder, &found->lock_token);
}

static void origin(struct coder *coder, struct history_authorship *found)
{
    size_t n = sizeof(found->source.bytes);
    string_within(coder, found->author, &found->author_len, sizeof(found->author));
    string_within(coder, found->note, &found->note_len, sizeof(found->note));
    string_within(coder, found->user, &found->user_len, sizeof(found->user));
    string_within(coder, found->source.bytes, &n, n);
    coder_require(coder, n == sizeof(found->source.bytes));
}

static void version(struct coder *coder, struct history_version *found, bool with_value)
{
    word(coder, &found->revision);
    word(coder, &found->time_ms);
    flag(coder, &found->deleted);
    word(coder, &found->created);
    word(coder, &found->version);
    word(coder, &found->flags);
    word(coder, &found->expires_ms);
    claims(coder, &found->claims);
    origin(coder, &found->authorship);
    if (with_value) {
        found->value =
            coder_string_owned(coder, found->value, &found->value_len, UINT32_MAX, CODER_VARINT);
    } else {
        found->value_len = size(coder, found->value_len, UINT32_MAX);
    }
}

static void versions_answer(struct coder *coder, struct replica_history *asked, uint64_t revision)
{
    struct history_versions *found = &asked->versions;
    uint64_t before = asked->before <= revision ? asked->before : revision + 1;
    flag(coder, &found->may_lack_newest);
    flag(coder, &found->more);
    word(coder, &found->oldest);
    word(coder, &found->oldest_ms);
    version(coder, &found->later, false);
    coder_require(coder, found->oldest > 0);
    found->versions =
        items(coder, found->versions, &found->n, asked->n_max, sizeof(*found->versions));
    for (size_t i = 0; i < found->n && coder_is_sound(coder); i++) {
        version(coder, &found->versions[i], asked->bytes_max > 0);
        coder_require(coder,
                      found->versions[i].revision > 0 && found->versions[i].revision < before);
        before = found->versions[i].revision;
    }
}

static void change(struct coder *coder, struct history_change *found, bool with_value)
{
    const void *key = string(coder, found->key, &found->key_len, TIERS_LONG_KEY_BYTES_MAX);
    const void *value = "";
    if (with_value) {
        value = string(coder, found->value, &found->value_len, UINT32_MAX);
    } else {
        found->value_len = size(coder, found->value_len, UINT32_MAX);
    }
    if (coder->reads) {
        const size_t value_len = with_value ? found->value_len : 0;
        char *both = malloc(found->key_len + value_len + 1);
        coder_require(coder, both != NULL);
        if (both != NULL) {
            memcpy(mempcpy(both, key, found->key_len), value, value_len);
        }
        found->key = both;
        found->value = both != NULL && with_value ? both + found->key_len : NULL;
    }
    flag(coder, &found->deleted);
    flag(coder, &found->existed);
    word(coder, &found->revision);
    found->number = size(coder, found->number, SIZE_MAX);
    word(coder, &found->created);
    word(coder, &found->version);
    word(coder, &found->flags);
    word(coder, &found->expires_ms);
    claims(coder, &found->claims);
    coder_require(coder, found->key_len > 0);
}

static void previous(struct coder *coder, struct history_change *found, bool with_value)
{
    bool has_one = found->previous != NULL;
    flag(coder, &has_one);
    if (coder->reads && has_one) {
        found->previous = calloc(1, sizeof(*found->previous));
        coder_require(coder, found->previous != NULL);
    }
    if (found->previous != NULL) {
        change(coder, found->previous, with_value);
    }
}

static bool span_has_key(const struct history_span *span, const struct history_change *found)
{
    return key_compare(found->key, found->key_len, span->from, span->from_len) >= 0 &&
           (span->to_len == 0 ||
            key_compare(found->key, found->key_len, span->to, span->to_len) < 0);
}

/* Whether the key of a received change lies within the queried ranges. Other keys must be rejected,
 * because the client's rights were checked only for these ranges. */
static bool was_asked(const struct history_changes *changes, const struct history_change *found)
{
    if (changes->kind != HISTORY_REVISIONS) {
        const struct history_span span = {changes->from, changes->to, changes->from_len,
                                          changes->to_len};
        return span_has_key(&span, found);
    }
    for (size_t i = 0; i < changes->back->n_spans; i++) {
        if (span_has_key(&changes->back->spans[i], found)) {
            return true;
        }
    }
    return false;
}

/* Encodes or decodes the answer to a query for changes. When decoding, it checks that the changes
 * were asked for, are in order, and are not after `revision`. */
static void changes_answer(struct coder *coder, struct history_changes *changes, uint64_t revision)
{
    if (changes->kind == HISTORY_PAGE) {
        flag(coder, &changes->is_by_key);
        flag(coder, &changes->is_cut);
    }
    const bool is_by_key = changes->is_by_key;
    const bool is_ordered = changes->kind == HISTORY_ALL_CHANGES || changes->kind == HISTORY_PAGE;
    uint64_t least = changes->after + 1;
    changes->lacked_bytes = size(coder, changes->lacked_bytes, SIZE_MAX / 4);
    word(coder, &changes->upto);
    word(coder, &changes->oldest);
    coder_require(coder,
                  changes->upto <= revision && (changes->lacked_bytes == 0 ||
                                                (changes->held_bytes_max != 0 &&
                                                 changes->lacked_bytes > changes->held_bytes_max)));
    changes->changes = items(coder, changes->changes, &changes->n,
                             is_by_key ? changes->keys_max : SIZE_MAX, sizeof(*changes->changes));
    coder_require(coder, !changes->is_cut || (is_by_key && changes->n > 0));
    for (size_t i = 0; i < changes->n && coder_is_sound(coder); i++) {
        struct history_change *found = &changes->changes[i];
        change(coder, found, true);
        if (changes->with_previous || is_by_key) {
            previous(coder, found, !is_by_key || changes->detail == HISTORY_VALUES);
        }
        if (coder->reads && coder_is_sound(coder)) {
            coder_require(coder, was_asked(changes, found) && found->revision <= revision);
            coder_require(coder, !is_ordered || (found->revision >= least &&
                                                 found->revision <= changes->upto));
            coder_require(coder, !is_by_key || i == 0 ||
                                     key_compare(found[-1].key, found[-1].key_len, found->key,
                                                 found->key_len) < 0);
            least = is_by_key ? least : found->revision;
        }
    }
}

static void revisions_answer(struct coder *coder, struct history_revisions *back, size_t n_changes)
{
    uint64_t before = back->before;
    word(coder, &back->next);
    word(coder, &back->oldest_ms);
    back->revisions =
        items(coder, back->revisions, &back->n, back->n_max, sizeof(*back->revisions));
    for (size_t i = 0; i < back->n && coder_is_sound(coder); i++) {
        struct history_revision *found = &back->revisions[i];
        word(coder, &found->revision);
        word(coder, &found->time_ms);
        origin(coder, &found->authorship);
        found->first = size(coder, found->first, n_changes);
        found->n = size(coder, found->n, n_changes - found->first);
        found->n_left_out = size(coder, found->n_left_out, UINT32_MAX);
        coder_require(coder, found->revision < before);
        before = found->revision;
    }
    coder_require(coder, back->next <= before);
}

static void instant_answer(struct coder *coder, struct history_instant *found, uint64_t revision)
{
    word(coder, &found->early);
    word(coder, &found->late);
    coder_require(coder, found->early <= revision && found->late <= revision);
}

static void copy_answer(struct coder *coder, struct history_copy *copy)
{
    cursor(coder, copy);
    flag(coder, &copy->is_last);
    copy->bytes = coder_string_owned(coder, copy->bytes, &copy->n, SIZE_MAX, CODER_VARINT);
}

static void answer(struct coder *coder, void *subject)
{
    const struct message *message = subject;
    struct replica_operation *operation = message->operation;
    const uint64_t revision = message->moment.revision;
    const enum kind kind = kind_of(operation);
    coder_require(coder, size(coder, FORMAT_VERSION, SIZE_MAX) == FORMAT_VERSION);
    if (kind == KIND_VERSIONS) {
        versions_answer(coder, operation->history, revision);
    } else if (kind == KIND_COPY) {
        copy_answer(coder, operation->copy);
    } else if (kind == KIND_INSTANT) {
        instant_answer(coder, &operation->changes->instant, revision);
    } else {
        changes_answer(coder, operation->changes, revision);
    }
    if (kind == KIND_REVISIONS) {
        revisions_answer(coder, operation->changes->back, operation->changes->n);
    }
    coder_require(coder, bytes_left(&coder->reader) == SEAL_BYTES);
}

unsigned char *history_answer_encode(struct replica_operation *operation, size_t *ret_bytes)
{
    unsigned char *bytes =
        encode(answer, (struct message){.operation = operation}, SEAL_BYTES, ret_bytes);
    if (bytes != NULL) {
        const size_t n = *ret_bytes - SEAL_BYTES;
        bytes_little_endian_put(bytes + n, XXH3_64bits(bytes, n), SEAL_BYTES);
    }
    return bytes;
}

bool history_answer_decode(const void *bytes, size_t n, struct history_moment moment,
                           struct replica_operation *operation)
{
    return coder_read(answer, &(struct message){operation, moment}, bytes, n) &&
           bytes_little_endian_get((const char *)bytes + n - SEAL_BYTES, SEAL_BYTES) ==
               XXH3_64bits(bytes, n - SEAL_BYTES);
}
