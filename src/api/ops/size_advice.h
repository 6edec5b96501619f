/* The sentence of /tiers/cost on whether more memory or a larger SSD would help more. */
#ifndef TIERKV_API_OPS_SIZE_ADVICE_H
#define TIERKV_API_OPS_SIZE_ADVICE_H

#include <jansson.h>

/* Returns the sentence for the response's object "sizes", as a new JSON string. Returns NULL if
 * memory runs out, or if `sizes` is incomplete. */
json_t *size_advice_sentence(const json_t *sizes);

#endif
