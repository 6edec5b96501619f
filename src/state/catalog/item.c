/* Encodes, decodes, compares and copies the items of the catalog: nodes, services and checks. */
#include "state/catalog/item.h"

#include "base/bytes.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define FORMAT 1

/* The fields of struct catalog_item, in the order of their encoding. */
/* clang-format off */
#define SHOWN_NUMBERS(X) X(kind) X(flags) X(port) X(weight_passing) X(weight_warning) X(status) \
                         X(ttl_ms) X(deregister_ms) X(tags.n) X(meta.n)
#define NUMBERS(X)       SHOWN_NUMBERS(X) X(lease) X(created) X(modified)
#define TEXTS(X)         X(node) X(id) X(name) X(address) X(details) X(service) X(type) X(notes) X(output)
/* clang-format on */

const char *catalog_text_next(const char *text)
{
    return text + strlen(text) + 1;
}

bool catalog_has_tag(const struct catalog_item *service, const char *tag)
{
    const char *own = service->tags.first;
    for (size_t i = 0; i < service->tags.n; i++, own = catalog_text_next(own)) {
        if (strcasecmp(own, tag) == 0) {
            return true;
        }
    }
    return false;
}

void catalog_uuid(uint64_t number, char ret_text[static CATALOG_UUID_BYTES])
{
    snprintf(ret_text, CATALOG_UUID_BYTES, "%08x-0000-8000-8000-%012x", (unsigned)(number >> 32),
             (unsigned)number);
}

/* ---- Encoding and decoding ---- */

static struct catalog_texts one(const char *text)
{
    return (struct catalog_texts){.first = text != NULL ? text : "", .n = 1};
}

static size_t texts_size(struct catalog_texts texts)
{
    size_t size = 0;
    for (size_t i = 0; i < texts.n; i++) {
        size += strlen(texts.first + size) + 1;
    }
    return size;
}

static unsigned char *texts_put(unsigned char *at, struct catalog_texts texts)
{
    if (texts.n == 0) {
        return at;
    }
    return mempcpy(at, texts.first, texts_size(texts));
}

/* Consumes `n` NUL-terminated strings, and returns the first. */
static const char *texts_get(struct bytes_reader *in, uint64_t n)
{
    const char *first = (const char *)in->at;
    for (; n > 0 && !in->failed; n--) {
        (void)bytes_take(in, strnlen((const char *)in->at, bytes_left(in)) + 1);
    }
    return first;
}

size_t catalog_item_size(const struct catalog_item *item)
{
    size_t size = 1 + texts_size(item->tags) + texts_size(item->meta);
#define X(member) size += bytes_varint_size(item->member);
    NUMBERS(X)
#undef X
#define X(member) size += texts_size(one(item->member));
    TEXTS(X)
#undef X
    return size;
}

void catalog_item_encode(const struct catalog_item *item, void *ret_bytes)
{
    unsigned char *at = ret_bytes;
    *at++ = FORMAT;
#define X(member) at = bytes_varint_put(at, item->member);
    NUMBERS(X)
#undef X
#define X(member) at = texts_put(at, one(item->member));
    TEXTS(X)
#undef X
    texts_put(texts_put(at, item->tags), item->meta);
}

static bool members_get(const void *bytes, size_t n, struct catalog_item *item)
{
    struct bytes_reader in = bytes_reader_of(bytes, n);
    if (bytes_get(&in, 1) != FORMAT) {
        return false;
    }
#define X(member) item->member = bytes_get_varint_lax(&in);
    NUMBERS(X)
#undef X
#define X(member) item->member = texts_get(&in, 1);
    TEXTS(X)
#undef X
    item->tags.first = texts_get(&in, item->tags.n);
    item->meta.first = texts_get(&in, item->meta.n);
    return !in.failed && bytes_left(&in) == 0;
}

bool catalog_item_decode(const void *bytes, size_t n, struct catalog_item *ret_item)
{
    struct catalog_item item;
    if (!members_get(bytes, n, &item) || item.kind > CATALOG_SESSION_CHECK ||
        item.status > CATALOG_CRITICAL || item.meta.n % 2 != 0 ||
        item.ttl_ms > CATALOG_TIME_MS_MAX || item.deregister_ms > CATALOG_TIME_MS_MAX ||
        *item.node == '\0' || strlen(item.node) > CATALOG_NODE_BYTES_MAX ||
        strlen(item.id) > CATALOG_ID_BYTES_MAX ||
        (*item.id == '\0' && (item.kind == CATALOG_SERVICE || item.kind == CATALOG_CHECK))) {
        return false;
    }
    *ret_item = item;
    return true;
}

static bool texts_equal(struct catalog_texts a, struct catalog_texts b)
{
    const size_t size = texts_size(a);
    return size == texts_size(b) && (size == 0 || memcmp(a.first, b.first, size) == 0);
}

bool catalog_item_equal(const struct catalog_item *a, const struct catalog_item *b)
{
    bool equal = texts_equal(a->tags, b->tags) && texts_equal(a->meta, b->meta);
#define X(member) equal = equal && a->member == b->member;
    SHOWN_NUMBERS(X)
#undef X
#define X(member) equal = equal && texts_equal(one(a->member), one(b->member));
    TEXTS(X)
#undef X
    return equal;
}

/* ---- Reference-counted copies of items: the struct, followed by its encoding ---- */

const struct catalog_item *catalog_item_copy(const struct catalog_item *item)
{
    const size_t n = catalog_item_size(item);
    struct catalog_item *copy = catalog_shared_new(sizeof(*copy) + n);
    if (copy != NULL) {
        catalog_item_encode(item, copy + 1);
        (void)members_get(copy + 1, n, copy);
    }
    return copy;
}

const void *catalog_item_bytes(const struct catalog_item *item, size_t *ret_n)
{
    *ret_n = catalog_shared_bytes(item) - sizeof(*item);
    return item + 1;
}
