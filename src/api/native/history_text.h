/* Members that the histories of a key and of a prefix share. Unknown ones are left out. No I/O. */
#ifndef TIERKV_API_NATIVE_HISTORY_TEXT_H
#define TIERKV_API_NATIVE_HISTORY_TEXT_H

#include "base/text.h"
#include "cluster/replica/replica.h"

/* "time", "by", "note", "user" and "from". */
void history_text_origin(struct text *text, uint64_t time_ms,
                         const struct history_authorship *origin);
/* "next", "oldest" and "oldest_time". */
void history_text_reach(struct text *text, uint64_t next, uint64_t oldest, uint64_t oldest_ms);

#endif
