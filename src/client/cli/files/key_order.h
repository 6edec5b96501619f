/* Numbers the key names of an imported configuration file in the file's order. The numbers are
 * stored with the keys, so that the order can be restored. They have gaps, so that a later import
 * changes few of them. No I/O. */
#ifndef TIERKV_CLIENT_CLI_FILES_KEY_ORDER_H
#define TIERKV_CLIENT_CLI_FILES_KEY_ORDER_H

#include <stddef.h>
#include <stdint.h>

/* Makes `places` strictly increasing, and keeps as many of its numbers as possible. On entry it has
 * the stored number of each name in the file's order, or 0 for a name without one. If all are 0,
 * the new numbers start above `after`, provided that there is room. `n` is at most
 * SETTINGS_NAMES_MAX. Returns false if out of memory. */
bool key_order_assign(uint32_t *places, size_t n, uint32_t after);

#endif
