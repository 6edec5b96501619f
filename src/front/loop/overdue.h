/* Keeps reads from returning keys whose TTL has ended.
 *
 * The leader normally deletes such a key within 100 ms. After an outage, or if very many keys expire
 * together, it needs much longer, and the keys are "overdue". A read that finds overdue keys asks
 * the leader to delete these first, and then reads again. So a key is absent for its reader only
 * when its deletion is in the log, and only the leader's clock decides. Other reads do not wait.
 *
 * Runs on an event loop.
 */
#ifndef TIERKV_FRONT_LOOP_OVERDUE_H
#define TIERKV_FRONT_LOOP_OVERDUE_H

#include "front/loop/request.h"

typedef void overdue_deleted(struct request *request, const struct replica_operation *operation);

/* Whether a key with this expires_ms, which may be 0, should have been deleted by now. */
bool overdue_is_past(uint64_t expires_ms);

/* Returns false if the request may use the rows that it has read. Otherwise the request waits for
 * the deletion of the overdue ones, and `deleted` is called later, possibly with a failed
 * operation. The request may also have been refused at once. */
bool overdue_rows_await(struct request *request, const struct tiers_row *rows, size_t n,
                        overdue_deleted *deleted);
/* The same for one key. After true, the reference to `record` is released. */
bool overdue_record_await(struct request *request, const struct tiers_record *record,
                          overdue_deleted *deleted);

#endif
