/* Opens a node in the way that the condition of its stored data allows. A *finding* is a problem
 * with that data. Each call of triage_open takes these steps:
 *
 * - Rejoin the cluster, if the data is unusable and the settings allow that.
 * - Open the directories, and determine the finding.
 * - Ask damage_policy.h for an action, and start it.
 *
 * The main actions are to serve, to check the index or the Raft log, and to *rebuild* (fetch the
 * state from another member). A node without such a member may *reindex* (copy the index's readable
 * rows to a new file) or *salvage* (give up the damaged keys). If no action is left, the node
 * refuses to start.
 *
 * While the node is open, triage_turn repeats the checks. When the finding changes, the node closes
 * and opens again.
 */
#include "node/triage.h"

#include "base/clock.h"
#include "base/damage_site.h"
#include "base/number.h"
#include "cluster/replica/transfer/rebuild.h"
#include "core/storage/salvage.h"
#include "node/directory/set_aside.h"
#include "node/joining/rejoin.h"
#include "node/replay.h"
#include "runtime/log.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ASK_PAUSE_MS   1000
#define CHECK_PAUSE_MS 1000
/* While a rebuild waits for another member to send its state, the node rechecks its own index. The
 * pause between checks grows up to RECHECK_PAUSE_MS_MAX, but is at least RECHECK_SHARE times as
 * long as a check. */
#define RECHECK_PAUSE_MS_MAX 30000
#define RECHECK_SHARE        10

/* Values for damage_note.part, which say which step found the problem. Each is also the log message
 * if the start fails. */
static const char by_tiers[] = "tiers not opened", by_raft[] = "raft not started",
                  by_check[] = "index check failed";

/* ---- Gathering the facts for the damage policy ---- */

static enum damage_sources sources_of(const struct triage *triage, char *ret_cause, size_t size)
{
    const struct replica_options options = node_replica_options(triage->node);
    const int n = rebuild_sources(&options, ret_cause, size);
    return n > 0 ? DAMAGE_SOURCES_SOME : n == 0 ? DAMAGE_SOURCES_NONE : DAMAGE_SOURCES_UNKNOWN;
}

static struct damage_facts facts_with(const struct triage *triage, enum damage_finding finding,
                                      enum damage_sources sources)
{
    const struct config *config = &triage->node->config;
    const struct log_bad_blocks *bad = &triage->node->bad_blocks;
    return (struct damage_facts){.finding = finding,
                                 .sources = sources,
                                 .salvage = strcmp(config->salvage, "off") == 0 ? DAMAGE_SALVAGE_OFF
                                            : strcmp(config->salvage, "on") == 0
                                                ? DAMAGE_SALVAGE_ON
                                                : DAMAGE_SALVAGE_PREVIEW,
                                 .may_rejoin = config->rejoin,
                                 .is_log_in_doubt = bad->n > 0 && bad->proof < LOG_PROOF_DEAD,
                                 .tried = triage->tried};
}

/* Returns the policy's action for `finding`. If the action depends on whether another member could
 * send a state, reads the Raft log to find out. Nothing may write to that log meanwhile. */
static enum damage_action action_for(const struct triage *triage, enum damage_finding finding)
{
    assert(triage->node->replica == NULL && triage->rebuild == NULL);
    struct damage_facts facts = facts_with(triage, finding, 0);
    const enum damage_action first = damage_policy_decide(&facts);
    while (++facts.sources < DAMAGE_SOURCES_N) {
        if (damage_policy_decide(&facts) != first) {
            facts = facts_with(triage, finding, sources_of(triage, NULL, 0));
            return damage_policy_decide(&facts);
        }
    }
    return first;
}

/* Returns the finding that is known without opening the engine. It comes from the file node.wrong
 * (the cluster does not accept this node's data), from damage recorded earlier (node->damage, or
 * the file `damaged`), or from a missing index. */
static enum damage_finding finding_before_open(struct node *node)
{
    char reason[DAMAGE_REASON_BYTES], wrong_path[PATH_MAX];
    damage_note_open(&node->damage, &node->datadir);
    snprintf(wrong_path, sizeof(wrong_path), "%s.wrong", node->datadir.identity_path);
    if (access(wrong_path, F_OK) == 0) {
        return DAMAGE_FINDING_WRONG_DATA;
    }
    if (storage_lacks_index(node->datadir.live.warm, reason, sizeof(reason))) {
        damage_note_report(&node->damage, DAMAGE_FINDING_NO_INDEX, by_tiers, reason);
    }
    return node->damage.finding;
}

