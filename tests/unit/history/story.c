/* See story.h. The state machine says which revision each command takes. */
#include "unit/history/story.h"

#include "base/bytes.h"
#include "base/cluster_version_table.h"
#include "base/number.h"
#include "lib/shared_dictionary.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include "state/command/codec.h"
#include "state/command/member.h"
#include "state/command/outcome.h"
#include "state/command/packed_put.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LEASE            7
#define DICTIONARY_BYTES 512

size_t story_key(unsigned key, char ret_text[40])
{
    return (size_t)snprintf(ret_text, 40, "app%u/%s/%u", key % 3, key % 2 ? "a" : "longer", key);
}

static unsigned key_number(const struct tiers_record *record)
{
    const char *key = tiers_record_key(record);
    size_t digits = 0;
    while (key[record->key_len - 1 - digits] != '/') {
        digits++;
    }
    char text[8] = "";
    memcpy(text, key + record->key_len - digits, digits);
    return (unsigned)strtoul(text, NULL, 10);
}

static unsigned char values[8][4096];

void story_value_fill(struct story *story, void *value, size_t value_len)
{
    const struct tiers_dictionary *dictionary =
        tiers_shared_dictionary(state_dictionary(story->state));
    unsigned char *bytes = value;
    random_fill(&story->random, bytes, value_len);
    if (dictionary == NULL) {
        return;
    }
    const size_t known = number_min(value_len * 3 / 4, DICTIONARY_BYTES);
    memcpy(bytes, dictionary->bytes, known);
    for (size_t i = known; i < value_len; i++) {
        bytes[i] = '0' + bytes[i] % 64;
    }
}

static uint64_t time_next(struct story *story)
{
    return STORY_TIME_MS + 1000 * (story->last + 1);
}

static size_t command_new(struct story *story, enum command_type type, const struct command_op *ops,
                          size_t n, void **ret_command)
{
    size_t bytes = command_size(type, ops, n);
    *ret_command = malloc(bytes);
    assert_non_null(*ret_command);
    command_encode(type, ops, n, time_next(story), *ret_command);
    return bytes;
}

static size_t write_new(struct story *story, void **ret_command)
{
    struct random *random = &story->random;
    struct command_op ops[8];
    char keys[8][40];
    size_t n = random_below(random, 4) == 0 ? 1 + random_below(random, 8) : 1;
    for (size_t i = 0; i < n; i++) {
        unsigned key = (unsigned)random_below(random, STORY_KEYS);
        if (random_below(random, 30) != 0 && key < 3) {
            key += 3; /* The first keys change seldom */
        }
        ops[i] = (struct command_op){
            .type = COMMAND_OP_DELETE, .key = keys[i], .key_len = story_key(key, keys[i])};
        if (random_below(random, 5) != 0) {
            ops[i].type = COMMAND_OP_PUT;
            ops[i].value = values[i];
            ops[i].value_len = random_below(random, random_below(random, 10) == 0 ? 4096 : 100);
            ops[i].flags = random_below(random, 3);
            story_value_fill(story, values[i], ops[i].value_len);
        }
    }
    return command_new(story, COMMAND_WRITE, ops, n, ret_command);
}

/* What it changes cannot be told from its bytes. */
static size_t txn_new(struct story *story, void **ret_command)
{
    struct random *random = &story->random;
    char keys[4][40];
    size_t lengths[4];
    const size_t value_len = state_dictionary(story->state) != NULL ? 200 : 1;
    values[0][0] = 'x';
    if (value_len > 1) {
        story_value_fill(story, values[0], value_len);
    }
    for (size_t i = 0; i < 4; i++) {
        lengths[i] = story_key((unsigned)random_below(random, STORY_KEYS), keys[i]);
    }
    const struct command_op ops[] = {
        {.type = COMMAND_OP_AUTHOR, .key = "somebody", .key_len = 8},
        {.type = COMMAND_OP_GUARD,
         .options = COMMAND_GUARD(COMMAND_VERSION, COMMAND_LESS),
         .key = keys[0],
         .key_len = lengths[0],
         .flags = 3},
        {.type = random_below(random, 2) == 0 ? COMMAND_OP_PUT : COMMAND_OP_LOCK,
         .options = COMMAND_KEEP_FLAGS,
         .key = keys[0],
         .key_len = lengths[0],
         .value = values[0],
         .value_len = value_len,
         .lease = LEASE},
        {.type = random_below(random, 4) == 0 ? COMMAND_OP_DELETE_RANGE : COMMAND_OP_PUT,
         .key = keys[1],
         .key_len = lengths[1],
         .value = keys[2],
         .value_len = lengths[2]},
        {.type = COMMAND_OP_PUT, .key = keys[3], .key_len = lengths[3]},
    };
    return command_new(story, COMMAND_TXN, ops, 5, ret_command);
}

