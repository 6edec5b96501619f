/* Encodes and decodes history queries ("questions") between members, and their answers: see
 * codec.h.
 *
 * For each struct, one function does both directions, depending on coder.reads. So the encoder and
 * the decoder cannot differ. A failure sets a flag in the coder, which is checked at the end.
 */
#include "cluster/replica/history/codec.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/key.h"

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

struct coder {
    bool reads;
    struct bytes_reader reader; /* The input. reader.failed also records a failure to encode */
    unsigned char *bytes;
    size_t n, capacity;
};

/* ---- Numbers and strings ---- */

static bool is_sound(const struct coder *coder)
{
    return !coder->reader.failed;
}

static void require(struct coder *coder, bool holds)
{
    coder->reader.failed |= coder->reads && !holds;
}

static void append(struct coder *coder, const void *bytes, size_t n)
{
    coder->reader.failed |= !array_reserve(&coder->bytes, &coder->capacity, coder->n + n);
    if (is_sound(coder) && n > 0) {
        memcpy(coder->bytes + coder->n, bytes, n);
        coder->n += n;
    }
}

static uint64_t number(struct coder *coder, uint64_t value)
{
    if (coder->reads) {
        return bytes_get_varint_strict(&coder->reader);
    }
    unsigned char bytes[BYTES_VARINT_MAX];
    append(coder, bytes, (size_t)((unsigned char *)bytes_varint_put(bytes, value) - bytes));
    return value;
}

static void word(struct coder *coder, uint64_t *value)
{
    *value = number(coder, *value);
}

static void flag(struct coder *coder, bool *value)
{
    const uint64_t found = number(coder, *value);
    require(coder, found <= 1);
    *value = found == 1;
}

/* Encodes or decodes a size, and returns it. A decoded size must not exceed `most`, and is 0 after
 * a failure. */
static size_t size(struct coder *coder, size_t value, size_t most)
{
    const uint64_t found = number(coder, value);
    require(coder, found <= most);
    return coder->reads && !is_sound(coder) ? 0 : found;
}

/* Encodes or decodes a string and its length *n, and returns the string. A decoded string points
 * into the message. */
static const void *string(struct coder *coder, const void *bytes, size_t *n, size_t most)
{
    *n = size(coder, *n, most);
    if (!coder->reads) {
        append(coder, bytes, *n);
        return bytes;
    }
    const void *found = bytes_take(&coder->reader, *n);
    *n = found != NULL ? *n : 0;
    return found != NULL ? found : "";
}

static void string_within(struct coder *coder, void *room, size_t *n, size_t most)
{
    const void *found = string(coder, room, n, most);
    if (coder->reads) {
        memcpy(room, found, *n);
    }
}

/* Concatenates both strings into memory from malloc. If out of memory, it returns NULL, and
 * decoding fails. */
static void *joined(struct coder *coder, const void *first, size_t first_len, const void *second,
                    size_t second_len)
{
    char *copy = malloc(first_len + second_len + 1);
    require(coder, copy != NULL);
    if (copy != NULL) {
        memcpy(mempcpy(copy, first, first_len), second, second_len);
    }
    return copy;
}

/* Encodes or decodes the length *n of an array, and returns the array. When decoding, it allocates
 * a zeroed array. */
static void *items(struct coder *coder, void *array, size_t *n, size_t most, size_t item_bytes)
{
    const size_t fitting = bytes_left(&coder->reader) / ITEM_BYTES_MIN;
    *n = size(coder, *n, most < fitting ? most : fitting);
    if (coder->reads) {
        array = calloc(*n + 1, item_bytes);
        require(coder, array != NULL);
        *n = array != NULL ? *n : 0;
    }
    return array;
}

static unsigned char *written(struct coder *coder, size_t *ret_bytes)
{
    if (!is_sound(coder)) {
        free(coder->bytes);
        return NULL;
    }
    *ret_bytes = coder->n;
    return coder->bytes;
}

/* ---- Encoding and decoding queries ---- */

static void versions_question(struct coder *coder, struct replica_history *asked)
{
    string_within(coder, asked->key, &asked->key_len, sizeof(asked->key));
    word(coder, &asked->before);
    asked->n_max = size(coder, asked->n_max, ASKED_N_MAX);
    asked->bytes_max = size(coder, asked->bytes_max, ASKED_BYTES_MAX);
    flag(coder, &asked->gaps);
    require(coder, asked->key_len > 0 && asked->n_max > 0);
}