static enum damage_finding index_check(struct triage *triage, char *ret_reason, size_t size)
{
    const uint64_t offset = triage->check.offset;
    const enum tiers_finding found =
        tiers_index_check(triage->node->datadir.live.warm, &triage->check.offset, ret_reason, size);
    const uint64_t now_ms = clock_now_ms();
    if (found != TIERS_FOUND_UNREADABLE_PAGE) {
        triage->check.unreadable_since_ms = 0;
    } else if (triage->check.unreadable_since_ms == 0 || triage->check.offset != offset) {
        triage->check.unreadable_since_ms = now_ms;
    }
    triage->check.due_ms = now_ms + CHECK_PAUSE_MS;
    if (found == TIERS_FOUND_NOTHING) {
        log_info("the index is sound: starting on it");
        damage_note_remove(&triage->node->damage);
    }
    return damage_finding_of(found, now_ms - triage->check.unreadable_since_ms);
}

/* Retries the unreadable blocks of the Raft log, at most once a second. Returns true if the node
 * should reopen: a block can be read again, or the blocks have now failed long enough to count as
 * damaged. */
static bool log_check(struct triage *triage)
{
    struct node *node = triage->node;
    struct log_bad_blocks *bad = &node->bad_blocks;
    const uint64_t now_ms = clock_now_ms();
    if (now_ms < triage->log.due_ms) {
        return false;
    }
    triage->log.due_ms = now_ms + CHECK_PAUSE_MS;
    if (!log_bad_blocks_fail(bad, node->datadir.log_path)) {
        log_info("a block of the log can be read again");
        *bad = (struct log_bad_blocks){0};
        return true;
    }
    if (!triage->log.is_awaited || !log_reads_elsewhere(node->datadir.log_path)) {
        triage->log.failing_since_ms = now_ms;
        return false;
    }
    const enum damage_finding as_page =
        damage_finding_of(TIERS_FOUND_UNREADABLE_PAGE, now_ms - triage->log.failing_since_ms);
    /* Decide whether the log's blocks have been unreadable for long enough to give up their
     * entries. Normally DAMAGE_STUCK_MS suffices. With the setting force_new_cluster, no other
     * member can send the entries again, so wait for the longer DAMAGE_BAD_SECTOR_MS. */
    const bool is_stuck = as_page == DAMAGE_FINDING_STUCK_PAGE && !node->config.force_new_cluster;
    const enum log_proof proof = as_page == DAMAGE_FINDING_BAD_SECTOR ? LOG_PROOF_DEAD
                                 : is_stuck                           ? LOG_PROOF_STUCK
                                                                      : LOG_PROOF_NONE;
    if (proof <= bad->proof) {
        return false;
    }
    log_warning("blocks of the log stay unreadable: they count as damaged",
                LOG_U64("blocks", bad->n));
    bad->proof = proof;
    return true;
}

/* ---- Carrying out the action that the damage policy has chosen ---- */

static enum triage_result refuse_with(const struct damage_note *note, const char *advice)
{
    char text[2 * DAMAGE_REASON_BYTES + 128];
    snprintf(text, sizeof(text), "%s. This node cannot get a new state from another member. %s",
             note->reason, advice);
    return node_fail(note->part, text);
}

static enum triage_result refuse(const struct triage *triage)
{
    const struct damage_note *note = &triage->node->damage;
    const struct damage_facts as_member = facts_with(triage, note->finding, DAMAGE_SOURCES_SOME);
    char cause[DAMAGE_REASON_BYTES] = "";
    if (damage_policy_decide(&as_member) != DAMAGE_ACTION_REBUILD) {
        return node_fail(note->part, note->reason);
    }
    if (sources_of(triage, cause, sizeof(cause)) == DAMAGE_SOURCES_UNKNOWN) {
        return refuse_with(note, cause);
    }
    return refuse_with(
        note,
        note->finding == DAMAGE_FINDING_NO_SEGMENTS
            ? "If it is the only member, bring its cold segments back, or restore a backup"
            : "If it is the only member, restore a backup, or start it with --salvage=preview");
}

/* Leaves the cluster and empties the directories, if the policy says to rejoin. Must run before the
 * directories are opened. Returns 0 or -1. */
