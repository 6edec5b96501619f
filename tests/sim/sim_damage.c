/* See sim_damage.h. */
#include "sim/sim_damage.h"

#include "base/cluster_version_table.h"
#include "cluster/replica/transfer/last_copies.h"
#include "cold/internal.h"
#include "engine/engine.h"
#include "lib/damage.h"
#include "mover/cold_copies.h"
#include "reader/private.h"
#include "sim/sim_checks_private.h"
#include "sim/sim_members.h"
#include "state/command/command.h"
#include "tiers/repair.h"
#include "tiers/repair/damage.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PAUSE_MS_MAX    200
#define TRIES           8  /* To find a key */
#define VALUE_BYTES_MIN 64 /* Shorter ones could be found in other places, too */
#define SPARE_COPIES    2

struct sim_damage {
    struct sim_world *world;
    struct random random;
    uint64_t due_ms;
    bool was_hit[SIM_NODES_MAX][SIM_KEYS_MAX];
    bool is_unread[SIM_NODES_MAX][SIM_KEYS_MAX]; /* No read has failed and then worked since */
    bool has_failed[SIM_NODES_MAX][SIM_KEYS_MAX];
};

struct sim_damage *sim_damage_new(struct sim_world *world)
{
    struct sim_damage *damage = calloc(1, sizeof(*damage));

    assert(damage != NULL);
    damage->world = world;
    random_init(&damage->random, ~world->story->seed);
    return damage;
}

void sim_damage_free(struct sim_damage *damage)
{
    free(damage);
}

/* ---- The reads of a repair. The real disk would complete them at a time that no seed decides ---- */

int peek_at_once(struct tiers_reader *reader, enum tiers_space space, const void *key,
                 size_t key_len, struct tiers_read *read,
                 const struct tiers_record **ret_record) __asm__("__wrap_tiers_reader_peek");

static bool is_failing(struct tiers *tiers, const void *key, size_t key_len)
{
    static struct tiers_damaged lost[SIM_KEYS_MAX];
    const size_t n = damage_failing(tiers->damage, lost, SIM_KEYS_MAX);

    for (size_t i = 0; i < n; i++) {
        if (lost[i].key_len == key_len && memcmp(lost[i].key, key, key_len) == 0) {
            return true;
        }
    }
    return false;
}

/* A checkpoint, which awaits repairs, asks again until the attempt has ended. */
int peek_at_once(struct tiers_reader *reader, enum tiers_space space, const void *key,
                 size_t key_len, struct tiers_read *read, const struct tiers_record **ret_record)
{
    reader->quiet = true;
    const int error = tiers_reader_get_wait(reader, space, key, key_len, ret_record);
    reader->quiet = false;
    const bool waits = error == TIERS_CORRUPT && reader->awaits_repairs &&
                       !is_failing(reader->tiers, key, key_len);
    return waits ? TIERS_BUSY : error;
}

/* ---- A value that waits for its repair travels as a marker. The receiver must repair it, too ---- */

bool marker_really(struct download *download,
                   const struct tiers_damaged *marker) __asm__("__real_last_copies_note");
bool marker_watched(struct download *download,
                    const struct tiers_damaged *marker) __asm__("__wrap_last_copies_note");

bool marker_watched(struct download *download, const struct tiers_damaged *marker)
{
    struct sim_damage *damage = sim_world->damage;
    const size_t place = sim_node_current->place;

    if (marker->key_len > 3 && memcmp(marker->key, "key", 3) == 0) {
        const size_t key = sim_key_of(marker->key, marker->key_len);
        sim_event("marker", place, key, 0);
        damage->was_hit[place][key] = damage->is_unread[place][key] = true;
    }
    return marker_really(download, marker);
}

/* ---- Damage ---- */

static bool serves(const struct sim_node *node)
{
    return node->running && !node->failed && !node->crashing;
}

