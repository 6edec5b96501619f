/* A small per-thread cache of the responses to catalog queries. An entry is valid until the
 * registry records a change that may affect its query. If the cache cannot be allocated, every
 * response is computed again.
 *
 * The registry holds the service catalog, and the revisions at which its parts last changed.
 */
#include "api/consul/catalog/response_cache.h"

#include "api/consul/catalog/filter.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define ENTRIES         16
#define ENTRY_BYTES_MAX (1u << 20)

struct entry {
    struct text key;
    uint64_t revision;
    uint64_t fingerprint; /* Hash of the result; 0: not computed yet */
    struct blob *json;    /* The rendered response; NULL: not cached */
};

static pthread_key_t thread_key;
static bool has_thread_key;
static _Atomic size_t kept_bytes; /* Size of the cached responses of all threads */

static void entry_clear(struct entry *entry)
{
    free(entry->key.bytes);
    kept_bytes -= entry->json != NULL ? entry->json->bytes : 0;
    blob_release(entry->json);
}

static void entries_free(void *entries)
{
    for (size_t i = 0; i < ENTRIES; i++) {
        entry_clear((struct entry *)entries + i);
    }
    free(entries);
}

static void thread_key_make(void)
{
    has_thread_key = pthread_key_create(&thread_key, entries_free) == 0;
}

static struct entry *entries_of_thread(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, thread_key_make);
    struct entry *entries = has_thread_key ? pthread_getspecific(thread_key) : NULL;
    if (entries == NULL && has_thread_key) {
        entries = calloc(ENTRIES, sizeof(*entries));
        if (pthread_setspecific(thread_key, entries) != 0) {
            free(entries);
            return NULL;
        }
    }
    return entries;
}

static void key_add(struct text *key, const char *text, size_t n)
{
    text_add(key, (const char *)&n, sizeof(n));
    for (size_t i = 0; i < n; i++, text = catalog_text_next(text)) {
        text_add(key, text, strlen(text) + 1);
    }
}

/* Returns the cache entry for the query. If its slot holds another query or an outdated result, the
 * slot is reset to an empty entry. Returns NULL if out of memory. */
static struct entry *entry_find(const struct response_cache_question *question, uint64_t revision)
{
    const struct catalog_query *query = &question->query;
    const unsigned numbers[] = {question->shape, query->subject, query->unwanted};
    struct text key = {0};
    text_add(&key, (const char *)numbers, sizeof(numbers));
    key_add(&key, query->name, 1);
    key_add(&key, query->id, query->id != NULL);
    key_add(&key, query->tags.first, query->tags.n);
    key_add(&key, query->node_meta.first, query->node_meta.n);
    key_add(&key, query->condition != NULL ? query->condition->text : "", 1);
    if (query->filter != NULL) {
        const struct services_reader *reader = &question->reader;
        const struct grants_identity *identity = reader->identity;
        const uint64_t state[] = {reader->grants->version, identity->kind,
                                  grants_identity_holds(reader->grants, identity)};
        text_add(&key, (const char *)state, sizeof(state));
        key_add(&key, identity->name, 1);
    }
    struct entry *entries = NULL;
    if (!key.failed) {
        entries = entries_of_thread();
    }
    struct entry *entry =
        entries != NULL ? &entries[XXH3_64bits(key.bytes, key.n) % ENTRIES] : NULL;
    const uint64_t stamp =
        catalog_registry_stamp(question->registry, catalog_topic_of_query(query));
    if (entry == NULL || (stamp <= entry->revision && entry->key.n == key.n &&
                          memcmp(entry->key.bytes, key.bytes, key.n) == 0)) {
        free(key.bytes);
        return entry;
    }
    entry_clear(entry);
    *entry = (struct entry){.key = key, .revision = revision};
    return entry;
}

uint64_t response_cache_fingerprint(const struct response_cache_question *question,
                                    const struct catalog *catalog, uint64_t revision)
{
    struct entry *entry = entry_find(question, revision);
    if (entry != NULL && entry->fingerprint != 0) {
        return entry->fingerprint;
    }
    const uint64_t fingerprint = catalog_fingerprint(catalog, &question->query);
    if (filter_pass_end(question->query.condition) && entry != NULL) {
        entry->fingerprint = fingerprint;
    }
    return fingerprint;
}

struct blob *response_cache_answer(const struct response_cache_question *question,
                                   const struct catalog *catalog, uint64_t revision,
                                   const char *datacenter, struct budget_account *account,
                                   size_t *ret_bytes)
{
    struct entry *entry = entry_find(question, revision);
    if (entry != NULL && entry->json != NULL) {
        *ret_bytes = entry->json->bytes;
        return blob_retain(entry->json);
    }
    struct blob *json =
        render_blob(catalog, &question->query, question->shape, datacenter, account, ret_bytes);
    if (filter_pass_end(question->query.condition) && entry != NULL && json != NULL &&
        json->bytes <= ENTRY_BYTES_MAX &&
        kept_bytes + json->bytes <= budget_max(account->budget) / 16) {
        kept_bytes += json->bytes;
        entry->json = blob_retain(json);
    }
    return json;
}