static int rejoin_if_due(struct triage *triage)
{
    struct node *node = triage->node;
    char error_text[DAMAGE_REASON_BYTES] = "";
    const char *loss;
    struct damage_facts facts;
    if (triage->standing == MEMBERSHIP_NONE) {
        loss = "its state is damaged, and it is no longer a member";
        facts = facts_with(triage, node->damage.finding, DAMAGE_SOURCES_REMOVED);
    } else {
        loss = rejoin_loss(&node->config);
        facts = facts_with(triage, DAMAGE_FINDING_LOST_DISK, DAMAGE_SOURCES_UNKNOWN);
    }
    if (loss == NULL || damage_policy_decide(&facts) != DAMAGE_ACTION_REJOIN) {
        /* No rejoin. If a disk is lost, opening the directories fails later with its own message.
         */
        return 0;
    }
    if (rejoin_run(&node->config, &node->joining.node_client, loss, error_text,
                   sizeof(error_text)) != 0) {
        return node_fail("cluster not rejoined", error_text);
    }
    triage->standing = MEMBERSHIP_MEMBER;
    node->damage.state = 0;
    return 0;
}

static enum damage_finding replica_open(const struct triage *triage,
                                        const struct replica_options *watches, char *ret_reason,
                                        size_t size)
{
    struct replica_options options = node_replica_options(triage->node);
    options.follows_salvage = triage->has_doubts;
    options.on_changes = watches->on_changes;
    options.on_compacted = watches->on_compacted;
    options.on_erased = watches->on_erased;
    return node_replica_open(triage->node, &options, ret_reason, size);
}

static enum triage_result opening_give_up(const struct triage *triage, enum damage_finding finding,
                                          const char *part, const char *reason)
{
    struct node *node = triage->node;
    damage_note_report(&node->damage, finding, part, reason);
    (void)storage_close(&node->storage);
    if (action_for(triage, node->damage.finding) == DAMAGE_ACTION_REFUSE) {
        return refuse(triage);
    }
    return TRIAGE_AGAIN;
}

/* Opens the engine and the replica for normal service. That may reveal a problem with the data
 * which needs another action. The result then tells the caller to close the node and open it again,
 * or that the node cannot start. */
static enum triage_result serve(struct triage *triage, const struct replica_options *watches)
{
    struct node *node = triage->node;
    char reason[DAMAGE_REASON_BYTES] = "";
    if (strcmp(node->config.salvage, "off") != 0 &&
        sources_of(triage, reason, sizeof(reason)) == DAMAGE_SOURCES_SOME) {
        log_warning("salvage is ignored: this node heals from other members");
    }
    damage_note_remove(&node->damage);
    enum damage_finding finding = node_tiers_open(node, reason, sizeof(reason));
    if (finding != DAMAGE_FINDING_NOTHING && action_for(triage, finding) != DAMAGE_ACTION_SERVE) {
        return opening_give_up(triage, finding, by_tiers, reason);
    }
    finding = replica_open(triage, watches, reason, sizeof(reason));
    if (finding != DAMAGE_FINDING_NOTHING) {
        return opening_give_up(triage, finding, by_raft, reason);
    }
    triage->tried = 0;
    triage->has_doubts = false;
    triage->standing = MEMBERSHIP_MEMBER;
    triage->check.unreadable_since_ms = 0;
    node_enter(node, replica_has_wrong_data(node->replica) ? NODE_ISOLATED : NODE_SERVING);
    return TRIAGE_OPEN;
}

/* Opens a node whose data the cluster does not accept, so that it answers only health probes. The
 * data is left for the operator, even if it is also damaged. The file `damaged` stays too. */
static enum triage_result isolate(const struct triage *triage,
                                  const struct replica_options *watches)
{
    struct node *node = triage->node;
    char reason[DAMAGE_REASON_BYTES] = "";
    damage_note_set(&node->damage, DAMAGE_FINDING_NOTHING, "", "");
    (void)node_tiers_open(node, reason, sizeof(reason));
    if (node->storage.tiers == NULL) {
        return node_fail(by_tiers, reason);
    }
    if (replica_open(triage, watches, reason, sizeof(reason)) != DAMAGE_FINDING_NOTHING) {
        return node_fail(by_raft, reason);
    }
    node_enter(node, NODE_ISOLATED);
    return TRIAGE_OPEN;
}

