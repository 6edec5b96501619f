/* Copies the part of the history that this node lacks from the other members, in the background.
 * sharing.h describes the messages, and history/copy/copy.h the pieces of a copy.
 *
 * 1. Choose as the source the member whose history reaches furthest back.
 * 2. Fetch one piece from the source and store it. Repeat until the last piece is stored.
 * 3. If another member's history reaches even further back, copy from that member too.
 * 4. End the copy when no member has more. A member that does not answer may have more, so it can
 *    delay the end.
 *
 * Failure: the copy starts again after a pause, which doubles with each failure. The retry prefers
 * another member.
 */
#include "cluster/replica/replica_private.h"

#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/history/eraser.h"
#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/history/sharing.h"
#include "runtime/log.h"

#include <stdlib.h>

#define PIECE_BYTES (256u << 10)
/* The copy uses only 1 / RATE_SHARE of transfer_bytes_per_second_max, because nobody waits for it
 * and it loads the hard disks. */
#define RATE_SHARE   8
#define PATIENCE_MS  15000
#define REPEATS_MAX  3 /* Retries of one piece while the source is busy */
#define PAUSE_MS_MIN 500
#define PAUSE_MS_MAX 60000

static void free_piece(struct history_copier *copier)
{
    replica_operation_free(copier->lookup.operation);
    copier->lookup.operation = NULL;
}

/* Logs that the copy from the current source has failed, and schedules a retry. `where` names the
 * side that failed, for the log. */
static void copy_fail(struct replica *replica, const char *where, int status)
{
    struct history_copier *copier = &replica->sharing->copier;
    if (!replica->sharing->has_ended) {
        log_at(status == REPLICA_BUSY ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING,
               "history not copied: it tries again",
               LOG_TEXT("member", replica_member_name(replica, copier->source)),
               LOG_TEXT("where", where),
               LOG_TEXT("cause", status == REPLICA_BUSY
                                     ? "it is busy, erases versions or repairs a file"
                                     : replica_strerror(status)));
    }
    copier->state = SHARING_COPIER_IDLE;
    copier->failed = copier->source;
    history_copy_expect(replica->history_feed->history, false);
    copier->pause_ms = copier->pause_ms == 0                 ? PAUSE_MS_MIN
                       : copier->pause_ms < PAUSE_MS_MAX / 2 ? 2 * copier->pause_ms
                                                             : PAUSE_MS_MAX;
    copier->after_ms = replica_now_ms(replica) + copier->pause_ms;
}

/* ---- Fetching and storing one piece ---- */

struct history_moment history_moment_now(const struct replica *replica)
{
    struct tiers_position applied;
    tiers_position_applied(replica->tiers, &applied);
    return (struct history_moment){applied.index, applied.revision};
}

/* The next piece may have to wait for a tick of the loop's timer, so the bucket saves that long. */
void history_piece_rate_init(const struct replica *replica, struct rate *rate)
{
    const uint64_t whole = replica->options.transfer_bytes_per_second_max;
    rate_init(rate, (whole + RATE_SHARE - 1) / RATE_SHARE, REPLICA_HOUSEKEEPING_MS,
              replica_now_ms(replica));
}

bool history_piece_ask(struct replica *replica, struct history_asking *asking,
                       struct history_copy *next, raft_id to)
{
    struct replica_operation asked = {.type = REPLICA_HISTORY_COPY, .copy = next};
    next->erased = replica->eraser->last;
    next->bytes_max = PIECE_BYTES;
    *asking = (struct history_asking){.patience_ms = PATIENCE_MS, .done = asking->done};
    asking->question =
        history_question_encode(&asked, history_moment_now(replica), &asking->question_bytes);
    if (asking->question != NULL) {
        history_ask(replica, asking, to);
    }
    return asking->question != NULL;
}

static void piece_fetched(struct replica *replica, struct history_asking *asking, int status,
                          struct replica_operation *answer)
{
    struct history_copier *copier = &replica->sharing->copier;
    free(asking->question);
    asking->question = NULL;
    if (status == REPLICA_BUSY && copier->n_repeats++ < REPEATS_MAX) {
        copier->state = SHARING_COPIER_WANTS;
        copier->after_ms = replica_now_ms(replica) + PAUSE_MS_MIN;
    } else if (status != 0) {
        copy_fail(replica, "member", status);
    } else {
        copier->state = SHARING_COPIER_HOLDS;
        copier->n_repeats = 0;
        copier->lookup.operation = answer;
        copier->after_ms =
            rate_pay_and_plan(&copier->rate, answer->copy->n, replica_now_ms(replica));
    }
}

static void piece_fetch(struct replica *replica)
{
    struct history_copier *copier = &replica->sharing->copier;
    history_copy_expect(replica->history_feed->history, true);
    copier->asking.done = piece_fetched;
    copier->state = SHARING_COPIER_FETCHES;
    if (!history_piece_ask(replica, &copier->asking, &copier->next, copier->source)) {
        copy_fail(replica, "here", REPLICA_NO_MEMORY);
    }
}

/* Callback for a piece that the local history has stored or refused. Moves on to the next piece, or
 * finishes with this source. */
static void piece_stored(struct history_lookup *lookup)
{
    struct replica *replica = lookup->replica;
    struct history_copier *copier = &replica->sharing->copier;
    const struct history_copy piece = *lookup->operation->copy;
    const int status = lookup->operation->status;
    free_piece(copier);
    if (status != 0) {
        copy_fail(replica, "here", status);
        return;
    }
    copier->copied_bytes += piece.n;
    memcpy(copier->next.cursor, piece.cursor, sizeof(piece.cursor));
    copier->state = piece.is_last ? SHARING_COPIER_IDLE : SHARING_COPIER_WANTS;
    if (piece.is_last) {
        history_copy_expect(replica->history_feed->history, false);
        copier->reached = copier->source_oldest;
        copier->has_whole_source |= copier->is_source_whole;
    }
}

