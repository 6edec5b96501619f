#include "lib/random.h"
#include "lib/test.h"

#include "state/machine/state.h"

#include "base/cluster_version_table.h"
#include "state/command/codec.h"
#include "state/command/command.h"
#include "state/command/compression.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* One node's state on disk; can be closed and opened again. */
struct node {
    char directory[256];
    struct tiers *tiers;
    struct state *state;
    struct tiers_reader *reader;
    uint64_t index;
};

static void node_open(struct node *node)
{
    char warm[300], cold[300], error_text[256] = "";
    snprintf(warm, sizeof(warm), "%s/warm", node->directory);
    snprintf(cold, sizeof(cold), "%s/cold", node->directory);
    struct tiers_options options;
    tiers_options_init(&options);
    options.warm_dir = warm;
    options.cold_dir = cold;
    options.hot_bytes = 8 << 20;
    options.warm_bytes = 64 << 20;
    options.warm_map_bytes = 256 << 20;
    if (tiers_open(&options, &node->tiers, error_text, sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
    assert_int_equal(state_open(node->tiers, &node->state), 0);
    assert_int_equal(tiers_reader_open(node->tiers, &node->reader), 0);
    struct tiers_position position;
    tiers_position_applied(node->tiers, &position);
    node->index = position.index;
}

static void node_close(struct node *node)
{
    tiers_reader_close(node->reader);
    state_close(node->state);
    assert_int_equal(tiers_close(node->tiers), 0);
}

static struct node *node_new(void)
{
    struct node *node = calloc(1, sizeof(*node));
    assert_non_null(node);
    const char *base = getenv("TMPDIR");
    snprintf(node->directory, sizeof(node->directory), "%s/apply_test.XXXXXX",
             base != NULL ? base : "/tmp");
    assert_non_null(mkdtemp(node->directory));
    node_open(node);
    return node;
}

static int remove_one(const char *path, const struct stat *status, int type, struct FTW *ftw)
{
    return remove(path);
}

static void node_free(struct node *node)
{
    node_close(node);
    assert_int_equal(nftw(node->directory, remove_one, 16, FTW_DEPTH | FTW_PHYS), 0);
    free(node);
}

/* ------------------------------------------------------------------------------------- entries */

struct blob {
    void *bytes;
    size_t size;
};

static struct blob write_command(const struct command_op *ops, size_t n_ops)
{
    struct blob blob = {.size = command_size(COMMAND_WRITE, ops, n_ops)};
    assert_true(blob.size > 0);
    blob.bytes = malloc(blob.size);
    assert_non_null(blob.bytes);
    command_encode(COMMAND_WRITE, ops, n_ops, 1, blob.bytes);
    return blob;
}

static struct command_op put(const char *key, const char *value)
{
    return (struct command_op){.type = COMMAND_OP_PUT,
                               .key = key,
                               .key_len = strlen(key),
                               .value = value,
                               .value_len = strlen(value)};
}

static struct command_op delete_of(const char *key)
{
    return (struct command_op){.type = COMMAND_OP_DELETE, .key = key, .key_len = strlen(key)};
}

static struct blob put_one(const char *key, const char *value)
{
    struct command_op op = put(key, value);
    return write_command(&op, 1);
}

static struct blob delete_one(const char *key)
{
    struct command_op op = delete_of(key);
    return write_command(&op, 1);
}

static struct blob member_set(uint64_t raft_id, const char *http_address)
{
    struct command_member member = {
        .raft_id = raft_id, .incarnation = UINT64_MAX - raft_id, .raft_address = "10.0.0.1:8089"};
    snprintf(member.name, sizeof(member.name), "node%llu", (unsigned long long)raft_id);
    snprintf(member.http_address, sizeof(member.http_address), "%s", http_address);
    struct blob blob;
    blob.bytes = command_member_set(&member, 1, &blob.size);
    assert_non_null(blob.bytes);
    return blob;
}

static struct blob member_remove(uint64_t raft_id)
{
    struct blob blob;
    blob.bytes = command_member_remove(raft_id, 1, &blob.size);
    assert_non_null(blob.bytes);
    return blob;
}

static struct blob cluster_init(uint64_t cluster_id)
{
    struct blob blob;
    blob.bytes = command_cluster_init(cluster_id, 1, &blob.size);
    assert_non_null(blob.bytes);
    return blob;
}

/* Takes the commands. */
static struct blob entry_of(const struct blob *commands, size_t n)
{
    struct blob entry = {.size = command_entry_begin_size()};
    for (size_t i = 0; i < n; i++) {
        entry.size += command_entry_item_size(commands[i].size);
    }
    entry.bytes = malloc(entry.size);
    assert_non_null(entry.bytes);
    struct command_entry_writer writer;
    command_entry_begin(&writer, entry.bytes);
    for (size_t i = 0; i < n; i++) {
        command_entry_add(&writer, commands[i].bytes, commands[i].size);
        free(commands[i].bytes);
    }
    command_entry_end(&writer);
    return entry;
}

/* Applies these commands, which it takes, as one entry. */
static bool apply(struct node *node, const struct blob *commands, size_t n,
                  struct state_result *results)
{
    struct blob entry = entry_of(commands, n);
    struct state_effects effects;
    assert_int_equal(state_apply_entry(node->state, ++node->index, entry.bytes, entry.size, results,
                                       n, &effects),
                     0);
    free(entry.bytes);
    return effects.members_changed;
}

static struct state_result apply_one(struct node *node, struct blob command)
{
    struct state_result result;
    apply(node, &command, 1, &result);
    return result;
}

static void assert_value(struct node *node, const char *key, const char *value)
{
    const struct tiers_record *record;
    int error = tiers_reader_get_wait(node->reader, TIERS_SPACE_USER, key, strlen(key), &record);
    if (value == NULL) {
        assert_int_equal(error, TIERS_NOT_FOUND);
        return;
    }
    assert_int_equal(error, 0);
    assert_int_equal(record->value_len, strlen(value));
    assert_memory_equal(tiers_record_value(record), value, strlen(value));
    tiers_record_release(record);
}

static uint64_t mod_revision(struct node *node, const char *key)
{
    struct tiers_meta meta;
    assert_int_equal(tiers_lookup_meta(node->tiers, TIERS_SPACE_USER, key, strlen(key), &meta), 0);
    return meta.mod_revision;
}

static struct tiers_position position_of(struct node *node)
{
    struct tiers_position position;
    tiers_position_applied(node->tiers, &position);
    return position;
}

/* ---------------------------------------------------------------------------------------- tests */

TEST(all_keys_of_a_command_share_one_revision)
{
    struct node *node = node_new();
    struct command_op ops[] = {put("a", "1"), put("b", "2"), delete_of("c")};
    struct state_result result = apply_one(node, write_command(ops, 3));
    assert_int_equal(result.status, 0);
    assert_int_equal(result.revision, 1);
    assert_value(node, "a", "1");
    assert_value(node, "b", "2");
    assert_int_equal(mod_revision(node, "a"), 1);
    assert_int_equal(mod_revision(node, "b"), 1);
    node_free(node);
}

TEST(commands_of_an_entry_are_applied_in_order_with_a_result_each)
{
    struct node *node = node_new();
    struct blob commands[] = {put_one("k", "old"), put_one("k", "new"), delete_one("k"),
                              put_one("k", "last")};
    struct state_result results[4];
    assert_false(apply(node, commands, 4, results));
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(results[i].revision, i + 1);
    }
    assert_value(node, "k", "last");
    assert_int_equal(position_of(node).index, 1);
    assert_int_equal(position_of(node).revision, 4);
    node_free(node);
}

TEST(deleting_an_absent_key_succeeds_and_takes_a_revision)
{
    struct node *node = node_new();
    struct state_result result = apply_one(node, delete_one("nothing"));
    assert_int_equal(result.status, 0);
    assert_int_equal(result.revision, 1);
    assert_value(node, "nothing", NULL);
    assert_int_equal(apply_one(node, put_one("k", "v")).revision, 2);
    node_free(node);
}

TEST(an_entry_that_does_not_decode_applies_nothing)
{
    struct node *node = node_new();
    struct blob commands[] = {put_one("a", "1"), put_one("b", "2")};
    struct blob entry = entry_of(commands, 2);
    ((unsigned char *)entry.bytes)[entry.size - 1] = 1; /* Padding of the last command */
    struct state_effects effects;
    assert_int_equal(state_apply_entry(node->state, 1, entry.bytes, entry.size, NULL, 0, &effects),
                     TIERS_CORRUPT);
    free(entry.bytes);
    assert_value(node, "a", NULL);
    assert_int_equal(position_of(node).index, 0);
    assert_int_equal(position_of(node).revision, 0);
    node_free(node);
}

TEST(a_compressed_entry_is_applied_like_the_plain_one)
{
    struct node *plain = node_new(), *other = node_new();
    static char value[2 * COMMAND_COMPRESS_BYTES_MIN + 1];
    memset(value, 'v', sizeof(value) - 1);
    struct blob commands[] = {put_one("a", value), put_one("b", value)};
    struct blob entry = entry_of(commands, 2);
    struct command_compressor *compressor = command_compressor_new();
    assert_non_null(compressor);
    const void *compressed;
    size_t bytes = command_entry_compress(compressor, entry.bytes, entry.size, &compressed);
    assert_true(bytes > 0);
    struct state_effects effects;
    assert_int_equal(state_apply_entry(plain->state, 1, entry.bytes, entry.size, NULL, 0, &effects),
                     0);
    assert_int_equal(state_apply_entry(other->state, 1, compressed, bytes, NULL, 0, &effects), 0);
    assert_false(effects.members_changed);
    assert_value(other, "b", value);
    assert_true(position_of(plain).state_hash == position_of(other).state_hash);
    command_compressor_free(compressor);
    free(entry.bytes);
    node_free(plain);
    node_free(other);
}

TEST(a_member_whose_text_is_no_member_spoils_the_whole_entry)
{
    static const char *texts[] = {
        "",
        "[]",
        "{",
        "{}",
        "{\"name\":\"n\",\"http\":\"a:1\",\"raft\":\"b:2\"}",
        "{\"name\":\"\",\"http\":\"a:1\",\"raft\":\"b:2\",\"incarnation\":\"0000000000000001\"}",
        "{\"name\":\"n\",\"http\":\"a:1\",\"raft\":\"b:2\",\"incarnation\":\"1\"}",
        "{\"name\":\"n\",\"http\":3,\"raft\":\"b:2\",\"incarnation\":\"0000000000000001\"}"};
    struct node *node = node_new();
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct command_op op = {.type = COMMAND_OP_PUT,
                                .key = "\0\0\0\0\0\0\0\1",
                                .key_len = 8,
                                .value = texts[i],
                                .value_len = strlen(texts[i])};
        struct blob member = {.size = command_size(COMMAND_MEMBER_SET, &op, 1)};
        member.bytes = malloc(member.size);
        assert_non_null(member.bytes);
        command_encode(COMMAND_MEMBER_SET, &op, 1, 1, member.bytes);
        struct blob entry = entry_of((struct blob[]){put_one("a", "1"), member}, 2);
        struct state_effects effects;
        assert_int_equal(
            state_apply_entry(node->state, 1, entry.bytes, entry.size, NULL, 0, &effects),
            TIERS_CORRUPT);
        free(entry.bytes);
        assert_value(node, "a", NULL);
    }
    node_free(node);
}