/* A large command, with most keys in no order. A few come twice. */
static size_t batch_new(struct story *story, bool only_puts, void **ret_command)
{
    enum { OPS = 48, VALUE_BYTES = 1024 };
    static unsigned char bytes[OPS][VALUE_BYTES];
    struct random *random = &story->random;
    const bool is_txn = !only_puts && random_below(random, 2) == 0;
    const unsigned offset = (unsigned)random_below(random, STORY_KEYS);
    struct command_op ops[OPS];
    char keys[OPS][40];
    random_fill(random, bytes, sizeof(bytes));
    for (unsigned i = 0; i < OPS; i++) {
        const unsigned key =
            3 + (offset + 7 * (i - (random_below(random, 20) == 0 && i > 0))) % (STORY_KEYS - 3);
        ops[i] = (struct command_op){
            .type = COMMAND_OP_DELETE, .key = keys[i], .key_len = story_key(key, keys[i])};
        if (only_puts || random_below(random, 10) != 0) {
            ops[i].type = COMMAND_OP_PUT;
            ops[i].value = bytes[i];
            ops[i].value_len = VALUE_BYTES - random_below(random, 100);
            ops[i].options = is_txn && i % 3 == 0 ? COMMAND_KEEP_FLAGS | COMMAND_KEEP_EXPIRY : 0;
            ops[i].flags = i % 3;
        }
    }
    if (is_txn) {
        ops[0] = (struct command_op){.type = COMMAND_OP_AUTHOR, .key = "job", .key_len = 3};
        ops[1] = (struct command_op){.type = COMMAND_OP_NOTE, .key = "why", .key_len = 3};
        ops[2] = (struct command_op){.type = COMMAND_OP_GUARD, .key = "absent", .key_len = 6};
    }
    return command_new(story, is_txn ? COMMAND_TXN : COMMAND_WRITE, ops, OPS, ret_command);
}

/* Sets the lease, or ends it with its keys. */
static size_t lease_new(struct story *story, void **ret_command)
{
    unsigned char id[COMMAND_ID_BYTES];
    bool ends = random_below(&story->random, 3) == 0;
    command_id_encode(LEASE, id);
    const struct command_op op = {.type = ends ? COMMAND_OP_DELETE : COMMAND_OP_PUT,
                                  .key = id,
                                  .key_len = sizeof(id),
                                  .flags = ends ? 0 : 1000};
    return command_new(story, ends ? COMMAND_LEASE_END : COMMAND_LEASE_SET, &op, 1, ret_command);
}

static size_t cluster_version_new(struct story *story, void **ret_command)
{
    size_t bytes;
    *ret_command = command_cluster_version(CLUSTER_VERSION_NOW, time_next(story), &bytes);
    assert_non_null(*ret_command);
    return bytes;
}

/* Changes the cluster, or does not, if it is so already. */
static size_t cluster_command_new(struct story *story, void **ret_command)
{
    struct random *random = &story->random;
    uint64_t id = 1 + random_below(random, 3);
    struct command_member member = {.raft_id = id, .incarnation = random_below(random, 2)};
    size_t bytes = 0;
    snprintf(member.name, sizeof(member.name), "node%u", (unsigned)id);
    snprintf(member.http_address, sizeof(member.http_address), "127.0.0.1:1");
    snprintf(member.raft_address, sizeof(member.raft_address), "127.0.0.1:2");
    switch (random_below(random, 4)) {
    case 0:
        *ret_command = command_member_remove(id, time_next(story), &bytes);
        break;
    case 1:
        *ret_command = command_cluster_init(id, time_next(story), &bytes);
        break;
    case 2:
        *ret_command = command_cluster_reset(10 + id, id, 0, time_next(story), &bytes);
        break;
    default:
        *ret_command = command_member_set(&member, time_next(story), &bytes);
    }
    assert_non_null(*ret_command);
    return bytes;
}