static void piece_store(struct replica *replica)
{
    struct history_copier *copier = &replica->sharing->copier;
    copier->lookup.operation->copy->is_import = true;
    copier->lookup.landed = piece_stored;
    copier->state = SHARING_COPIER_STORES;
    const int status = history_lookup_begin(replica, &copier->lookup, history_moment_now(replica));
    if (status != 0) {
        free_piece(copier);
        copy_fail(replica, "here", status);
    }
}

/* ---- Choosing the member to copy from ---- */

/* Whether `one` is a better source than `other`. The member that failed last is the worst.
 * Otherwise the longer history wins, and then one without a gap. */
static bool is_better(const struct history_copier *copier, const struct history_reach *one,
                      const struct history_reach *other)
{
    if (one->id == copier->failed || other->id == copier->failed) {
        return other->id == copier->failed;
    }
    return one->oldest != other->oldest ? one->oldest < other->oldest : one->wanted == 0;
}

static void copy_begin(struct replica *replica, const struct history_reach *source,
                       const struct history_status *own)
{
    struct history_copier *copier = &replica->sharing->copier;
    history_piece_rate_init(replica, &copier->rate);
    copier->source = source->id;
    copier->source_oldest = source->oldest;
    copier->is_source_whole = source->wanted == 0;
    copier->n_repeats = 0;
    copier->next = (struct history_copy){.upto = own->wanted};
    log_info("history is being copied",
             LOG_TEXT("member", replica_member_name(replica, copier->source)),
             LOG_U64("its_oldest", source->oldest), LOG_U64("upto", own->wanted));
    piece_fetch(replica);
}

/* Starts a copy from the best member, or ends the copying if no member has more. Does nothing while
 * a member has yet to report how far back its history reaches.
 *
 * The first source need not reach further back than this node, because it may still have the last
 * versions of rarely changed keys.
 */
static void source_choose(struct replica *replica, const struct history_status *own)
{
    struct history_sharing *sharing = replica->sharing;
    struct history_copier *copier = &sharing->copier;
    const struct history_reach *best = NULL;
    bool misses_one = false;
    history_reach_survey(replica);
    for (size_t i = 0; i < sharing->n_reaches; i++) {
        const struct history_reach *reach = &sharing->reaches[i];
        if (reach->state == SHARING_REACH_AWAITED) {
            return;
        }
        if (reach->state == SHARING_REACH_SILENT || reach->is_in_trouble) {
            misses_one = true;
        } else if (reach->oldest != 0 &&
                   (copier->reached == 0 ||
                    (reach->oldest < copier->reached && reach->oldest < own->oldest)) &&
                   (best == NULL || is_better(copier, reach, best))) {
            best = reach;
        }
    }
    if (best != NULL) {
        copy_begin(replica, best, own);
    } else if (!misses_one || copier->has_whole_source || own->oldest <= 1) {
        history_copy_end(replica->history_feed->history, own->wanted);
        copier->has_ended = true;
        log_at(copier->reached != 0 ? LOG_LEVEL_INFO : LOG_LEVEL_DEBUG, "history copied",
               LOG_U64("oldest", own->oldest), LOG_U64("bytes", copier->copied_bytes));
    }
}

/* Whether this node may start a copy. The node must be a member that has caught up with the log,
 * because only then does it know who the other members are. */
static bool may_copy(const struct replica *replica)
{
    return history_sharing_is_possible(replica) && replica->status.published.registered &&
           atomic_load(&replica->catch_up->current_ms) != 0;
}

/* Tells the history to set its data aside and request a new copy, but only if some member has a
 * history to copy from. Without a source, it is better to keep the history as it is. */
static void copy_again(struct replica *replica)
{
    history_reach_survey(replica);
    for (size_t i = 0; i < replica->sharing->n_reaches; i++) {
        const struct history_reach *reach = &replica->sharing->reaches[i];
        if (reach->state == SHARING_REACH_KNOWN && reach->oldest != 0) {
            history_copy_again(replica->history_feed->history);
        }
    }
}

void history_copier_turn(struct replica *replica)
{
    struct history_copier *copier = &replica->sharing->copier;
    if (copier->state == SHARING_COPIER_HOLDS && replica->sharing->has_ended) {
        free_piece(copier);
        copier->state = SHARING_COPIER_IDLE;
    }
    if (replica->sharing->has_ended || replica_now_ms(replica) < copier->after_ms) {
        return;
    }
    if (copier->state == SHARING_COPIER_WANTS) {
        piece_fetch(replica);
    } else if (copier->state == SHARING_COPIER_HOLDS) {
        piece_store(replica);
    }
}

void history_copier_tick(struct replica *replica)
{
    struct history_copier *copier = &replica->sharing->copier;
    struct history_status own;
    if (replica->history_feed->history == NULL || copier->state != SHARING_COPIER_IDLE) {
        return;
    }
    history_status(replica->history_feed->history, &own);
    if (own.wanted != copier->wanted) {
        *copier =
            (struct history_copier){.wanted = own.wanted, .copied_bytes = copier->copied_bytes};
    }
    if (own.wanted == 0 && own.wants_copy && may_copy(replica)) {
        copy_again(replica);
    }
    if (own.wanted == 0 || own.failing || replica_now_ms(replica) < copier->after_ms) {
        return;
    }
    if (copier->has_ended) {
        /* Tell the history again that the copy has ended. A disk failure may have kept it from
         * recording that the first time. */
        history_copy_end(replica->history_feed->history, own.wanted);
    } else if (may_copy(replica)) {
        source_choose(replica, &own);
    }
}