/* NULL: it has none, or cannot read it. */
static const struct tiers_record *record_peek(const struct sim_node *node, size_t key)
{
    char text[SIM_KEY_BYTES];
    struct tiers_reader *reader = NULL;
    const struct tiers_record *record = NULL;

    if (tiers_reader_open(node->tiers, &reader) != 0) {
        sim_fail("no memory for a reader");
    }
    (void)peek_at_once(reader, TIERS_SPACE_USER, text, sim_key_text(key, text), NULL, &record);
    tiers_reader_close(reader);
    return record;
}

/* Memory may hide damage, so a node counts only if none of that key is left there. */
static bool has_spare_copies(const struct sim_damage *damage, const struct sim_node *node,
                             size_t key, uint64_t digest)
{
    const struct sim_world *world = damage->world;
    size_t n = 0;

    for (size_t i = 0; i < world->n; i++) {
        const struct sim_node *other = world->nodes[i];
        const struct tiers_record *record = other != node && serves(other) &&
                                                    sim_members_votes(world, other) &&
                                                    !damage->is_unread[i][key]
                                                ? record_peek(other, key)
                                                : NULL;
        if (record != NULL) {
            n += tiers_record_digest(record) == digest;
            tiers_record_release(record);
        }
    }
    return n >= SPARE_COPIES;
}

/* Gets the cold locations of all keys. Segment 0: the key has none. */
static void places_get(const struct sim_node *node, struct cold_location ret_places[SIM_KEYS_MAX])
{
    struct warm_read *snapshot = NULL;

    if (warm_read_open(node->tiers->warm, &snapshot) != 0 || warm_read_begin(snapshot) != 0) {
        sim_fail("no memory for a snapshot");
    }
    for (size_t key = 0; key < SIM_KEYS_MAX; key++) {
        char text[SIM_KEY_BYTES];
        struct warm_item item;
        const int error =
            warm_get(snapshot, TIERS_SPACE_USER, text, sim_key_text(key, text), &item);
        ret_places[key] = error == 0 && item.cold ? item.location : (struct cold_location){0};
    }
    warm_read_close(snapshot);
}

static bool may_damage(const struct sim_damage *damage, const struct sim_node *node, size_t key)
{
    const struct tiers_record *record = record_peek(node, key);

    if (record == NULL) {
        return false;
    }
    const bool may = has_spare_copies(damage, node, key, tiers_record_digest(record));
    tiers_record_release(record);
    return may;
}

static void hit_note(struct sim_damage *damage, const struct sim_node *node, size_t key)
{
    damage->was_hit[node->place][key] = damage->is_unread[node->place][key] = true;
}

static bool warm_damage(struct sim_damage *damage, const struct sim_node *node, size_t key)
{
    const struct damage_node files = {.directory = node->folder};
    const struct tiers_record *record = record_peek(node, key);
    size_t n = 0;

    if (record == NULL) {
        return false;
    }
    if (record->value_len >= VALUE_BYTES_MIN && may_damage(damage, node, key)) {
        n = damage_value(files, DAMAGE_WARM, DAMAGE_FLIP, tiers_record_value(record),
                         VALUE_BYTES_MIN);
    }
    tiers_record_release(record);
    if (n == 0) {
        return false;
    }
    sim_event("damage", node->place, key, false);
    sim_count(SIM_COUNT_DAMAGED_WARM);
    hit_note(damage, node, key);
    return true;
}

/* Damages the key's cold record, and with it all other members of its pack. */
static bool cold_damage(struct sim_damage *damage, const struct sim_node *node,
                        const struct cold_location places[SIM_KEYS_MAX], size_t key)
{
    const struct cold_location *place = &places[key];
    char path[PATH_MAX];

    for (size_t i = 0; i < SIM_KEYS_MAX; i++) {
        if (cold_copies_same_place(&places[i], place) && !may_damage(damage, node, i)) {
            return false;
        }
    }
    snprintf(path, sizeof(path), "%s/%s", node->tiers->cold->files.directory,
             cold_name_of(place->segment).text);
    if (damage_place(path, place->offset + random_below(&damage->random, place->bytes),
                     DAMAGE_FLIP) == 0) {
        return false;
    }
    sim_event("damage", node->place, key, true);
    sim_count(SIM_COUNT_DAMAGED_COLD);
    for (size_t i = 0; i < SIM_KEYS_MAX; i++) {
        if (cold_copies_same_place(&places[i], place)) {
            hit_note(damage, node, i);
        }
    }
    return true;
}