static void entry_store(struct story *story, const void *bytes, size_t n)
{
    void *copy = malloc(n);
    assert_non_null(copy);
    memcpy(copy, bytes, n);
    story->entries[++story->last] =
        (struct log_entry){.term = 1, .type = STORY_COMMAND_TYPE, .payload = copy, .bytes = n};
}

/* Earlier builds stored only outcomes that were needed, and nothing of the puts. */
static size_t outcome_old(const struct state_effects *effects, unsigned char *ret_bytes)
{
    struct outcome_reader reader;
    struct outcome_change change;
    assert_int_equal(outcome_open(effects->outcome, effects->outcome_bytes, &reader), 0);
    size_t n = 8;
    bytes_little_endian_put(ret_bytes, reader.revision, n);
    while (effects->outcome_needed && outcome_next(&reader, &change) == 0) {
        bytes_little_endian_put(ret_bytes + n, change.revision, 8);
        bytes_little_endian_put(ret_bytes + n + 8, 2 * (uint64_t)change.command + change.deleted,
                                4);
        bytes_little_endian_put(ret_bytes + n + 12, change.key_len, 2);
        memcpy(ret_bytes + n + 14, change.key, change.key_len);
        n += 14 + change.key_len;
    }
    return effects->outcome_needed ? n : 0;
}

static void outcome_store(struct story *story, const struct state_effects *effects)
{
    unsigned char *copy = malloc(effects->outcome_bytes);
    assert_non_null(copy);
    size_t bytes = effects->outcome_bytes;
    if (story->is_old) {
        bytes = outcome_old(effects, copy);
    } else {
        memcpy(copy, effects->outcome, bytes);
    }
    story->outcomes[story->last] =
        (struct log_entry){.type = effects->outcome_needed ? STORY_OUTCOME_NEEDED : 0,
                           .payload = copy,
                           .bytes = bytes};
}

/* Returns the dictionary that an entry of these commands may use, as the leader chooses it. */
static struct tiers_shared *dictionary_choose(const struct story *story, void *const *commands,
                                              const size_t *sizes, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (command_view_of(commands[i], sizes[i]).n_ops > COMMAND_PACK_OPS_MAX) {
            return NULL;
        }
    }
    return state_dictionary(story->state);
}

/* Makes an entry of the commands, which it frees, and applies it to the state and to the model. */
static void entry_apply(struct story *story, void *const *commands, const size_t *sizes, size_t n)
{
    static struct state_result results[STORY_COMMANDS_MAX];
    size_t bytes = command_entry_begin_size();
    for (size_t i = 0; i < n; i++) {
        bytes += command_entry_item_size(sizes[i]);
    }
    void *entry = malloc(bytes);
    assert_non_null(entry);
    struct command_entry_writer writer;
    command_entry_begin(&writer, entry);
    const struct tiers_shared *shared = dictionary_choose(story, commands, sizes, n);
    for (size_t i = 0; i < n; i++) {
        struct command_frames *frames =
            shared != NULL ? command_frames_make(shared, commands[i], sizes[i]) : NULL;
        if (frames != NULL) {
            command_entry_add_packed(&writer, commands[i], sizes[i], frames);
            story->n_packed++;
        } else {
            command_entry_add(&writer, commands[i], sizes[i]);
        }
        free(frames);
        free(commands[i]);
    }
    bytes = (size_t)(writer.next - writer.base);
    command_entry_end(&writer);
    const void *packed;
    size_t packed_bytes = command_entry_compress(story->compressor, entry, bytes, &packed);
    entry_store(story, packed_bytes > 0 ? packed : entry, packed_bytes > 0 ? packed_bytes : bytes);
    free(entry);

    struct state_effects effects;
    const struct log_entry *stored = &story->entries[story->last];
    assert_int_equal(state_apply_entry(story->state, story->last, stored->payload, stored->bytes,
                                       results, n, &effects),
                     0);
    outcome_store(story, &effects);
    for (size_t i = 0; i < n; i++) {
        free(results[i].counts);
    }
    for (size_t i = 0; i < effects.n_changes; i++) {
        const struct tiers_record *record = NULL;
        assert_int_equal(tiers_record_open(effects.changes[i], &record), 0);
        assert_true(story->n_changes < STORY_CHANGES_MAX);
        tiers_record_retain(effects.changes[i]);
        story->changes[story->n_changes++] =
            (struct story_change){.revision = tiers_record_meta(record)->mod_revision,
                                  .time_ms = STORY_TIME_MS + 1000 * story->last,
                                  .key = key_number(record),
                                  .record = record,
                                  .applied = effects.changes[i]};
    }
}