TEST(a_member_is_found_under_its_id_until_it_is_removed)
{
    struct node *node = node_new();
    struct blob commands[] = {member_set(7, "h:7"), member_set(3, "h:3")};
    assert_true(apply(node, commands, 2, NULL));
    size_t n;
    const struct command_member *members = state_members(node->state, &n);
    assert_int_equal(n, 2);
    assert_int_equal(members[0].raft_id, 3);
    assert_int_equal(members[1].raft_id, 7);
    assert_string_equal(state_member_find(node->state, 7)->http_address, "h:7");
    assert_string_equal(state_member_find(node->state, 7)->name, "node7");
    struct blob removal = member_remove(7);
    assert_true(apply(node, &removal, 1, NULL));
    assert_null(state_member_find(node->state, 7));
    assert_non_null(state_member_find(node->state, 3));
    node_free(node);
}

TEST(repeating_a_member_command_changes_nothing)
{
    struct node *node = node_new();
    struct blob command = member_set(1, "h:1");
    assert_true(apply(node, &command, 1, NULL));
    struct tiers_position before = position_of(node);
    struct blob again[] = {member_set(1, "h:1"), member_remove(9)};
    assert_false(apply(node, again, 2, NULL));
    assert_int_equal(position_of(node).revision, before.revision);
    assert_int_equal(position_of(node).state_hash, before.state_hash);
    command = member_set(1, "h:2");
    assert_true(apply(node, &command, 1, NULL));
    assert_string_equal(state_member_find(node->state, 1)->http_address, "h:2");
    node_free(node);
}