static enum triage_result check_begin(struct node *node)
{
    log_warning("this node checks its index before it serves",
                LOG_TEXT("reason", node->damage.reason));
    (void)salvage_pages_restore(node->datadir.live.warm);
    node_enter(node, NODE_CHECKING);
    return TRIAGE_OPEN;
}

static enum triage_result log_check_begin(struct triage *triage)
{
    struct node *node = triage->node;
    log_error("this node waits until it can read its log", LOG_TEXT("reason", node->damage.reason));
    triage->log.is_awaited = true;
    triage->log.due_ms = clock_now_ms() + CHECK_PAUSE_MS;
    if (node->bad_blocks.proof == LOG_PROOF_NONE) {
        triage->log.failing_since_ms = clock_now_ms();
    }
    node_enter(node, NODE_CHECKING);
    return TRIAGE_OPEN;
}

/* During a rebuild, the member that sends its state may itself have lost some values. This node's
 * damaged state may still have them. Returns whether that state may be opened to look for them. It
 * must not be opened in two cases:
 *
 * - Its index is missing. Opening would create a new index.
 * - The damage was found by an index check, and so may have crashed the previous process. The
 *   exception is DAMAGE_FINDING_DAMAGED_BLOCKS, with which the engine can run.
 */
static bool may_open_old_state(const struct node *node)
{
    const struct damage_note *note = &node->damage;
    return !storage_lacks_index(node->datadir.live.warm, NULL, 0) &&
           (note->part != by_check || note->finding == DAMAGE_FINDING_DAMAGED_BLOCKS);
}

static enum triage_result rebuild_begin(struct triage *triage)
{
    struct node *node = triage->node;
    const struct replica_options options = node_replica_options(node);
    log_error("the state is damaged: this node gets a new one from another member",
              LOG_TEXT("reason", node->damage.reason));
    node_enter(node, NODE_REBUILDING);
    triage->check.due_ms = clock_now_ms() + CHECK_PAUSE_MS + triage->check.pause_ms;
    triage->rebuild =
        rebuild_start(&options, may_open_old_state(node) ? node->datadir.live.warm : NULL,
                      node->datadir.live.cold);
    if (triage->rebuild == NULL) {
        return node_fail("rebuild not started", "the log cannot be read, or memory is short");
    }
    return TRIAGE_OPEN;
}

/* Copies the index's readable rows to a new file, and logs a failure. Returns a result code of the
 * storage engine's tiers_reindex(), where TIERS_NOT_FOUND means that LMDB's pages are intact. */
static int reindex_run(struct node *node, bool is_lossy)
{
    char error_text[DAMAGE_REASON_BYTES] = "";
    const int error = salvage_reindex(node->datadir.live.warm, node->datadir.live.cold, is_lossy,
                                      error_text, sizeof(error_text));
    if (error != 0 && error != TIERS_NOT_FOUND) {
        log_error("index not mended", LOG_TEXT("reason", error_text));
    }
    if (error == TIERS_IO) {
        /* Record the read error in the file `damaged`. The next start then checks the index, and
         * retries while the disk cannot be read. */
        damage_note_report(&node->damage, DAMAGE_FINDING_READ_ERROR, by_tiers, error_text);
        damage_note_keep(&node->damage);
    }
    return error;
}

static enum triage_result reindex(struct triage *triage, enum damage_action action)
{
    struct damage_note *note = &triage->node->damage;
    log_error("the state is damaged: this node checks its index", LOG_TEXT("reason", note->reason));
    node_enter(triage->node, NODE_SALVAGING);
    triage->tried |= 1u << action;
    const int error = reindex_run(triage->node, action == DAMAGE_ACTION_REINDEX_LOSSY);
    /* Clear the finding if the index is now usable. TIERS_NOT_FOUND means that LMDB's pages in use
     * are intact, so an unreadable page must be a free one. But a damaged record
     * (DAMAGE_FINDING_DAMAGED_STATE) is then still there. */
    if (error == 0 || (error == TIERS_NOT_FOUND && note->finding != DAMAGE_FINDING_DAMAGED_STATE)) {
        damage_note_remove(note);
        return TRIAGE_AGAIN;
    }
    if (error == TIERS_NOT_FOUND || action_for(triage, note->finding) != DAMAGE_ACTION_REFUSE) {
        return TRIAGE_AGAIN;
    }
    return refuse_with(note, "If it is the only member, remove the cause that the line before "
                             "names, or restore a backup");
}

