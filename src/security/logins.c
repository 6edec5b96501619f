/* Checks passwords on a background thread, with rate limits on wrong ones. The limits are checked
 * when a login is queued, and again when it leaves the queue. So sending many guesses at once gains
 * nothing. Right passwords are remembered, so many logins with the same one cost one hash.
 *
 * There are two queues, which the thread serves in turn. The queue `familiar` has the logins of
 * users who have logged in from that address before, and the requests to hash a new password.
 */
#include "security/logins.h"

#include "base/clock.h"
#include "base/container.h"
#include "base/thread.h"
#include "security/throttle.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#define WAITING_MAX         512 /* The most logins in each of the two queues */
#define ADDRESS_WAITING_MAX 128 /* The most logins from one address in each queue */
#define REMEMBERED_N        4096

enum bucket { OF_PAIR, OF_ADDRESS, OF_NAME, OF_PAIR_UNDER_ATTACK, BUCKETS_N };

static const struct {
    uint32_t burst;
    uint64_t interval_us;
} buckets[BUCKETS_N] = {
    [OF_PAIR] = {5, 2000000},
    [OF_ADDRESS] = {20, 500000},
    [OF_NAME] = {20, 2000000},
    [OF_PAIR_UNDER_ATTACK] = {1, 60000000},
};

struct digest {
    unsigned char bytes[SHA256_DIGEST_LENGTH];
};

struct logins {
    unsigned char secret[32];

    struct thread thread; /* The thread's lock guards the following fields */
    struct inbox_list familiar, others;
    struct throttle *throttles[BUCKETS_N];
    /* Digests of the pairs of address and user that have logged in. */
    struct digest pairs[REMEMBERED_N];

    /* Digests of passwords that were right. Only the thread uses them. */
    struct digest passwords[REMEMBERED_N];
};

/* A client's address and the user name that it tries. */
struct pair {
    struct source network;
    char name[GRANTS_NAME_BYTES_MAX + 1];
};

static struct pair pair_of(const struct login *login)
{
    struct pair pair = {.network = source_network(&login->source)};
    memcpy(pair.name, login->name, strlen(login->name));
    return pair;
}

/* ---- Remembering successful logins ---- */

static struct digest digest_of(const struct logins *logins, const void *first, size_t first_len,
                               const void *second, size_t second_len)
{
    unsigned char text[sizeof(logins->secret) + sizeof(struct pair) + PASSWORD_BYTES_MAX];
    struct digest digest;
    memcpy(text, logins->secret, sizeof(logins->secret));
    memcpy(text + sizeof(logins->secret), first, first_len);
    memcpy(text + sizeof(logins->secret) + first_len, second, second_len);
    if (SHA256(text, sizeof(logins->secret) + first_len + second_len, digest.bytes) == NULL) {
        abort(); /* A wrong digest could let a wrong password pass */
    }
    OPENSSL_cleanse(text, sizeof(text));
    return digest;
}

static struct digest *place_of(struct digest table[static REMEMBERED_N],
                               const struct digest *digest)
{
    return &table[(digest->bytes[0] << 8 | digest->bytes[1]) % REMEMBERED_N];
}

static bool is_remembered(struct digest table[static REMEMBERED_N], const struct digest *digest)
{
    return CRYPTO_memcmp(place_of(table, digest), digest, sizeof(*digest)) == 0;
}

static bool is_familiar(struct logins *logins, const struct pair *pair)
{
    const struct digest digest = digest_of(logins, pair, sizeof(*pair), "", 0);
    return is_remembered(logins->pairs, &digest);
}

static bool is_right(struct logins *logins, const struct login *login)
{
    const struct digest digest = digest_of(logins, login->hash, strlen(login->hash) + 1,
                                           login->password, login->password_len);
    if (!is_remembered(logins->passwords, &digest) &&
        !password_fits(login->password, login->password_len, login->hash)) {
        return false;
    }
    *place_of(logins->passwords, &digest) = digest;
    return true;
}

/* ---- Token buckets; the caller holds the lock ---- */

static const void *key_of(enum bucket bucket, const struct pair *pair, size_t *ret_len)
{
    *ret_len = bucket == OF_ADDRESS ? sizeof(pair->network)
               : bucket == OF_NAME  ? sizeof(pair->name)
                                    : sizeof(*pair);
    return bucket == OF_NAME ? (const void *)pair->name : pair;
}

static uint64_t bucket_wait_us(const struct logins *logins, enum bucket bucket,
                               const struct pair *pair)
{
    size_t n;
    const void *key = key_of(bucket, pair, &n);
    return throttle_wait_us(logins->throttles[bucket], key, n, clock_now_us());
}

static uint64_t wait_us(struct logins *logins, const struct pair *pair)
{
    const uint64_t pair_us = bucket_wait_us(logins, OF_PAIR, pair);
    if (is_familiar(logins, pair)) {
        return pair_us;
    }
    const uint64_t address_us = bucket_wait_us(logins, OF_ADDRESS, pair);
    const uint64_t attack_us = bucket_wait_us(logins, OF_PAIR_UNDER_ATTACK, pair);
    const uint64_t longer_us = pair_us > address_us ? pair_us : address_us;
    return attack_us > longer_us ? attack_us : longer_us;
}

