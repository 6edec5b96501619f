/* Writes the JSON fields that the responses of /history/K and /history?prefix=P have in common. A
 * field whose value is unknown is omitted. No I/O. */
#ifndef TIERKV_API_NATIVE_HISTORY_TEXT_H
#define TIERKV_API_NATIVE_HISTORY_TEXT_H

#include "base/text.h"
#include "cluster/replica/replica.h"

/* Writes when and by whom a change was made: the fields "time", "by", "note", "user" and "from". */
void history_text_origin(struct text *text, uint64_t time_ms,
                         const struct history_authorship *origin);
/* Writes where the next page begins and how far back the history reaches: the fields "next",
 * "oldest" and "oldest_time". */
void history_text_reach(struct text *text, uint64_t next, uint64_t oldest, uint64_t oldest_ms);

#endif
