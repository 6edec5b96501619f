/* See sim_erasure.h. */
#include "sim/sim_erasure.h"

#include "cluster/raft/backend.h"
#include "cluster/replica/replica_private.h"
#include "core/kv/write.h"
#include "lib/damage.h"
#include "lib/packs.h"
#include "sim/sim_model.h"
#include "sim/sim_request.h"

#include <assert.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define PAUSE_MS_MAX 3000
#define AGAIN_MS     300
#define PATIENCE_MS  1500
#define BUSY_KEYS    6 /* The first keys change most often */

struct sim_erasures {
    struct sim_world *world;
    struct random random;
    struct sim_request request;
    uint64_t due_ms;
};

/* ---- Requests ---- */

static void erasure_send(struct sim_erasures *erasures, struct sim_node *node)
{
    const size_t first = random_below(&erasures->random, BUSY_KEYS);
    const size_t kind = random_below(&erasures->random, 3);
    const size_t end =
        first + 1 + random_below(&erasures->random, kind == 1 ? BUSY_KEYS : SIM_KEYS_MAX);
    char from[SIM_KEY_BYTES], to[SIM_KEY_BYTES];
    struct kv_change keys = {.type = KV_CHANGE_DELETE, .key = {from, sim_key_text(first, from)}};

    if (kind > 0) {
        keys.type = KV_CHANGE_DELETE_RANGE;
        keys.value = (struct kv_bytes){to, sim_key_text(end, to)};
    }
    sim_event("erase", node->place, first, kind > 0 ? end : first + 1);
    sim_node_current = node;
    sim_request_send(&erasures->request, kv_erase_operation(&(struct kv_origin){0}, &keys),
                     PATIENCE_MS);
}

static void answer_check(const struct sim_erasures *erasures, const struct replica_operation *reply)
{
    size_t n;
    const struct sim_model_erasure *all = sim_model_erasures(erasures->world->model, &n);

    if (reply->present == 0 || reply->present > n ||
        all[reply->present - 1].revision != reply->revision) {
        sim_fail("there is no erasure %" PRIu64 " at revision %" PRIu64, reply->present,
                 reply->revision);
    }
    sim_count(SIM_COUNT_ERASURES);
}

void sim_erasures_turn(struct sim_erasures *erasures)
{
    const uint64_t now_ms = erasures->world->now_ms;
    struct replica_operation *reply = sim_request_take(&erasures->request);

    if (reply != NULL) {
        sim_event("erased", (uint64_t)-reply->status, reply->present, reply->revision);
        if (reply->status == 0) {
            answer_check(erasures, reply);
        }
        if (reply->status == 0 && erasures->due_ms != SIM_NEVER) {
            erasures->due_ms = now_ms + random_below(&erasures->random, PAUSE_MS_MAX);
        }
        replica_operation_free(reply);
    }
    if (now_ms < erasures->due_ms) {
        return;
    }
    struct sim_node *node = sim_request_node(erasures->world, &erasures->random);
    erasures->due_ms = now_ms + AGAIN_MS;
    if (node != NULL && !sim_request_waits(&erasures->request)) {
        erasure_send(erasures, node);
    }
}

/* ---- The files ---- */

const struct sim_node *sim_erasures_left(const struct sim_erasures *erasures)
{
    const struct sim_world *world = erasures->world;
    size_t n;

    (void)sim_model_erasures(world->model, &n);
    for (size_t i = 0; i < world->n && n > 0; i++) {
        struct replica_status status = {0};
        if (world->nodes[i]->running) {
            sim_node_status(world->nodes[i], &status);
        }
        if (world->nodes[i]->founded && (status.erasures != n || status.erasures_pending > 0)) {
            return world->nodes[i];
        }
    }
    return NULL;
}

/* The number alone proves nothing: other bytes may lie over the beginning of a dead copy. */
static bool is_erased(const struct sim_model_change *const *erased, const char *text)
{
    uint64_t value;

    memcpy(&value, text, sizeof(value));
    return value < SIM_VALUES_MAX && erased[value] != NULL &&
           memcmp(erased[value]->text, text, SIM_MODEL_TEXT_BYTES) == 0;
}