/* Runs or previews a salvage. Returns the result of salvage_run, or -1 after logging a failure. */
static int salvage_try(const struct node *node, bool is_preview)
{
    char error_text[DAMAGE_REASON_BYTES] = "";
    const int result =
        salvage_run(node->datadir.live.warm, is_preview, error_text, sizeof(error_text));
    if (result < 0) {
        return node_fail("index not salvaged: remove the cause, or restore a backup", error_text);
    }
    return result;
}

static enum triage_result preview(struct node *node)
{
    node_enter(node, NODE_SALVAGING);
    if (!storage_lacks_index(node->datadir.live.warm, NULL, 0) && salvage_try(node, true) < 0) {
        return TRIAGE_FAILED;
    }
    return node_fail("node not started", "salvage=preview changes nothing");
}

static enum triage_result salvage(struct triage *triage)
{
    struct node *node = triage->node;
    node_enter(node, NODE_SALVAGING);
    triage->tried |= 1u << DAMAGE_ACTION_SALVAGE;
    const int error = reindex_run(node, false);
    if (error != 0 && error != TIERS_NOT_FOUND) {
        return TRIAGE_FAILED;
    }
    damage_note_remove(&node->damage);
    const enum replay_result replayed = replay_run(node);
    if (replayed == REPLAY_FAILED || replayed == REPLAY_STOPPED) {
        return replayed == REPLAY_FAILED ? TRIAGE_FAILED : TRIAGE_STOPPED;
    }
    const int result = salvage_try(node, false);
    triage->has_doubts = replayed == REPLAY_STUCK && result == SALVAGE_KEYS_LOST;
    return result < 0 ? TRIAGE_FAILED : TRIAGE_AGAIN;
}

/* force_new_cluster works once, and again after a start without it. A start on directories from
 * different times ends before the replica applies that rule, so this function applies it. */
static void spent_recovery_note(const struct config *config)
{
    if (!set_aside_is_spent(config->data_dir) ||
        !datadir_is_apart(config->data_dir, config->cold_dir)) {
        return;
    }
    if (config->force_new_cluster) {
        log_warning("force_new_cluster is ignored: this node has formed its new cluster already",
                    LOG_TEXT("remedy", "it works again after one start without it, even if that "
                                       "start fails"));
    } else {
        datadir_arm(config->data_dir);
    }
}

enum triage_result triage_open(struct triage *triage, const struct replica_options *watches)
{
    struct node *node = triage->node;
    assert(node->state == NODE_OPENING);
    spent_recovery_note(&node->config);
    if (node_protection_open(node) != 0 || rejoin_if_due(triage) != 0 ||
        node_place_open(node) != 0) {
        return TRIAGE_FAILED;
    }
    const enum damage_action action = action_for(triage, finding_before_open(node));
    triage->log.is_awaited = false;
    switch (action) {
    case DAMAGE_ACTION_SERVE:
        return serve(triage, watches);
    case DAMAGE_ACTION_ISOLATE:
        return isolate(triage, watches);
    case DAMAGE_ACTION_CHECK:
        return check_begin(node);
    case DAMAGE_ACTION_CHECK_LOG:
        return log_check_begin(triage);
    case DAMAGE_ACTION_REBUILD:
        return rebuild_begin(triage);
    case DAMAGE_ACTION_REINDEX:
    case DAMAGE_ACTION_REINDEX_LOSSY:
        return reindex(triage, action);
    case DAMAGE_ACTION_PREVIEW:
        return preview(node);
    case DAMAGE_ACTION_SALVAGE:
        return salvage(triage);
    default:
        assert(action == DAMAGE_ACTION_REFUSE);
        return refuse(triage);
    }
}

/* ---- Periodic checks that decide whether the open node must reopen ---- */

static bool check_turn(struct triage *triage)
{
    struct damage_note *note = &triage->node->damage;
    char reason[DAMAGE_REASON_BYTES] = "";
    if (clock_now_ms() < triage->check.due_ms) {
        return false;
    }
    const enum damage_finding finding = index_check(triage, reason, sizeof(reason));
    if (finding == DAMAGE_FINDING_NOTHING) {
        return true;
    }
    const bool waits = action_for(triage, finding) == DAMAGE_ACTION_CHECK;
    if (waits && note->part != by_check) {
        log_error("this node waits until it can read its index", LOG_TEXT("reason", reason));
    }
    damage_note_set(note, finding, by_check, reason);
    return !waits;
}