static void changes_question(struct coder *coder, struct history_changes *asked, uint64_t revision)
{
    string_within(coder, asked->from, &asked->from_len, sizeof(asked->from));
    string_within(coder, asked->to, &asked->to_len, sizeof(asked->to));
    word(coder, &asked->after);
    asked->bytes_max = size(coder, asked->bytes_max, SIZE_MAX);
    flag(coder, &asked->with_previous);
    asked->held_bytes_max = size(coder, asked->held_bytes_max, SIZE_MAX);
    flag(coder, &asked->deletes_only);
    flag(coder, &asked->with_erased);
    require(coder, asked->after < revision);
    if (coder->reads && asked->bytes_max > ASKED_BYTES_MAX) {
        asked->bytes_max = ASKED_BYTES_MAX;
    }
}

static void page_question(struct coder *coder, struct history_changes *asked)
{
    asked->keys_max = size(coder, asked->keys_max, ASKED_N_MAX);
    asked->detail = (enum history_detail)size(coder, asked->detail, HISTORY_VALUES);
    require(coder, asked->keys_max > 0 && asked->with_erased && !asked->with_previous &&
                       !asked->deletes_only);
}

/* Allocates a query for revisions with `n_spans` key ranges. The rest of the message is copied into
 * the same allocation, and decoding goes on there. So the decoded ranges stay valid after the
 * message is freed. */
