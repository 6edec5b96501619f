/* What a list with values means for the tiers. Each of its keys shows in the hit rates. The list of a folder is also a
 * read of each key, which moves it to faster tiers. A scan moves nothing. list_sizes.h tells them apart. Part of a
 * call. A call that peeks counts nothing. */
#ifndef TIERKV_CORE_KV_FOLDER_H
#define TIERKV_CORE_KV_FOLDER_H

#include "core/kv/request.h"
#include "core/kv/step.h"

/* Whether the request is such a list. `span` is that of the request. */
bool folder_is_asked(const struct kv_range *range, const struct kv_span *span);

/* One answer of a list. */
struct folder_answer {
    const struct kv_span *span; /* From where this answer begins */
    const struct kv_rows *rows;
    uint64_t count;  /* Of the span's keys, or less if that is not known */
    uint64_t filter; /* Stands for the way in which it leaves out keys; 0: it has all */
    bool more;
};

/* Once for each answer. True: it is of a folder. */
bool folder_judge(struct kv_call *call, const struct folder_answer *answer);
/* Counts rows of that answer. */
void folder_count(struct kv_call *call, const struct kv_row *rows, size_t n, bool is_folder);
/* The call is given up during KV_STEP_READ. Keeps the cold values that it has read in memory, for a retry.
 * `is_reading`: the engine has call->range, which this cancels. */
void folder_abandon(struct kv_call *call, bool is_reading);

/* ---- Shared answers ---- */

/* Notes the answer in call->page.keys and n_keys. False: there is no room. */
bool folder_keys_note(struct kv_call *call, const struct folder_answer *answer);

/* The call was given this page, which another one has read. Every answer counts in the hit rates, but only a
 * sample of them goes through the keys. */
void folder_count_shared(struct kv_call *call, const struct kv_page *page, uint64_t now_ms);

#endif