/* Few keys are cold, so chance alone would seldom find one. With `prefers_cold` it tries the first cold key first. */
static void value_damage(struct sim_damage *damage, const struct sim_node *node, bool prefers_cold)
{
    struct cold_location places[SIM_KEYS_MAX];
    size_t cold = 0;

    places_get(node, places);
    while (cold < SIM_KEYS_MAX && places[cold].segment == 0) {
        cold++;
    }
    if (prefers_cold && cold < SIM_KEYS_MAX && cold_damage(damage, node, places, cold)) {
        return;
    }
    bool has_hit = false;
    for (unsigned i = 0; i < TRIES && !has_hit; i++) {
        const size_t key = random_below(&damage->random, SIM_KEYS_MAX);
        if (places[key].segment != 0) {
            has_hit = cold_damage(damage, node, places, key);
        } else {
            has_hit = warm_damage(damage, node, key);
        }
    }
}

/* False: the read fails. */
static bool key_probe(struct sim_damage *damage, const struct sim_node *node, size_t key)
{
    const bool fails = sim_checks_read(damage->world->checks, node, key) == SIM_VALUE_DAMAGED;
    bool *has_failed = &damage->has_failed[node->place][key];

    if (*has_failed && !fails) {
        sim_count(SIM_COUNT_REPAIRED);
        damage->is_unread[node->place][key] = false;
    }
    *has_failed = fails;
    return !fails;
}

static bool node_probe(struct sim_damage *damage, const struct sim_node *node)
{
    bool reads_all = true;

    for (size_t key = 0; key < SIM_KEYS_MAX; key++) {
        reads_all &= !damage->is_unread[node->place][key] || key_probe(damage, node, key);
    }
    return reads_all;
}

void sim_damage_turn(struct sim_damage *damage)
{
    const struct sim_world *world = damage->world;
    const enum sim_defect defect = world->story->defect;
    struct replica_status status;

    if (world->now_ms < damage->due_ms ||
        (defect != SIM_DEFECT_NONE && defect != SIM_DEFECT_COPY_NOT_VERIFIED)) {
        return;
    }
    damage->due_ms = world->now_ms + 1 + random_below(&damage->random, PAUSE_MS_MAX);
    const struct sim_node *node = world->nodes[random_below(&damage->random, world->n)];
    if (!serves(node)) {
        return;
    }
    (void)node_probe(damage, node);
    sim_node_status(node, &status);
    if (world->disturb_due_ms == SIM_NEVER || status.cluster_version < CLUSTER_VERSION_OLDEST) {
        return;
    }
    value_damage(damage, node, random_below(&damage->random, 2) == 0);
}

bool sim_damage_explains(const struct sim_damage *damage, const struct sim_node *node, size_t key)
{
    for (size_t i = 0; i < SIM_KEYS_MAX; i++) {
        if ((key == i || key == SIM_KEYS_MAX) && damage->was_hit[node->place][i]) {
            return true;
        }
    }
    return false;
}

const struct sim_node *sim_damage_left(struct sim_damage *damage)
{
    for (size_t i = 0; i < damage->world->n; i++) {
        const struct sim_node *node = damage->world->nodes[i];
        struct tiers_stats stats;
        if (!node->running || !node->founded) {
            continue;
        }
        tiers_stats(node->tiers, &stats);
        if (stats.damaged_values > 0 || !node_probe(damage, node)) {
            return node;
        }
    }
    return NULL;
}
