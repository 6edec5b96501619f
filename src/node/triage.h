/* Opens a node according to the condition of its stored data: gathers the facts, asks
 * damage_policy.h for an action, and carries it out. The functions block, and run on the main
 * thread.
 *
 * Each opening of the node carries out one action. If the facts then change, the node closes and
 * opens again. So damage is handled by the same code, whether it is found at startup or while the
 * node runs.
 */
#ifndef TIERKV_NODE_TRIAGE_H
#define TIERKV_NODE_TRIAGE_H

#include "node/joining/membership_probe.h"
#include "node/node.h"

/* The progress of handling damage. Zero the struct and set `node` before use. It lives as long as
 * the process. */
struct triage {
    struct node *node;
    /* Has the bit 1 << action (enum damage_action) for each local repair of the index that was
     * already tried. Such a repair must not be repeated until the node has opened successfully
     * again. */
    unsigned tried;
    /* A salvage (a local repair of the index) has given up keys, and the Raft log may still hold
     * unapplied writes from before that repair. */
    bool has_doubts;
    struct rebuild *rebuild; /* The running transfer of a new state from another member, or NULL */
    /* Whether this node is still a member of its cluster. The node asks the leader about this only
     * if it has neither opened successfully nor rejoined since the process started. */
    enum membership_type standing;
    uint64_t asked_ms;
    struct {
        uint64_t due_ms, pause_ms;
        /* The file offset of the unreadable index page, and the time of its first failure. The time
         * is 0 if no page fails. */
        uint64_t offset, unreadable_since_ms;
    } check;
    struct {
        /* The running check retries unreadable blocks of the Raft log, rather than reading the warm
         * tier's index. */
        bool is_awaited;
        uint64_t due_ms, failing_since_ms;
    } log;
};

enum triage_result {
    TRIAGE_FAILED = -1, /* The node cannot start; the cause has been logged */
    TRIAGE_OPEN,        /* The node is open; node->state says whether it serves */
    TRIAGE_AGAIN,       /* Close the node, and open it again */
    TRIAGE_STOPPED      /* A signal has asked the node to stop */
};

/* Opens a node that is in the state NODE_OPENING, and starts the action that its data needs. Only
 * the callbacks on_changes, on_compacted and on_erased of `watches` are used. */
enum triage_result triage_open(struct triage *triage, const struct replica_options *watches);
/* Runs the checks that are due, and looks for newly reported damage. Call it ten times a second
 * while the node is open. Returns true if the node must close and open again. */
bool triage_turn(struct triage *triage);
/* Writes to ret_text why the node serves no clients. `context` is the struct triage. Any thread may
 * call this while the node is checking or rebuilding. */
void triage_describe(void *context, char *ret_text, size_t size);
void triage_close(struct triage *triage);

#endif
