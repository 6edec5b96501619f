/* See memo.h. A memo holds until its topic is touched. Without memory there are none. */
#include "api/consul/naming/memo.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define MEMOS          16
#define MEMO_BYTES_MAX (1u << 20)

struct memo {
    struct text key;
    uint64_t revision;
    uint64_t fingerprint; /* 0: not known */
    struct blob *json;    /* NULL: not known */
};

static pthread_key_t thread_key;
static bool has_thread_key;
static _Atomic size_t kept_bytes; /* By all threads */

static void memo_clear(struct memo *memo)
{
    free(memo->key.bytes);
    kept_bytes -= memo->json != NULL ? memo->json->bytes : 0;
    blob_release(memo->json);
}

static void memos_free(void *memos)
{
    for (size_t i = 0; i < MEMOS; i++) {
        memo_clear((struct memo *)memos + i);
    }
    free(memos);
}

static void thread_key_make(void)
{
    has_thread_key = pthread_key_create(&thread_key, memos_free) == 0;
}

static struct memo *memos_of_thread(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, thread_key_make);
    struct memo *memos = has_thread_key ? pthread_getspecific(thread_key) : NULL;
    if (memos == NULL && has_thread_key) {
        memos = calloc(MEMOS, sizeof(*memos));
        if (pthread_setspecific(thread_key, memos) != 0) {
            free(memos);
            return NULL;
        }
    }
    return memos;
}

static void key_add(struct text *key, const char *text, size_t n)
{
    text_add(key, (const char *)&n, sizeof(n));
    for (size_t i = 0; i < n; i++, text = naming_text_next(text)) {
        text_add(key, text, strlen(text) + 1);
    }
}

/* The question's memo, which may be a new one in the place of another. NULL: out of memory. */
static struct memo *memo_find(const struct memo_question *question, uint64_t revision)
{
    const struct naming_query *query = &question->query;
    const unsigned numbers[] = {question->shape, query->subject, query->unwanted};
    struct text key = {0};
    text_add(&key, (const char *)numbers, sizeof(numbers));
    key_add(&key, query->name, 1);
    key_add(&key, query->id, query->id != NULL);
    key_add(&key, query->tags.first, query->tags.n);
    key_add(&key, query->node_meta.first, query->node_meta.n);
    if (query->filter != NULL) {
        const struct services_reader *reader = &question->reader;
        const struct client_identity *identity = reader->identity;
        const uint64_t state[] = {reader->grants->version, identity->kind,
                                  identity_holds(reader->grants, identity)};
        text_add(&key, (const char *)state, sizeof(state));
        key_add(&key, identity->name, 1);
    }
    struct memo *memos = key.failed ? NULL : memos_of_thread();
    struct memo *memo = memos != NULL ? &memos[XXH3_64bits(key.bytes, key.n) % MEMOS] : NULL;
    const uint64_t stamp = naming_registry_stamp(question->registry, naming_topic_of_query(query));
    if (memo == NULL || (stamp <= memo->revision && memo->key.n == key.n &&
                         memcmp(memo->key.bytes, key.bytes, key.n) == 0)) {
        free(key.bytes);
        return memo;
    }
    memo_clear(memo);
    *memo = (struct memo){.key = key, .revision = revision};
    return memo;
}

uint64_t memo_fingerprint(const struct memo_question *question,
                          const struct naming_catalog *catalog, uint64_t revision)
{
    struct memo *memo = memo_find(question, revision);
    if (memo != NULL && memo->fingerprint != 0) {
        return memo->fingerprint;
    }
    const uint64_t fingerprint = naming_fingerprint(catalog, &question->query);
    if (memo != NULL) {
        memo->fingerprint = fingerprint;
    }
    return fingerprint;
}

struct blob *memo_answer(const struct memo_question *question, const struct naming_catalog *catalog,
                         uint64_t revision, const char *datacenter, struct account *account,
                         size_t *ret_bytes)
{
    struct memo *memo = memo_find(question, revision);
    if (memo != NULL && memo->json != NULL) {
        *ret_bytes = memo->json->bytes;
        return blob_retain(memo->json);
    }
    struct blob *json =
        render_blob(catalog, &question->query, question->shape, datacenter, account, ret_bytes);
    if (memo != NULL && json != NULL && json->bytes <= MEMO_BYTES_MAX &&
        kept_bytes + json->bytes <= budget_max(account->budget) / 16) {
        kept_bytes += json->bytes;
        memo->json = blob_retain(json);
    }
    return json;
}