static bool log_check_turn(struct triage *triage)
{
    struct damage_note *note = &triage->node->damage;
    const bool has_changed = log_check(triage);
    if (has_changed && note->finding == DAMAGE_FINDING_BAD_LOG) {
        damage_note_set(note, DAMAGE_FINDING_NOTHING, "", "");
    }
    return has_changed;
}

/* While there is no leader, retries the unreadable log blocks that this node has given up. Returns
 * true if one can be read again.
 *
 * Members that have all dropped the same entries cannot elect a leader. The damaged files are kept
 * until there is a leader, so the entries may still be recovered.
 */
static bool log_has_recovered(struct triage *triage)
{
    struct node *node = triage->node;
    struct replica_status status;
    if (node->bad_blocks.n == 0) {
        return false;
    }
    replica_status(node->replica, &status);
    if (status.leader_id == 0 && node->bad_blocks.proof != LOG_PROOF_NONE) {
        return log_check(triage);
    }
    node->bad_blocks = (struct log_bad_blocks){0};
    return false;
}

/* Whether the cluster has removed this node. A process that has not served clients yet asks the
 * leader once a second, until it gets an answer. The function does not notice a later removal,
 * which therefore leads to a rejoin only at the next start of the process. */
static bool is_removed(struct triage *triage)
{
    struct node *node = triage->node;
    if (triage->standing == MEMBERSHIP_UNKNOWN &&
        clock_now_ms() - triage->asked_ms >= ASK_PAUSE_MS) {
        triage->standing = rejoin_ask(&node->config, &node->joining.node_client);
        triage->asked_ms = clock_now_ms();
    }
    return triage->standing == MEMBERSHIP_NONE;
}

/* Rechecks the local index while a rebuild waits for a sender, and returns true if the index is
 * intact again. Without this check, members that were hit by the same temporary disk fault would
 * wait for each other forever. */
static bool has_recovered(struct triage *triage)
{
    const uint64_t began_ms = clock_now_ms();
    if (began_ms < triage->check.due_ms || triage->node->damage.finding == DAMAGE_FINDING_ORDER ||
        !rebuild_waits(triage->rebuild)) {
        return false;
    }
    const enum damage_finding finding = index_check(triage, NULL, 0);
    damage_site_clear();
    if (triage->check.unreadable_since_ms == 0 && finding != DAMAGE_FINDING_READ_ERROR) {
        triage->check.pause_ms = number_max(
            number_min(2 * triage->check.pause_ms + CHECK_PAUSE_MS, RECHECK_PAUSE_MS_MAX),
            RECHECK_SHARE * (clock_now_ms() - began_ms));
        triage->check.due_ms += finding != DAMAGE_FINDING_NOTHING ? triage->check.pause_ms : 0;
    }
    return finding == DAMAGE_FINDING_NOTHING;
}

bool triage_turn(struct triage *triage)
{
    const struct node *node = triage->node;
    switch (node->state) {
    case NODE_CHECKING:
        if (triage->log.is_awaited) {
            return log_check_turn(triage);
        }
        return check_turn(triage);
    case NODE_REBUILDING:
        return is_removed(triage) || has_recovered(triage);
    case NODE_SERVING:
        if (node->damage.finding == DAMAGE_FINDING_NOTHING) {
            return log_has_recovered(triage);
        }
        /* Write the file `damaged` now, because the process may die while the node closes. */
        damage_note_keep(&node->damage);
        return true;
    default:
        assert(node->state == NODE_ISOLATED);
        return false;
    }
}

void triage_describe(void *context, char *ret_text, size_t size)
{
    const struct triage *triage = context;
    const size_t n = (size_t)snprintf(
        ret_text, size, "%s",
        triage->rebuild != NULL  ? "rebuilding: "
        : triage->log.is_awaited ? "checking: this node cannot read a part of its log: "
                                 : "checking: this node serves again once it has read its index: ");
    assert(n < size);
    if (triage->rebuild != NULL) {
        rebuild_describe(triage->rebuild, ret_text + n, size - n);
    } else {
        damage_note_reason(&triage->node->damage, ret_text + n, size - n);
    }
}

void triage_close(struct triage *triage)
{
    assert(triage->node->state == NODE_CLOSING);
    triage->node->rebuilds += rebuild_stop(triage->rebuild);
    triage->rebuild = NULL;
}