static struct blob cluster_version_up(void)
{
    struct blob blob;
    blob.bytes = command_cluster_version(CLUSTER_VERSION_NOW, 1, &blob.size);
    assert_non_null(blob.bytes);
    return blob;
}

static void expect_room_for(struct node *node, uint64_t from, uint64_t n)
{
    for (uint64_t i = from; i <= n; i++) {
        assert_int_equal(apply_one(node, member_set(i, "h:1")).status, 0);
    }
    assert_int_equal(apply_one(node, member_set(n + 1, "h:1")).status, TIERS_BUSY);
    assert_null(state_member_find(node->state, n + 1));
    assert_int_equal(apply_one(node, member_set(n, "h:2")).status, 0);
}

TEST(a_full_member_table_refuses_without_failing)
{
    struct node *node = node_new();
    expect_room_for(node, 1, 16); /* As in release 0.1, which may apply the same entries */
    apply_one(node, cluster_version_up());
    expect_room_for(node, 17, STATE_MEMBERS_MAX);
    apply_one(node, member_remove(5));
    assert_int_equal(apply_one(node, member_set(STATE_MEMBERS_MAX + 1, "h:1")).status, 0);
    node_free(node);
}

TEST(the_first_cluster_id_stays)
{
    struct node *node = node_new();
    assert_int_equal(state_cluster_id(node->state), 0);
    apply_one(node, cluster_init(0xfedcba9876543210));
    apply_one(node, cluster_init(5));
    assert_true(state_cluster_id(node->state) == 0xfedcba9876543210);
    node_free(node);
}

