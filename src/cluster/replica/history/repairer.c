/* Repairs damage in this node's history with data from other members. A "hole" is a range of
 * revisions whose changes are damaged, and "patches" are another member's copies of them. See
 * sharing.h and history/upkeep/patches.h.
 *
 * For each hole, the repairer asks one member after another, until one has sent the whole range.
 * One piece is in flight at a time, with the same rate limit as in copier.c.
 *
 * Failure: the next member is asked. The history tries again later if holes are left.
 */
#include "cluster/replica/replica_private.h"

#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/history/sharing.h"

#include <stdlib.h>

/* Selects a hole and a member by their indexes, and prepares the request for the first piece of
 * that hole. */
static void select_hole_and_member(struct history_repairer *repairer, size_t hole, size_t member)
{
    repairer->state = SHARING_REPAIRER_WANTS;
    repairer->hole = hole;
    repairer->member = member;
    if (hole < repairer->holes.n) {
        const struct history_hole *wanted = &repairer->holes.holes[hole];
        repairer->next = (struct history_copy){.upto = wanted->upto,
                                               .cursor = {HISTORY_CURSOR_PATCHES, wanted->after}};
    }
}

/* Frees the current piece and chooses the next step: the next piece from the same member, the next
 * hole if this one is filled, or else the next member. */
static void piece_end(struct history_repairer *repairer, int status)
{
    struct replica_operation *operation = repairer->lookup.operation;
    const struct history_copy *piece = status == 0 ? operation->copy : NULL;
    if (piece != NULL && !piece->is_last && piece->cursor[1] > repairer->next.cursor[1]) {
        memcpy(repairer->next.cursor, piece->cursor, sizeof(piece->cursor));
        repairer->state = SHARING_REPAIRER_WANTS;
    } else if (piece != NULL && piece->is_last && piece->cursor[2] == 0) {
        select_hole_and_member(repairer, repairer->hole + 1, 0);
    } else {
        select_hole_and_member(repairer, repairer->hole, repairer->member + 1);
    }
    replica_operation_free(operation);
    repairer->lookup.operation = NULL;
}

static void piece_stored(struct history_lookup *lookup)
{
    piece_end(&lookup->replica->sharing->repairer, lookup->operation->status);
}

static void piece_fetched(struct replica *replica, struct history_asking *asking, int status,
                          struct replica_operation *answer)
{
    struct history_repairer *repairer = &replica->sharing->repairer;
    free(asking->question);
    asking->question = NULL;
    if (status == 0) {
        answer->copy->is_import = true;
        answer->copy->cursor[0] = HISTORY_CURSOR_PATCHES;
        repairer->after_ms =
            rate_pay_and_plan(&repairer->rate, answer->copy->n, replica_now_ms(replica));
        repairer->lookup = (struct history_lookup){.operation = answer, .landed = piece_stored};
        repairer->state = SHARING_REPAIRER_STORES;
        status = history_lookup_begin(replica, &repairer->lookup, history_moment_now(replica));
    }
    if (status != 0) {
        piece_end(repairer, status);
    }
}

void history_repairer_turn(struct replica *replica)
{
    struct history_sharing *sharing = replica->sharing;
    struct history_repairer *repairer = &sharing->repairer;
    while (repairer->state == SHARING_REPAIRER_WANTS &&
           replica_now_ms(replica) >= repairer->after_ms) {
        if (repairer->hole == repairer->holes.n || !history_sharing_is_possible(replica)) {
            history_holes_end(replica->history_feed->history, repairer->number);
            repairer->state = SHARING_REPAIRER_IDLE;
            return;
        }
        if (repairer->member >= sharing->n_reaches) {
            select_hole_and_member(repairer, repairer->hole + 1, 0);
            continue;
        }
        const struct history_reach *reach = &sharing->reaches[repairer->member];
        if (reach->state == SHARING_REACH_AWAITED) {
            return;
        }
        /* Skip a member that is silent or has timed out during this repair. Otherwise each hole
         * would wait for its timeout. */
        const bool may_answer = reach->state == SHARING_REACH_KNOWN && reach->oldest != 0 &&
                                reach->late_ms < repairer->began_ms;
        repairer->asking.done = piece_fetched;
        repairer->state = SHARING_REPAIRER_FETCHES;
        if (!may_answer ||
            !history_piece_ask(replica, &repairer->asking, &repairer->next, reach->id)) {
            select_hole_and_member(repairer, repairer->hole, repairer->member + 1);
        }
    }
}

void history_repairer_tick(struct replica *replica)
{
    struct history_repairer *repairer = &replica->sharing->repairer;
    struct history_status own;
    if (replica->history_feed->history == NULL || repairer->state != SHARING_REPAIRER_IDLE) {
        return;
    }
    history_status(replica->history_feed->history, &own);
    if (own.holes != 0 && own.holes != repairer->number) {
        repairer->number = history_holes_get(replica->history_feed->history, &repairer->holes);
        repairer->began_ms = replica_now_ms(replica);
        history_piece_rate_init(replica, &repairer->rate);
        if (history_sharing_is_possible(replica)) {
            history_reach_survey(replica);
        }
        select_hole_and_member(repairer, 0, 0);
    }
}
