/* v3lockpb.Lock and v3electionpb.Election over gRPC: see rpc_private.h and election.h. */
#include "api/etcd/election.h"
#include "api/etcd/rpc_private.h"

/* The numbers of the fields that a message has. 0: it has no such field. */
struct fields {
    unsigned name, key, value, revision, lease, leader;
    const char *types; /* See proto_read_field() */
};

static const struct fields leader_key = {
    .name = 1, .key = 2, .revision = 3, .lease = 4, .types = "bbnn"};

static void fields_read(struct proto_reader *reader, struct kv_bytes message,
                        const struct fields *fields, struct election *election)
{
    struct proto_field field;

    while (proto_read_field(reader, &message, fields->types, &field)) {
        if (field.tag == PROTO_BYTES(fields->name)) {
            election->name = field.bytes;
        } else if (field.tag == PROTO_BYTES(fields->key)) {
            election->key = field.bytes;
        } else if (field.tag == PROTO_BYTES(fields->value)) {
            election->value = field.bytes;
        } else if (field.tag == PROTO_NUMBER(fields->revision)) {
            election->revision = (int64_t)field.value;
        } else if (field.tag == PROTO_NUMBER(fields->lease)) {
            election->lease = (int64_t)field.value;
        } else if (field.tag == PROTO_BYTES(fields->leader)) {
            fields_read(reader, field.bytes, &leader_key, election);
        }
    }
    proto_read_end(reader, message);
}

/* The methods stand in the order of the verbs. */
static void request_begin(struct kv_call *call, struct proto_reader *reader,
                          struct kv_bytes message)
{
    static const struct fields requests[] = {
        [ELECTION_LOCK] = {.name = 1, .lease = 2, .types = "bn"},
        [ELECTION_UNLOCK] = {.key = 1, .types = "b"},
        [ELECTION_CAMPAIGN] = {.name = 1, .lease = 2, .value = 3, .types = "bnb"},
        [ELECTION_PROCLAIM] = {.leader = 1, .value = 2, .types = "bb"},
        [ELECTION_RESIGN] = {.leader = 1, .types = "b"},
        [ELECTION_LEADER] = {.name = 1, .types = "b"},
        [ELECTION_OBSERVE] = {.name = 1, .types = "b"},
    };
    const struct rpc *rpc = H2O_STRUCT_FROM_MEMBER(struct rpc, runner.call, call);
    const struct rpc_method *method = (const struct rpc_method *)rpc->call->method;
    enum election_verb verb = (enum election_verb)(method - rpc_election_methods);
    struct election *election = rpc_room(reader, sizeof(*election));

    if (election != NULL) {
        fields_read(reader, message, &requests[verb], election);
        etcd_call_election(call, verb, election);
    }
}

static void lock_write(struct text *text, const struct kv_call *call)
{
    proto_put_bytes(text, 2, election_of(call)->key);
}

static void campaign_write(struct text *text, const struct kv_call *call)
{
    size_t begin = proto_begin(text, 2);

    proto_put_bytes(text, leader_key.name, election_of(call)->name);
    proto_put_bytes(text, leader_key.key, election_of(call)->key);
    proto_put_number(text, leader_key.revision, (uint64_t)election_of(call)->revision);
    proto_put_number(text, leader_key.lease, (uint64_t)election_of(call)->lease);
    proto_end(text, begin);
}

static void leader_write(struct text *text, const struct kv_call *call)
{
    proto_write_kv(text, 2, &election_of(call)->leader);
}

#define ELECTION "/v3electionpb.Election/"

const struct rpc_method rpc_election_methods[] = {
    [ELECTION_LOCK] = RPC_CALL("/v3lockpb.Lock/Lock", request_begin, lock_write),
    [ELECTION_UNLOCK] = RPC_CALL("/v3lockpb.Lock/Unlock", request_begin, NULL),
    [ELECTION_CAMPAIGN] = RPC_CALL(ELECTION "Campaign", request_begin, campaign_write),
    [ELECTION_PROCLAIM] = RPC_CALL(ELECTION "Proclaim", request_begin, NULL),
    [ELECTION_RESIGN] = RPC_CALL(ELECTION "Resign", request_begin, NULL),
    [ELECTION_LEADER] = RPC_CALL(ELECTION "Leader", request_begin, leader_write),
    [ELECTION_OBSERVE] = {.method = {.path = ELECTION "Observe",
                                     .own_bytes = RPC_OWN_BYTES,
                                     .unary = true,
                                     .message = rpc_message,
                                     .sent = rpc_sent,
                                     .closed = rpc_closed},
                          .path_length = sizeof(ELECTION "Observe") - 1,
                          .type = {.begin = request_begin, .write = leader_write}},
};
const size_t rpc_election_n = sizeof(rpc_election_methods) / sizeof(rpc_election_methods[0]);