TEST(members_and_cluster_id_are_there_after_a_restart)
{
    struct node *node = node_new();
    struct blob commands[] = {cluster_init(42), member_set(1, "h:1"), member_set(2, "h:2"),
                              member_remove(1), put_one("user", "v")};
    apply(node, commands, 5, NULL);
    assert_int_equal(state_apply_empty(node->state, ++node->index), 0);
    struct tiers_position before = position_of(node);
    node_close(node);
    node_open(node);
    assert_int_equal(node->index, 2);
    assert_int_equal(position_of(node).revision, before.revision);
    assert_int_equal(position_of(node).state_hash, before.state_hash);
    assert_int_equal(state_cluster_id(node->state), 42);
    size_t n;
    const struct command_member *members = state_members(node->state, &n);
    assert_int_equal(n, 1);
    assert_int_equal(members[0].raft_id, 2);
    assert_true(members[0].incarnation == UINT64_MAX - 2);
    assert_string_equal(members[0].http_address, "h:2");
    assert_string_equal(members[0].raft_address, "10.0.0.1:8089");
    /* The next revision follows the ones before the restart. */
    assert_int_equal(apply_one(node, put_one("user", "w")).revision, before.revision + 1);
    node_free(node);
}

TEST(a_reset_leaves_one_member_under_another_id)
{
    struct node *node = node_new();
    struct blob reset = {0};
    reset.bytes = command_cluster_reset(43, 2, 0, 1, &reset.size);
    assert_non_null(reset.bytes);
    struct blob commands[] = {cluster_init(42), member_set(1, "h:1"), member_set(2, "h:2"),
                              member_set(3, "h:3"), reset};
    apply(node, commands, 5, NULL);
    for (int restart = 0; restart < 2; restart++) {
        size_t n;
        assert_int_equal(state_cluster_id(node->state), 43);
        assert_int_equal(state_cluster_id_before(node->state), 42);
        assert_int_equal(state_members(node->state, &n)[0].raft_id, 2);
        assert_int_equal(n, 1);
        node_close(node);
        node_open(node);
    }
    /* As retried, or of a log that is replayed. */
    struct tiers_position before = position_of(node);
    reset.bytes = command_cluster_reset(43, 2, 0, 1, &reset.size);
    apply_one(node, reset);
    assert_int_equal(position_of(node).revision, before.revision);
    node_free(node);
}

