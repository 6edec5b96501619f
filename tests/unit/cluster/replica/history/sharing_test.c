/* Two members, of which the first has a short history and asks the second. The test takes the place of their Raft loops,
 * their histories, the clock and the network. */
#include "cluster/replica/parts.h"
#include "cluster/replica/replica_private.h"

#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/history/sharing.h"
#include "lib/test.h"

#include <stdlib.h>

#define FRAMES_MAX  64
#define VALUE_BYTES 300000

enum { ASKER, HOLDER };

static struct world {
    struct member {
        struct replica replica; /* First. It also stands for its engine and its history */
        struct tiers_position applied;
        uint64_t oldest;
        size_t n_lookups, n_received;
    } members[2];
    struct raft_server servers[2];
    struct frame {
        enum messages_kind kind;
        raft_id to;
        uint64_t run, number;
        unsigned char *bytes;
        size_t n;
    } frames[FRAMES_MAX];
    size_t n_frames, n_sent, largest_bytes;
    size_t loses_each; /* Of so many frames; 0: none */
    struct inbox *reply;
    size_t n_found, n_gone, n_busy;
} * world;

#define WRAPPED(type, name, ...)                                                                   \
    type name##_faked(__VA_ARGS__) __asm__("__wrap_" #name);                                       \
    type name##_faked(__VA_ARGS__)

WRAPPED(int, driver_post, struct driver *driver, struct raft_message *message, void *payload,
        size_t bytes)
{
    const struct messages_frame sent = messages_frame_of(message, 0);
    world->largest_bytes = bytes > world->largest_bytes ? bytes : world->largest_bytes;
    if (world->loses_each == 0 || ++world->n_sent % world->loses_each != 0) {
        assert_in_range(world->n_frames, 0, FRAMES_MAX - 1);
        world->frames[world->n_frames++] = (struct frame){sent.kind,
                                                          message->server_id,
                                                          sent.run,
                                                          sent.number,
                                                          memcpy(malloc(bytes), payload, bytes),
                                                          bytes};
    }
    raft_free(payload);
    return 0;
}

static size_t keys_max_asked; /* Of the last lookup */

WRAPPED(void, tiers_position_applied, const struct member *member,
        struct tiers_position *ret_position)
{
    *ret_position = member->applied;
}

WRAPPED(void, history_status, const struct member *member, struct history_status *ret_status)
{
    *ret_status = (struct history_status){.oldest = member->oldest};
}

/* The key has changed in the first revision that is asked for. */
WRAPPED(void, history_submit, struct member *member, struct history_query *query)
{
    struct history_changes *changes = query->changes;
    member->n_lookups++;
    keys_max_asked = changes->keys_max;
    changes->oldest = member->oldest;
    changes->upto = changes->after + 1 < member->oldest ? changes->after : query->before;
    if (changes->upto > changes->after) {
        unsigned char *bytes = malloc(1 + VALUE_BYTES);
        for (size_t i = 0; i <= VALUE_BYTES; i++) {
            bytes[i] = (unsigned char)(i % 251);
        }
        changes->changes = malloc(sizeof(*changes->changes));
        changes->changes[changes->n++] = (struct history_change){bytes, bytes + 1, 1, VALUE_BYTES,
                                                                 .revision = changes->after + 1};
    }
    query->done(query, 0);
}

WRAPPED(void, replica_loop_wake, struct replica *replica)
{
}

static int setup(void **state)
{
    world = calloc(1, sizeof(*world));
    world->reply = inbox_new();
    for (size_t i = 0; i < 2; i++) {
        struct member *member = &world->members[i];
        struct replica *replica = &member->replica;
        assert_true(parts_allocate(replica));
        world->servers[i] = (struct raft_server){.id = i + 1, .role = RAFT_VOTER};
        member->applied = (struct tiers_position){.index = 100, .revision = 100};
        member->oldest = replica->status.published.history_oldest = i == ASKER ? 80 : 20;
        replica->identity.raft_id = replica->run = i + 1;
        replica->driver.raft.configuration = (struct raft_configuration){world->servers, 2};
        replica->tiers = (void *)member;
        replica->history_feed->history = (void *)member;
        replica->loop.uv.time = 1;
        assert_int_equal(history_sharing_open(replica->sharing), 0);
    }
    return 0;
}

static void answers_count(void)
{
    queue_flush(&world->members[ASKER].replica.queue);
    for (struct inbox_item *item = inbox_take(world->reply), *next; item != NULL; item = next) {
        struct replica_operation *operation = (struct replica_operation *)item;
        const struct history_changes *changes = operation->changes;
        next = item->next;
        world->n_busy += operation->status == REPLICA_BUSY;
        world->n_gone += operation->status == 0 && changes->n == 0;
        if (operation->status == 0 && changes->n > 0) {
            const unsigned char *bytes = changes->changes->key;
            size_t n = 0;
            while (n <= changes->changes->value_len && bytes[n] == n % 251) {
                n++;
            }
            assert_int_equal(n, 1 + VALUE_BYTES);
            assert_int_equal(changes->upto, 100);
            world->n_found++;
        }
        replica_operation_free(operation);
    }
}