static struct history_revisions *spans_make(struct coder *coder, size_t n_spans)
{
    const size_t left = bytes_left(&coder->reader);
    struct history_revisions *back =
        calloc(1, sizeof(*back) + n_spans * sizeof(back->spans[0]) + left);
    require(coder, back != NULL);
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
    if (coder->reads && is_sound(coder)) {
        changes->back = spans_make(coder, n_spans);
    }
    struct history_revisions *back = changes->back;
    if (back == NULL) {
        return;
    }
    word(coder, &back->before);
    back->n_max = size(coder, back->n_max, ASKED_N_MAX);
    flag(coder, &back->with_values);
    require(coder, back->n_max > 0 && changes->bytes_max > 0);
    for (struct history_span *span = back->spans; span < back->spans + n_spans; span++) {
        span->from = string(coder, span->from, &span->from_len, sizeof(changes->to));
        span->to = string(coder, span->to, &span->to_len, sizeof(changes->to));
        require(coder, span == back->spans ||
                           (span[-1].to_len > 0 && key_compare(span[-1].to, span[-1].to_len,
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
    if (operation->changes->back != NULL) {
        return KIND_REVISIONS;
    }
    if (history_instant_is_asked(&operation->changes->instant)) {
        return KIND_INSTANT;
    }
    return operation->changes->keys_max > 0 ? KIND_PAGE : KIND_CHANGES;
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
    return replica_changes_new("", 0, "", 0, 0, 0);
}

static void question(struct coder *coder, enum kind kind, struct replica_operation *operation,
                     struct history_moment *moment)
{
    word(coder, &moment->index);
    word(coder, &moment->revision);
    require(coder, moment->revision < UINT64_MAX);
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
}

unsigned char *history_question_encode(struct replica_operation *operation,
                                       struct history_moment moment, size_t *ret_bytes)
{
    struct coder coder = {0};
    (void)number(&coder, FORMAT_VERSION);
    (void)number(&coder, kind_of(operation));
    question(&coder, kind_of(operation), operation, &moment);
    return written(&coder, ret_bytes);
}

struct replica_operation *history_question_decode(const void *bytes, size_t n,
                                                  struct history_moment *ret_moment)
{
    struct coder coder = {.reads = true, .reader = bytes_reader_of(bytes, n)};
    struct history_moment moment = {0};
    require(&coder, number(&coder, 0) == FORMAT_VERSION);
    const enum kind kind = (enum kind)size(&coder, 0, KIND_INSTANT);
    if (!is_sound(&coder)) {
        return NULL;
    }
    struct replica_operation *operation = blank_operation_new(kind);
    if (operation == NULL) {
        return NULL;
    }
    question(&coder, kind, operation, &moment);
    if (!is_sound(&coder) || bytes_left(&coder.reader) > 0) {
        replica_operation_free(operation);
        return NULL;
    }
    *ret_moment = moment;
    return operation;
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
    require(coder, n == sizeof(found->source.bytes));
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
    if (!with_value) {
        found->value_len = size(coder, found->value_len, UINT32_MAX);
        return;
    }
    const void *value = string(coder, found->value, &found->value_len, UINT32_MAX);
    if (coder->reads) {
        found->value = joined(coder, value, found->value_len, "", 0);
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
    require(coder, found->oldest > 0);
    found->versions =
        items(coder, found->versions, &found->n, asked->n_max, sizeof(*found->versions));
    for (size_t i = 0; i < found->n && is_sound(coder); i++) {
        version(coder, &found->versions[i], asked->bytes_max > 0);
        require(coder, found->versions[i].revision > 0 && found->versions[i].revision < before);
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
        const char *both = found->key =
            joined(coder, key, found->key_len, value, with_value ? found->value_len : 0);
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
    require(coder, found->key_len > 0);
}

static void previous(struct coder *coder, struct history_change *found, bool with_value)
{
    bool has_one = found->previous != NULL;
    flag(coder, &has_one);
    if (coder->reads && has_one) {
        found->previous = calloc(1, sizeof(*found->previous));
        require(coder, found->previous != NULL);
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
    const struct history_revisions *back = changes->back;
    if (back == NULL) {
        const struct history_span span = {changes->from, changes->to, changes->from_len,
                                          changes->to_len};
        return span_has_key(&span, found);
    }
    for (size_t i = 0; i < back->n_spans; i++) {
        if (span_has_key(&back->spans[i], found)) {
            return true;
        }
    }
    return false;
}

/* Encodes or decodes the answer to a query for changes. When decoding, it checks that the changes
 * were asked for, are in order, and are not after `revision`. */
static void changes_answer(struct coder *coder, struct history_changes *changes, uint64_t revision)
{
    if (changes->keys_max > 0) {
        flag(coder, &changes->is_by_key);
        flag(coder, &changes->is_cut);
    }
    const bool is_by_key = changes->is_by_key;
    const bool is_ordered = changes->back == NULL && !changes->deletes_only;
    uint64_t least = changes->after + 1;
    changes->lacked_bytes = size(coder, changes->lacked_bytes, SIZE_MAX / 4);
    word(coder, &changes->upto);
    word(coder, &changes->oldest);
    require(coder,
            changes->upto <= revision &&
                (changes->lacked_bytes == 0 || (changes->held_bytes_max != 0 &&
                                                changes->lacked_bytes > changes->held_bytes_max)));
    changes->changes = items(coder, changes->changes, &changes->n,
                             is_by_key ? changes->keys_max : SIZE_MAX, sizeof(*changes->changes));
    require(coder, !changes->is_cut || (is_by_key && changes->n > 0));
    for (size_t i = 0; i < changes->n && is_sound(coder); i++) {
        struct history_change *found = &changes->changes[i];
        change(coder, found, true);
        if (changes->with_previous || is_by_key) {
            previous(coder, found, !is_by_key || changes->detail == HISTORY_VALUES);
        }
        if (coder->reads && is_sound(coder)) {
            require(coder, was_asked(changes, found) && found->revision <= revision);
            require(coder,
                    !is_ordered || (found->revision >= least && found->revision <= changes->upto));
            require(coder, !is_by_key || i == 0 ||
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
    for (size_t i = 0; i < back->n && is_sound(coder); i++) {
        struct history_revision *found = &back->revisions[i];
        word(coder, &found->revision);
        word(coder, &found->time_ms);
        origin(coder, &found->authorship);
        found->first = size(coder, found->first, n_changes);
        found->n = size(coder, found->n, n_changes - found->first);
        found->n_left_out = size(coder, found->n_left_out, UINT32_MAX);
        require(coder, found->revision < before);
        before = found->revision;
    }
    require(coder, back->next <= before);
}

static void instant_answer(struct coder *coder, struct history_instant *found, uint64_t revision)
{
    word(coder, &found->early);
    word(coder, &found->late);
    require(coder, found->early <= revision && found->late <= revision);
}

static void copy_answer(struct coder *coder, struct history_copy *copy)
{
    cursor(coder, copy);
    flag(coder, &copy->is_last);
    const void *piece = string(coder, copy->bytes, &copy->n, SIZE_MAX);
    if (coder->reads) {
        copy->bytes = joined(coder, piece, copy->n, "", 0);
    }
}

static void answer(struct coder *coder, struct replica_operation *operation, uint64_t revision)
{
    const enum kind kind = kind_of(operation);
    require(coder, number(coder, FORMAT_VERSION) == FORMAT_VERSION);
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
}

unsigned char *history_answer_encode(struct replica_operation *operation, size_t *ret_bytes)
{
    struct coder coder = {0};
    answer(&coder, operation, 0);
    size_t n = 0;
    unsigned char *bytes = written(&coder, &n);
    if (bytes == NULL || !array_resize(&bytes, n + SEAL_BYTES)) {
        free(bytes);
        return NULL;
    }
    bytes_little_endian_put(bytes + n, XXH3_64bits(bytes, n), SEAL_BYTES);
    *ret_bytes = n + SEAL_BYTES;
    return bytes;
}

bool history_answer_decode(const void *bytes, size_t n, struct history_moment moment,
                           struct replica_operation *operation)
{
    struct coder coder = {.reads = true, .reader = bytes_reader_of(bytes, n)};
    answer(&coder, operation, moment.revision);
    return is_sound(&coder) && bytes_left(&coder.reader) == SEAL_BYTES &&
           bytes_get(&coder.reader, SEAL_BYTES) == XXH3_64bits(bytes, n - SEAL_BYTES);
}