static void failure_count(struct logins *logins, const struct pair *pair)
{
    const bool attacked = bucket_wait_us(logins, OF_NAME, pair) > 0;
    for (enum bucket bucket = 0; bucket < BUCKETS_N; bucket++) {
        size_t n;
        const void *key = key_of(bucket, pair, &n);
        /* Take no token from an empty bucket, so that the wait stays bounded. */
        if (bucket_wait_us(logins, bucket, pair) == 0 &&
            (bucket != OF_PAIR_UNDER_ATTACK || attacked)) {
            throttle_count(logins->throttles[bucket], key, n, clock_now_us());
        }
    }
}

/* ---- The background thread that checks and hashes passwords ---- */

static void login_return(struct login *login, enum login_result result)
{
    OPENSSL_cleanse(login->password, login->password_len);
    login->result = result;
    inbox_put_chain(login->reply, &login->job.item, &login->job.item);
}

static struct login *queue_take(struct inbox_list *queue)
{
    struct inbox_item *item = queue->first;
    if (item == NULL) {
        return NULL;
    }
    queue->first = item->next;
    queue->n--;
    return container_of(item, struct login, job.item);
}

/* Checks or hashes the password of one login. The caller holds the lock, which is released during
 * the hashing. */
static enum login_result login_serve(struct logins *logins, struct login *login)
{
    const struct pair pair = pair_of(login);
    login->wait_ms = login->makes_hash ? 0 : (wait_us(logins, &pair) + 999) / 1000;
    if (login->wait_ms > 0) {
        return LOGIN_SLOWED;
    }
    thread_unlock(&logins->thread);
    bool done;
    if (login->makes_hash) {
        done = password_hash(login->password, login->password_len, login->hash);
    } else {
        done = is_right(logins, login);
    }
    thread_lock(&logins->thread);
    if (login->makes_hash) {
        return done ? LOGIN_DONE : LOGIN_FAILED;
    }
    if (!done) {
        failure_count(logins, &pair);
        return LOGIN_WRONG;
    }
    const struct digest digest = digest_of(logins, &pair, sizeof(pair), "", 0);
    *place_of(logins->pairs, &digest) = digest;
    return LOGIN_DONE;
}

static void logins_run(void *argument)
{
    struct logins *logins = argument;
    thread_lock(&logins->thread);
    for (bool familiar_first = true;; familiar_first = !familiar_first) {
        const bool familiar = familiar_first ? logins->familiar.n > 0 : logins->others.n == 0;
        struct login *login = queue_take(familiar ? &logins->familiar : &logins->others);
        if (login != NULL && logins->thread.stopping) {
            login_return(login, LOGIN_FAILED);
        } else if (login != NULL) {
            login_return(login, login_serve(logins, login));
        } else if (logins->thread.stopping) {
            break;
        } else {
            thread_wait(&logins->thread, NULL);
        }
    }
    thread_unlock(&logins->thread);
}

/* ---- Queuing logins, starting and stopping: called by other threads ---- */

static bool has_room(const struct inbox_list *queue, const struct source *network)
{
    size_t same = 0;
    for (const struct inbox_item *at = queue->first; at != NULL; at = at->next) {
        const struct source other =
            source_network(&container_of(at, struct login, job.item)->source);
        same += memcmp(&other, network, sizeof(other)) == 0;
    }
    return queue->n < WAITING_MAX && same < ADDRESS_WAITING_MAX;
}

void logins_submit(struct logins *logins, struct login *login)
{
    const struct pair pair = pair_of(login);
    thread_lock(&logins->thread);
    struct inbox_list *queue =
        login->makes_hash || is_familiar(logins, &pair) ? &logins->familiar : &logins->others;
    login->wait_ms = login->makes_hash ? 0 : (wait_us(logins, &pair) + 999) / 1000;
    if (login->wait_ms > 0) {
        login_return(login, LOGIN_SLOWED);
    } else if (!has_room(queue, &pair.network)) {
        login_return(login, LOGIN_BUSY);
    } else {
        inbox_list_add(queue, &login->job.item);
        thread_notify(&logins->thread);
    }
    thread_unlock(&logins->thread);
}

struct logins *logins_start(void)
{
    struct logins *logins = calloc(1, sizeof(*logins));
    if (logins == NULL) {
        return NULL;
    }
    bool whole = RAND_bytes(logins->secret, sizeof(logins->secret)) == 1;
    for (size_t i = 0; i < BUCKETS_N && whole; i++) {
        logins->throttles[i] = throttle_new(buckets[i].burst, buckets[i].interval_us);
        whole = logins->throttles[i] != NULL;
    }
    if (!whole || thread_start(&logins->thread, "passwords", logins_run, logins) != 0) {
        logins_stop(logins);
        return NULL;
    }
    return logins;
}

void logins_stop(struct logins *logins)
{
    if (logins == NULL) {
        return;
    }
    thread_stop(&logins->thread);
    for (size_t i = 0; i < BUCKETS_N; i++) {
        throttle_free(logins->throttles[i]);
    }
    free(logins);
}
