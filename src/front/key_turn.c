/* See key_turn.h. */
#include "front/key_turn.h"

#include "front/runner_private.h"

#include <xxhash.h>

#define LINES 256

/* In the order of arrival. Keys may share a line, but do not wait for each other. */
static h2o_linklist_t *line_of(uint64_t hash)
{
    static _Thread_local h2o_linklist_t lines[LINES];
    h2o_linklist_t *line = &lines[hash % LINES];

    if (line->next == NULL) {
        h2o_linklist_init_anchor(line);
    }
    return line;
}

/* The turn belongs to the first call whose request still waits. */
static void turn_offer(uint64_t hash)
{
    const h2o_linklist_t *line = line_of(hash);

    for (h2o_linklist_t *at = line->next; at != line; at = at->next) {
        struct key_turn *turn = H2O_STRUCT_FROM_MEMBER(struct key_turn, link, at);
        if (turn->hash != hash || !turn->runner->request->waits) {
            continue;
        }
        if (!turn->has_come) {
            turn->has_come = true;
            runner_queue(turn->runner, &turn->runner->loop->runners->ready);
        }
        return;
    }
}

void key_turn_await(struct key_turn *turn, struct runner *runner, struct kv_bytes key)
{
    *turn = (struct key_turn){
        .runner = runner, .hash = XXH3_64bits_withSeed(key.at, key.n, runner->loop->runners->seed)};
    h2o_linklist_insert(line_of(turn->hash), &turn->link);
    turn_offer(turn->hash);
}

void key_turn_end(struct key_turn *turn)
{
    if (h2o_linklist_is_linked(&turn->link)) {
        h2o_linklist_unlink(&turn->link);
        turn_offer(turn->hash);
    }
}
