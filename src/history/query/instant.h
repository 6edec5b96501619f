/* A query to the history for the revision that the store had at a time, and its answer.
 *
 * The leader stamps each log entry with the cluster's time. An entry is "late" if its stamp is
 * after the time that the query names, and otherwise "early". The entry that follows those
 * with exactly that time is late in any case. The answer has two revisions:
 *
 *   early == late   the store had this revision at that time
 *   early < late    not known: the history lacks the entries between them
 *   early > late    the clock was set back, so it has shown that time at both revisions
 */
#ifndef TIERKV_HISTORY_QUERY_INSTANT_H
#define TIERKV_HISTORY_QUERY_INSTANT_H

#include "base/when.h"

struct history_instant {
    /* The replica turns an age into a time before it asks a history. */
    struct when when;
    bool is_future; /* The replica has not asked, because the cluster's clock is not there yet */
    /* If not 0, it has not asked, because the clock was set this long ago, within the age. */
    uint64_t stepped_ago_ms;

    uint64_t early; /* The revision after the last early entry; 0 if there is none */
    uint64_t late;  /* The revision before the first late entry; the present one if there is none */
};

#endif
