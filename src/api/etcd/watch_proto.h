/* The protocol buffers of etcd's watches. No I/O. */
#ifndef TIERKV_API_ETCD_WATCH_PROTO_H
#define TIERKV_API_ETCD_WATCH_PROTO_H

#include "api/etcd/proto_read.h"
#include "api/etcd/watches.h"

struct watch_request {
    enum { WATCH_NOTHING, WATCH_CREATE, WATCH_CANCEL, WATCH_PROGRESS } type;
    struct etcd_watch_create create; /* Borrows from the message */
    int64_t cancel_id;
};

extern const struct watch_events_form watch_proto_events;

/* The reader needs no arena. */
void watch_proto_read(struct proto_reader *reader, struct kv_bytes message,
                      struct watch_request *ret_request);
/* The fields that follow the header, up to the events. */
void watch_proto_answer(struct text *text, const struct etcd_watch_answer *answer);

#endif
