/* Reads by folder. A range with values and at most FOLDER_KEYS_MAX keys is a read of each key: it moves them to
 * faster tiers, and shows in the hit rates. A longer one is a scan, which moves nothing. Part of a call. */
#ifndef TIERKV_CORE_KV_FOLDER_H
#define TIERKV_CORE_KV_FOLDER_H

#include "core/kv/request.h"
#include "core/kv/step.h"

#define FOLDER_KEYS_MAX 1000

/* Whether the request counts if it turns out to be short enough. `span` is that of the request. */
bool folder_is_asked(const struct kv_range *range, const struct kv_span *span);
/* Counts a read of each of these rows, unless the call peeks. */
void folder_count(struct kv_call *call, const struct kv_rows *rows);

/* ---- Shared answers ---- */

/* Notes the keys of call->page.rows in call->page.keys. False: there is no room. */
bool folder_keys_note(struct kv_call *call);

/* Of one question. Begins as zeros. */
struct folder_sample {
    uint64_t n_answers;
    uint64_t touched_ms;
};

/* The call was given this page, which another one has read. Every answer counts in the hit rates, but only a
 * sample of them goes through the keys. */
void folder_count_shared(struct kv_call *call, const struct kv_page *page,
                         struct folder_sample *sample, uint64_t now_ms);

#endif
