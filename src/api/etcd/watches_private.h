/* What the files behind watches.h share. */
#ifndef TIERKV_API_ETCD_WATCHES_PRIVATE_H
#define TIERKV_API_ETCD_WATCHES_PRIVATE_H

#include "api/etcd/watches.h"

#define REASON_DENIED      "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
#define REASON_NO_IDENTITY "rpc error: code = InvalidArgument desc = etcdserver: user name is empty"

struct watch {
    struct subscriber subscriber; /* First */
    struct watches *watches;
    struct watch *next; /* In its bucket */
    h2o_linklist_t turn;
    bool listed; /* By its id. Else it is over, but has yet to say so */
    int64_t id;
    struct watch_filter filter;
    uint64_t sent_ms;
    uint64_t revision;         /* For the header of `created` and `canceled` */
    uint64_t compact_revision; /* Why it is canceled; or 0 */
    bool denied;               /* It is canceled, since its right has ended */
    const char *refused;       /* Why it was not created; or NULL. Then it does not count */
    bool progress_notify, fragment;
    bool subscribed;
    bool tells_created, tells_canceled, tells_progress;
    bool has_page; /* Which found no room */
    bool released; /* It reads that page again */
};

/* watches_ids.c. NULL: there is none. */
struct watch *watch_find(const struct watches *watches, int64_t id);
void watch_list(struct watches *watches, struct watch *watch);
void watch_unlist(struct watch *watch);

/* watches_rights.c. Why the caller may not begin the watch. NULL: it may. */
const char *watch_refusal(struct watch *watch, const struct range_keys *keys);
/* Of an open watch, as subscriber_check(). */
int watch_check(struct watch *watch);
/* Whether the caller must show another identity before it begins a watch. */
bool watches_identity_has_ended(const struct watches *watches);

/* watches_progress.c. Whether a client that heard of this revision would resume the watch before its start. */
bool watch_starts_later(const struct watch *watch, uint64_t revision);

void watches_progress(struct watches *watches);

#endif
