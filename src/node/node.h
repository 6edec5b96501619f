/* The parts of a node below its clients. */
#ifndef TIERKV_NODE_NODE_H
#define TIERKV_NODE_NODE_H

#include "core/storage/storage.h"
#include "node/addresses.h"
#include "node/damage_note.h"
#include "node/dns_service.h"
#include "node/joining.h"
#include "node/membership_probe.h"
#include "node/memory.h"
#include "node/protection.h"
#include "tiers/cost.h"

struct node {
    struct config config;
    struct protection protection;
    struct datadir datadir;
    bool datadir_opened;
    atomic_bool signs_later; /* The node was in no cluster when its replica started */
    bool restored; /* This process has looked after the setting `restore`, and need not again */
    uint64_t restored_cluster_id;
    struct access_trace *trace; /* Stays open while the node starts anew; NULL: there is none */
    struct damage_note damage;
    bool follows_salvage;    /* See replica_options */
    struct rebuild *rebuild; /* NULL: none is under way */
    uint64_t rebuilds;
    enum membership_type standing; /* See must_reopen */
    uint64_t asked_ms;
    struct storage storage;
    struct backups *backups;
    struct replica *replica;
    struct http_server *http;
    struct feed *feed; /* From the replica to the server */
    struct dns_service dns;
    struct checker *checker;
    struct monitor *monitor;
    struct joining joining;
    struct lookout *lookout;
    struct addresses addresses;
    uint32_t connections_max;
    struct tiers_cost_tiers tier_prices, tier_latencies;
    struct memory_budget memory;
};

int node_fail(const char *what, const char *reason);
void node_on_damaged(void *context, const char *part, const char *reason);
bool node_directory_sign(const struct node *node);
bool node_directory_sign_later(void *context);
unsigned node_http_loops(const struct node *node);
uint64_t node_dirty_bytes_max(const struct node *node);
int node_resize(void *context, char *error_text, size_t error_text_size);
struct replica_options node_replica_options(struct node *node);
int node_directory_open(struct node *node);
int node_ports_open(struct node *node);
int node_trace_open(struct node *node);

#endif