/* Until nothing more happens without the clock. */
static void settle(void)
{
    for (int quiet = 0; quiet < 3; quiet++) {
        history_sharing_turn(&world->members[ASKER].replica);
        history_sharing_turn(&world->members[HOLDER].replica);
        if (world->n_frames > 0) {
            const struct frame frame = world->frames[0];
            memmove(world->frames, world->frames + 1, --world->n_frames * sizeof(frame));
            world->members[frame.to - 1].n_received++;
            history_sharing_receive(&world->members[frame.to - 1].replica,
                                    &(struct messages_frame){.kind = frame.kind,
                                                             .from = 3 - frame.to,
                                                             .run = frame.run,
                                                             .number = frame.number,
                                                             .payload = frame.bytes,
                                                             .bytes = frame.n});
            free(frame.bytes);
            quiet = 0;
        }
    }
    answers_count();
}

static void time_pass(uint64_t ms)
{
    for (; ms > 0; ms -= REPLICA_HOUSEKEEPING_MS) {
        for (size_t i = 0; i < 2; i++) {
            world->members[i].replica.loop.uv.time += REPLICA_HOUSEKEEPING_MS;
            history_sharing_tick(&world->members[i].replica);
        }
        settle();
    }
}

static int teardown(void **state)
{
    history_sharing_abandon(&world->members[ASKER].replica);
    history_sharing_abandon(&world->members[HOLDER].replica);
    settle();
    history_sharing_close(world->members[ASKER].replica.sharing);
    history_sharing_close(world->members[HOLDER].replica.sharing);
    parts_free(&world->members[ASKER].replica);
    parts_free(&world->members[HOLDER].replica);
    inbox_free(world->reply);
    free(world);
    return 0;
}

static void clients_ask(size_t n, uint64_t after)
{
    for (size_t i = 0; i < n; i++) {
        struct replica_operation *operation = replica_changes_new("", 0, "", 0, after, 1);
        operation->reply = world->reply;
        operation->changes->with_erased = true;
        operation->changes->kind = HISTORY_PAGE;
        operation->changes->keys_max = 5;
        queue_activate(operation);
        history_query_take(&world->members[ASKER].replica, operation,
                           (struct history_moment){100, 100});
    }
    settle();
}

TEST_WITH(a_complete_answer_costs_no_message, setup, teardown)
{
    clients_ask(1, 79);
    time_pass(5000);
    assert_int_equal(world->n_found, 1);
    assert_int_equal(world->largest_bytes, 0);
}

TEST_WITH(a_thousand_questions_for_gone_revisions_cost_one_message, setup, teardown)
{
    clients_ask(500, 10);
    clients_ask(500, 18);
    assert_int_equal(world->n_gone, 1000);
    assert_int_equal(world->members[HOLDER].n_received, 1);
}

TEST_WITH(a_large_answer_comes_in_parts_although_some_are_lost, setup, teardown)
{
    world->loses_each = 5;
    clients_ask(1, 19);
    time_pass(30000);
    assert_int_equal(world->n_found, 1);
    assert_in_range(world->largest_bytes, 1, VALUE_BYTES / 8);
}

TEST_WITH(a_member_is_asked_with_the_limit_on_keys, setup, teardown)
{
    clients_ask(1, 19);
    time_pass(5000);
    assert_int_equal(world->n_found, 1);
    assert_int_equal(keys_max_asked, 5);
}

/* It might not know of an erasure. */
TEST_WITH(a_member_answers_once_it_has_applied_what_the_asker_has, setup, teardown)
{
    world->members[HOLDER].applied.index = 99;
    clients_ask(10, 50);
    time_pass(1000);
    assert_int_equal(world->members[HOLDER].n_lookups, 0);
    world->members[HOLDER].applied = (struct tiers_position){.index = 200, .revision = 200};
    settle();
    assert_int_equal(world->n_found, 10);
}

TEST_WITH(a_slow_member_gets_few_questions_and_its_versions_do_not_count_as_gone, setup, teardown)
{
    world->members[HOLDER].applied.index = 99;
    clients_ask(2000, 50);
    assert_in_range(world->members[HOLDER].n_received, 2, 5);
    assert_in_range(world->n_busy, 900, 1000);
    time_pass(3000);
    clients_ask(1, 50);
    assert_int_equal(world->n_busy, 2001);
}

TEST_WITH(a_dead_member_is_waited_for_once, setup, teardown)
{
    world->loses_each = 1;
    clients_ask(1, 50);
    assert_int_equal(world->n_gone, 0);
    time_pass(60000);
    clients_ask(1, 50);
    assert_int_equal(world->n_gone, 2);
    world->loses_each = 0;
    time_pass(500);
    clients_ask(1, 50);
    assert_int_equal(world->n_found, 1);
}
