/* See json_election.h. */
#include "api/etcd/json_election.h"

#include "api/etcd/election.h"
#include "api/etcd/json_read.h"

static void request_begin(struct kv_call *call, struct json_reader *reader, const json_t *body,
                          enum election_verb verb)
{
    struct election *election = arena_take_zeros(reader->arena, 1, sizeof(*election));
    bool of_leader = verb == ELECTION_PROCLAIM || verb == ELECTION_RESIGN;
    const json_t *candidate = of_leader ? json_member(body, "leader") : body;

    if (election == NULL) {
        json_fault(reader, "out of memory");
        return;
    }
    election->name = json_read_bytes(reader, candidate, "name");
    election->key = json_read_bytes(reader, candidate, "key");
    election->lease = json_read_number(reader, candidate, "lease");
    election->revision = of_leader ? json_read_number(reader, candidate, "rev") : 0;
    election->value = json_read_bytes(reader, body, "value");
    etcd_call_election(call, verb, election);
}

static void lock_write(struct text *text, const struct kv_call *call)
{
    json_write_bytes(text, "key", election_of(call)->key);
}

static void campaign_write(struct text *text, const struct kv_call *call)
{
    text_add_string(text, ",\"leader\":");
    json_write_object_begin(text, "rev", (uint64_t)election_of(call)->revision);
    json_write_bytes(text, "name", election_of(call)->name);
    json_write_bytes(text, "key", election_of(call)->key);
    json_write_signed(text, "lease", election_of(call)->lease);
    text_add_string(text, "}");
}

static void leader_write(struct text *text, const struct kv_call *call)
{
    text_add_string(text, ",\"kv\":");
    json_write_kv(text, &election_of(call)->leader);
}

#define ENDPOINT(name, verb, write_)                                                               \
    static void name##_begin(struct kv_call *call, struct json_reader *reader, const json_t *body) \
    {                                                                                              \
        request_begin(call, reader, body, verb);                                                   \
    }                                                                                              \
    const struct run_type name = {.begin = name##_begin, .write = (write_)}

ENDPOINT(json_lock, ELECTION_LOCK, lock_write);
ENDPOINT(json_unlock, ELECTION_UNLOCK, NULL);
ENDPOINT(json_campaign, ELECTION_CAMPAIGN, campaign_write);
ENDPOINT(json_proclaim, ELECTION_PROCLAIM, NULL);
ENDPOINT(json_resign, ELECTION_RESIGN, NULL);
ENDPOINT(json_leader, ELECTION_LEADER, leader_write);
