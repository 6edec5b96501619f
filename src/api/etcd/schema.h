/* etcd's messages as tables. Each table says where the fields of one message stand in a C struct. The readers and
 * writers of JSON (json_read.h, json_write.h) and of protocol buffers (proto_read.h, proto_write.h) walk them.
 *
 * The table of a response begins behind its header, which the caller writes. */
#ifndef TIERKV_API_ETCD_SCHEMA_H
#define TIERKV_API_ETCD_SCHEMA_H

#include "api/etcd/election.h"
#include "api/etcd/message.h"

/* The C type of a value. */
enum etcd_kind {
    FIELD_INT64,
    FIELD_UINT64, /* Only in responses */
    FIELD_UINT32, /* The same. JSON has it without quotes, even if it is 0 */
    FIELD_BOOL,
    FIELD_ENUM,
    FIELD_FLAGS,  /* A list of an enum's values, as one bool for each. Only in requests */
    FIELD_BYTES,  /* struct kv_bytes. From here on, protocol buffers have a length first */
    FIELD_TEXT,   /* The same, but a string in JSON */
    FIELD_STRING, /* const char *, which may be NULL. Only in responses */
    FIELD_ROW,    /* struct kv_row. Only in responses */
    FIELD_MESSAGE,
};

/* How many values a field has. */
enum etcd_form {
    FORM_ONE,
    FORM_MARKED,   /* One. A reader sets the bool at `second` if the field is there */
    FORM_CHOICE,   /* One, of a oneof: see etcd_message.choice */
    FORM_BRACKETS, /* One, which JSON has in an array */
    FORM_LIST,     /* A pointer, and a size_t at `second`. Only transactions have lists to read */
    FORM_OPTIONAL, /* A list of at most one, which JSON has without an array */
};

struct etcd_enum {
    const char *names[6];  /* By value, then NULL */
    enum etcd_error error; /* For another number in protocol buffers. ETCD_OK: it counts as 0 */
};

struct etcd_field {
    const char *name; /* NULL: JSON does not have it */
    uint8_t number;   /* 0: protocol buffers do not have it */
    uint8_t kind;
    uint16_t offset;
    uint8_t form;
    uint16_t second;
    const struct etcd_enum *values;
    const struct etcd_message *message; /* NULL in a request: its content is not looked at */
};

struct etcd_message {
    /* In the order in which they are written. A field is found fastest at the index number - 1 */
    const struct etcd_field *fields;
    size_t n, size;
    bool is_txn;
    /* The enum at `offset` is the number of the oneof's field, minus `first`. */
    struct {
        enum {
            CHOICE_NONE,
            CHOICE_OPTIONAL, /* A reader sets the enum */
            CHOICE_REQUIRED, /* The same, and refuses a message without any of the fields */
            CHOICE_GIVEN, /* The enum is a field of its own. A reader ignores the other choices */
        } rule;
        unsigned offset, first;
    } choice;
};

/* Room for any request. */
union etcd_request {
    struct kv_range range;
    struct kv_put put;
    struct kv_delete delete_range;
    struct kv_branch txn;
    struct etcd_numbers numbers;
    struct kv_bytes service;
    struct etcd_auth auth;
    struct election election;
};

extern const struct etcd_message etcd_range_request, etcd_put_request, etcd_delete_request,
    etcd_txn_request, etcd_watch_request, etcd_health_request;
/* Of struct etcd_numbers. */
extern const struct etcd_message etcd_compact_request, etcd_grant_request, etcd_id_request,
    etcd_time_to_live_request, etcd_members_request, etcd_move_request, etcd_alarm_request,
    etcd_hash_request;
/* By verb. */
extern const struct etcd_message etcd_election_requests[], etcd_election_responses[],
    etcd_auth_requests[], etcd_auth_responses[];
/* By enum kv_op_type, of struct kv_result. */
extern const struct etcd_message etcd_op_responses[];
extern const struct etcd_message etcd_watch_response, etcd_lease_response, etcd_leases_response,
    etcd_members_response;
/* Of struct cluster_state. */
extern const struct etcd_message etcd_status_response, etcd_alarm_response, etcd_hash_response,
    etcd_health_response;

/* ---- For readers and writers ---- */

/* The number of names. */
unsigned etcd_enum_n(const struct etcd_enum *values);
/* The number of the field that the object's oneof has. */
unsigned etcd_chosen(const struct etcd_message *type, const void *object);

/* The values of a field that a writer does not omit. */
struct etcd_values {
    const char *at;
    size_t n, size;
};
struct etcd_values etcd_values_of(const struct etcd_message *type, const struct etcd_field *field,
                                  const void *object);
/* A value of a kind before FIELD_FLAGS. */
uint64_t etcd_number_of(const struct etcd_field *field, const void *value);
/* A value of FIELD_BYTES, FIELD_TEXT or FIELD_STRING. */
struct kv_bytes etcd_bytes_of(const struct etcd_field *field, const void *value);

#endif