/* A reset of cluster version 0 leaves out none: release 0.1 applies it, too. */
TEST(a_reset_gives_no_revision_that_was_lost)
{
    struct node *node = node_new();
    struct blob cluster_version = {0}, reset = {0};
    uint64_t oldest = 0;
    cluster_version.bytes = command_cluster_version(1, 1, &cluster_version.size);
    struct blob commands[] = {cluster_init(42), member_set(1, "h:1"), cluster_version,
                              put_one("a", "1")};
    apply(node, commands, 4, NULL);
    uint64_t last = position_of(node).revision;
    assert_false(state_revision_is_lost(node->state, last, &oldest));
    reset.bytes = command_cluster_reset(43, 1, 0, 1, &reset.size);
    apply_one(node, reset);
    uint64_t next = apply_one(node, put_one("a", "2")).revision;
    assert_true(next > last + 1000000);
    assert_false(state_revision_is_lost(node->state, last, &oldest));
    assert_true(state_revision_is_lost(node->state, last + 1, &oldest));
    assert_true(state_revision_is_lost(node->state, last + 1000, &oldest));
    assert_int_equal(oldest, next - 1);
    assert_false(state_revision_is_lost(node->state, next, &oldest));
    /* A reset that names a revision goes on after it, but never back. */
    const uint64_t named = UINT64_C(1) << 51;
    reset.bytes = command_cluster_reset(44, 1, named, 1, &reset.size);
    assert_int_equal(apply_one(node, reset).revision, named + 1);
    assert_true(state_revision_is_lost(node->state, named - 1, &oldest));
    reset.bytes = command_cluster_reset(45, 1, next, 1, &reset.size);
    assert_int_equal(apply_one(node, reset).revision, named + 3);
    node_free(node);
}

static int lease_found(void *context, const struct state_lease *lease)
{
    (void)context, (void)lease;
    return 1;
}

/* A log of release 0.8 must be replayed as that release has applied it. */
TEST(a_reset_ends_leases_only_from_its_cluster_version_on)
{
    for (unsigned n = CLUSTER_VERSION_OF_NEW_BEGINNING - 1; n <= CLUSTER_VERSION_OF_NEW_BEGINNING;
         n++) {
        struct node *node = node_new();
        struct blob version = {0}, lease = {0}, reset = {0};
        unsigned char id[COMMAND_ID_BYTES];
        const struct command_op op = {
            .type = COMMAND_OP_PUT, .key = id, .key_len = sizeof(id), .flags = 60000};
        command_id_encode(5, id);
        lease.size = command_size(COMMAND_LEASE_SET, &op, 1);
        lease.bytes = malloc(lease.size);
        command_encode(COMMAND_LEASE_SET, &op, 1, 1, lease.bytes);
        version.bytes = command_cluster_version(n, 1, &version.size);
        reset.bytes = command_cluster_reset(43, 1, 0, 1, &reset.size);
        struct blob commands[] = {cluster_init(42), member_set(1, "h:1"), version, lease, reset};
        apply(node, commands, 5, NULL);
        assert_int_equal(state_leases(node->state, lease_found, NULL),
                         n < CLUSTER_VERSION_OF_NEW_BEGINNING);
        node_free(node);
    }
}

TEST(user_keys_and_bookkeeping_do_not_meet)
{
    struct node *node = node_new();
    struct blob commands[] = {cluster_init(42), put_one("cluster", "mine"),
                              put_one("member/0000000000000001", "mine too")};
    assert_true(apply(node, commands, 3, NULL));
    assert_int_equal(state_cluster_id(node->state), 42);
    assert_null(state_member_find(node->state, 1));
    assert_value(node, "cluster", "mine");
    apply_one(node, delete_one("cluster"));
    node_close(node);
    node_open(node);
    assert_int_equal(state_cluster_id(node->state), 42);
    node_free(node);
}

TEST(two_nodes_that_apply_the_same_entries_are_equal)
{
    struct node *nodes[2] = {node_new(), node_new()};
    unsigned seed = (unsigned)random_seed();
    for (unsigned round = 0; round < 200; round++) {
        char key[16], value[16];
        snprintf(key, sizeof(key), "k%d", rand_r(&seed) % 50);
        snprintf(value, sizeof(value), "v%u", round);
        uint64_t id = 1 + (uint64_t)(rand_r(&seed) % 20);
        int kind = rand_r(&seed) % 4;
        struct state_result results[2];
        for (size_t i = 0; i < 2; i++) {
            struct blob command = kind == 0   ? delete_one(key)
                                  : kind == 1 ? member_set(id, value)
                                  : kind == 2 ? member_remove(id)
                                              : put_one(key, value);
            results[i] = apply_one(nodes[i], command);
        }
        assert_int_equal(results[0].status, results[1].status);
        assert_int_equal(results[0].revision, results[1].revision);
        if (round == 100) { /* A restart in between makes no difference. */
            node_close(nodes[1]);
            node_open(nodes[1]);
        }
    }
    assert_true(position_of(nodes[0]).state_hash == position_of(nodes[1]).state_hash);
    node_free(nodes[0]);
    node_free(nodes[1]);
}
