/* The network between simulated nodes: what peer/wire.h does.
 *
 * Messages take a random time, so that they overtake each other. Some are lost, and some arrive
 * twice. None arrives over a cut link. Each message carries the preamble that its sender would use
 * to open a connection. The receiver's admission checks that first. One thread.
 */
#ifndef TIERKV_TESTS_SIM_NETWORK_H
#define TIERKV_TESTS_SIM_NETWORK_H

#include "cluster/peer/wire.h"
#include "lib/random.h"

#include <raft.h>
#include <stddef.h>
#include <stdint.h>

#define SIM_ENDPOINTS_MAX 8
#define SIM_MESSAGES_MAX  16384
#define SIM_ANSWERS_MAX   16384
#define SIM_ADDRESS_BYTES 64

struct sim_network;

/* The place of a node in the network. It is up while the node's process lives. */
struct sim_endpoint {
    struct sim_network *network;
    char address[SIM_ADDRESS_BYTES];
    raft_id id;
    bool up;
    bool is_old; /* Its preambles are those of the previous release */
    /* If NULL, messages have no preamble, and all are admitted. */
    void (*introduce)(void *context, raft_id destination, struct preamble *preamble);
    bool (*admit)(void *context, const struct preamble *preamble);
    /* Called when a connection for a state transfer was admitted. */
    void (*serve_state)(void *context, const struct preamble *preamble, int fd);
    /* Takes over the message. */
    void (*receive)(void *context, struct raft_message *message);
    void *context;
    /* Completed sends, to be reported in the node's next turn. */
    struct {
        wire_done done;
        void *owner;
    } answers[SIM_ANSWERS_MAX];
    size_t n_answers;
};

struct sim_message {
    size_t from, to;
    uint64_t due_ms;
    uint64_t serial;
    struct preamble preamble;
    struct raft_message message;
};

struct sim_network {
    const uint64_t *now_ms;
    struct random *random;
    struct sim_endpoint *endpoints[SIM_ENDPOINTS_MAX];
    size_t n;
    bool cut[SIM_ENDPOINTS_MAX][SIM_ENDPOINTS_MAX]; /* By sender and receiver */
    unsigned loss_permille;
    unsigned duplicate_permille;
    uint64_t delay_ms_min; /* Added to each delay */
    uint64_t delay_ms_max; /* At least 1 */
    /* Called before a message is delivered. May be NULL. */
    void (*observe)(void *context, const struct sim_message *message);
    void *context;
    uint64_t serial;
    uint64_t delivered[SIM_ENDPOINTS_MAX][SIM_ENDPOINTS_MAX]; /* Highest serial, like `cut` */
    struct sim_message messages[SIM_MESSAGES_MAX];
    size_t n_messages;
};

/* Borrows `now_ms` and `random`. */
void sim_network_open(struct sim_network *network, const uint64_t *now_ms, struct random *random);
void sim_network_close(struct sim_network *network);

/* Adds an endpoint. Its address, id and callbacks must be set. Borrows it until the network is
 * closed. */
void sim_network_join(struct sim_network *network, struct sim_endpoint *endpoint);
/* Like wire_send. Whoever has the message's address receives a copy. */
int sim_network_send(struct sim_endpoint *endpoint, const struct raft_message *message,
                     wire_done done, void *owner);
/* Only reports the send as completed, in the next turn. */
void sim_network_done(struct sim_endpoint *endpoint, wire_done done, void *owner);
/* The time that a message takes, chosen by chance. */
uint64_t sim_network_delay_ms(struct sim_network *network);
/* Copies a message as if it came from the wire: all parts belong to the receiver. */
void sim_message_copy(const struct raft_message *from, struct raft_message *to);

/* Cuts or restores all links of a place. */
void sim_network_cut_off(struct sim_network *network, size_t place, bool off);
void sim_network_heal(struct sim_network *network);
/* Loses the messages that are on their way from one place to another. */
void sim_network_drop(struct sim_network *network, size_t from, size_t to);
/* When the last of them is due; 0 if there is none. */
uint64_t sim_network_last_ms(const struct sim_network *network, size_t from, size_t to);

/* When the next message for this place is due; UINT64_MAX if there is none. */
uint64_t sim_network_due_ms(const struct sim_network *network, size_t place);
/* Reports the completed sends of this place, and delivers the messages that are due. */
void sim_network_deliver(struct sim_network *network, size_t place);
/* Call this when the process of this place has ended. Its sends are reported.
 * Messages on their way still arrive. */
void sim_network_crash(struct sim_network *network, size_t place);

#endif