/* `erased` is by the number of a value. */
static void bytes_search(const struct sim_node *node, const char *path, const char *bytes,
                         size_t size, const struct sim_model_change *const *erased)
{
    uint64_t value;

    if (size <= 2 * SIM_MODEL_TEXT_BYTES) {
        return;
    }
    for (const char *at = bytes + sizeof(value);
         (at = memmem(at, (size_t)(bytes + size - SIM_MODEL_TEXT_BYTES - at), SIM_ERASURE_MARK,
                      SIM_ERASURE_MARK_BYTES)) != NULL;
         at++) {
        memcpy(&value, at - sizeof(value), sizeof(value));
        if (is_erased(erased, at - sizeof(value))) {
            sim_fail("%s has finished all erasures, but its file %s has the erased value %" PRIu64,
                     node->name, strrchr(path, '/') + 1, value);
        }
        sim_count(SIM_COUNT_VALUES_KEPT);
    }
}

static void file_search(const struct sim_node *node, const char *path,
                        const struct sim_model_change *const *erased)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const off_t size = lseek(fd, 0, SEEK_HOLE);

    assert(fd >= 0);
    if (size <= 0) {
        close(fd);
        return;
    }
    char *bytes = mmap(NULL, (size_t)size, PROT_READ, MAP_SHARED, fd, 0);
    assert(bytes != MAP_FAILED);
    bytes_search(node, path, bytes, (size_t)size, erased);

    /* The search stops short of the end, where the last value may lie. So zeros follow it. */
    size_t n = 0;
    unsigned char *values = packs_unfold(bytes, (size_t)size, &n);
    char *padded = calloc(1, n + 2 * SIM_MODEL_TEXT_BYTES);
    assert(padded != NULL);
    bytes_search(node, path, memcpy(padded, values, n), n + 2 * SIM_MODEL_TEXT_BYTES, erased);
    free(padded);
    free(values);
    munmap(bytes, (size_t)size);
    close(fd);
}

static void files_search(const struct sim_node *node, enum damage_kind kind,
                         const struct sim_model_change *const *erased)
{
    glob_t files = damage_files((struct damage_node){.directory = node->folder}, kind);

    for (size_t i = 0; i < files.gl_pathc; i++) {
        file_search(node, files.gl_pathv[i], erased);
    }
    globfree(&files);
}

void sim_erasures_end(const struct sim_erasures *erasures)
{
    const struct sim_world *world = erasures->world;
    const struct sim_model_change **erased = calloc(SIM_VALUES_MAX, sizeof(void *));
    uint64_t last_index = 0;
    size_t n;
    const struct sim_model_change *all = sim_model_changes(world->model, 0, &n);

    assert(erased != NULL);
    for (const struct sim_model_change *at = all; at < all + n; at++) {
        if (at->erasure != 0) {
            uint64_t value;
            memcpy(&value, at->text, sizeof(value));
            erased[value] = at;
            last_index = at->index;
        }
    }
    for (size_t i = 0; i < world->n && last_index > 0; i++) {
        const struct sim_node *node = world->nodes[i];
        if (!node->founded) {
            continue;
        }
        if (log_first(node->replica->backend->log) <= last_index) {
            sim_fail("%s has finished all erasures, but its log has the erased value of index "
                     "%" PRIu64,
                     node->name, last_index);
        }
        files_search(node, DAMAGE_WARM, erased);
        files_search(node, DAMAGE_SEGMENTS, erased);
    }
    free(erased);
}

/* ---- Beginning and end ---- */

uint64_t sim_erasures_due_ms(const struct sim_erasures *erasures)
{
    return erasures->due_ms;
}

void sim_erasures_rest(struct sim_erasures *erasures)
{
    erasures->due_ms = SIM_NEVER;
}

bool sim_erasures_idle(const struct sim_erasures *erasures)
{
    return !sim_request_waits(&erasures->request);
}

struct sim_erasures *sim_erasures_new(struct sim_world *world)
{
    struct sim_erasures *erasures = calloc(1, sizeof(*erasures));

    assert(erasures != NULL);
    erasures->world = world;
    random_init(&erasures->random, random_next(&world->random));
    erasures->due_ms = sim_story_has(world->story, SIM_PART_ERASURES)
                           ? world->now_ms + random_below(&erasures->random, PAUSE_MS_MAX)
                           : SIM_NEVER;
    return erasures;
}

void sim_erasures_free(struct sim_erasures *erasures)
{
    sim_request_close(&erasures->request);
    free(erasures);
}
