/* Users and roles as JSON, which is how the state and the log hold them. Bytes are hexadecimal.
 *
 *   user     {"roles":[NAME…],"password":HASH,"tokens":[{"digest":BYTES,"label":TEXT}…]}
 *   role     {"rights":N,"grants":[{"space":N,"rights":N,"from":BYTES,"to":BYTES}…]}
 *   switch   {"enabled":BOOLEAN,"version":N}
 *
 * Pure except for memory. Only src/state/grants uses this. */
#ifndef TIERKV_STATE_GRANTS_ROWS_H
#define TIERKV_STATE_GRANTS_ROWS_H

#include "state/grants/draft.h"

#include <jansson.h>

/* A user or a role with one reference. 0 or a GRANTS_ code. */
int grants_row_read(enum grants_kind kind, const char *name, const char *row, size_t bytes,
                    struct grants_item **ret_item);
void row_release(enum grants_kind kind, struct grants_item *item);
/* 0 or a GRANTS_ code. */
int row_parse(const char *row, size_t bytes, json_t **ret_json);

/* NULL: out of memory. */
json_t *row_grant(const struct grant *grant);
json_t *row_token(const struct grants_token *token);
/* False: it is not valid. The bounds of the grant go to *room, which moves on. */
bool row_grant_read(json_t *json, unsigned char **room, struct grant *ret_grant);
bool row_token_read(json_t *json, struct grants_token *ret_token);

#endif
