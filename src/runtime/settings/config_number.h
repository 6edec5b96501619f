/* Numbers, sizes and times as people write them. Used by config_value.c only. */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_NUMBER_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_NUMBER_H

#include "runtime/settings/config_value.h"

/* Plain numbers: 1000, 1_000, 1e+06. Sizes also: 512MiB, 512M, 512 mb, 0.5G; all units are powers
 * of 1024. Times also: 1500ms, 1.5s, 10 min, 1h30m, 7d. Fractions: 0.01 or 1%, in millionths. False:
 * the text is something else, or could mean two things: 1.024 may be a little more than 1, or a thousand and 24. */
bool config_number_parse(enum config_type type, const char *text, uint64_t *ret_number);

/* With the largest unit in which it is whole. */
void config_number_format(enum config_type type, uint64_t number,
                          char ret_text[static CONFIG_VALUE_TEXT_BYTES]);

#endif