void story_dictionary_tell(struct story *story)
{
    char text[DICTIONARY_BYTES + 1];
    random_text(random_next(&story->random), text, sizeof(text));
    const struct shared_dictionary_row row = shared_dictionary_row(text, DICTIONARY_BYTES);
    const struct command_op op = {.type = COMMAND_OP_PUT,
                                  .key = "D",
                                  .key_len = 1,
                                  .value = row.bytes,
                                  .value_len = sizeof(row.bytes)};
    story_tell(story, COMMAND_DICTIONARY, &op, 1, 1);
    assert_non_null(state_dictionary(story->state));
    journal_dictionaries_set(story->dictionaries,
                             tiers_shared_dictionary(state_dictionary(story->state)));
}

void story_go_on(struct story *story)
{
    if (story->dictionary_every != 0 && story->last % story->dictionary_every == 1) {
        story_dictionary_tell(story);
        return;
    }
    struct random *random = &story->random;
    enum { COMMANDS_MAX = 20 };
    void *commands[COMMANDS_MAX];
    size_t sizes[COMMANDS_MAX];
    size_t n = 1 + random_below(random, COMMANDS_MAX);
    const bool has_batches =
        story->batch_every != 0 && story->last > 0 && story->last % story->batch_every == 0;
    n = has_batches ? 1 + n % 4 : n;
    for (size_t i = 0; i < n; i++) {
        if (has_batches && i % 2 == 0) {
            sizes[i] = batch_new(story, story->loses || n == 1, &commands[i]);
            continue;
        }
        uint64_t kind = story->loses ? 20 : random_below(random, 20);
        sizes[i] = story->last == 0 ? cluster_version_new(story, &commands[i])
                   : kind == 0      ? cluster_command_new(story, &commands[i])
                   : kind == 1      ? lease_new(story, &commands[i])
                   : kind < 5       ? txn_new(story, &commands[i])
                                    : write_new(story, &commands[i]);
    }
    entry_apply(story, commands, sizes, n);
}

void story_tell(struct story *story, enum command_type type, const struct command_op *ops, size_t n,
                size_t each)
{
    static void *commands[STORY_COMMANDS_MAX];
    static size_t sizes[STORY_COMMANDS_MAX];
    assert_in_range(n, 1, STORY_COMMANDS_MAX);
    for (size_t i = 0; i < n; i++) {
        sizes[i] = command_new(story, type, ops + i * each, each, &commands[i]);
    }
    entry_apply(story, commands, sizes, n);
}

void story_open(struct story *story, bool is_old, bool loses)
{
    char warm[600], cold[600], error_text[256] = "";
    memset(story, 0, sizeof(*story));
    story->random = random_new();
    story->compressor = command_compressor_new();
    story->dictionaries = calloc(1, sizeof(*story->dictionaries));
    assert_non_null(story->dictionaries);
    journal_dictionaries_open(story->dictionaries);
    story->is_old = is_old;
    story->loses = loses;
    snprintf(warm, sizeof(warm), "%s/warm", temp_folder);
    snprintf(cold, sizeof(cold), "%s/cold", temp_folder);
    struct tiers_options options;
    tiers_options_init(&options);
    options.warm_dir = warm;
    options.cold_dir = cold;
    options.hot_bytes = 8 << 20;
    options.warm_map_bytes = 256 << 20;
    if (tiers_open(&options, &story->tiers, error_text, sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
    assert_int_equal(state_open(story->tiers, &story->state), 0);
    state_hooks_set(story->state, &(struct state_hooks){.outcomes = true, .changes = true});
}

void story_close(struct story *story)
{
    for (size_t i = 0; i < story->n_changes; i++) {
        tiers_record_release(story->changes[i].record);
        tiers_record_release(story->changes[i].applied);
    }
    journal_dictionaries_close(story->dictionaries);
    free(story->dictionaries);
    state_close(story->state);
    assert_int_equal(tiers_close(story->tiers), 0);
    command_compressor_free(story->compressor);
    for (uint64_t i = 1; i <= story->last; i++) {
        free((void *)(uintptr_t)story->entries[i].payload);
        free((void *)(uintptr_t)story->outcomes[i].payload);
    }
}
