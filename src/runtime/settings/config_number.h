/* Numbers, sizes and times as people write them. Used by config_value.c only. */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_NUMBER_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_NUMBER_H

#include "runtime/settings/config_value.h"

/* Parses a number of this type:
 *
 * - plain numbers: 1000, 1_000, 1e+06
 * - sizes also: 512MiB, 512M, 512 mb, 0.5G; all units are powers of 1024
 * - times also: 1500ms, 1.5s, 10 min, 1h30m, 7d
 * - fractions: 0.01 or 1%; the result is in millionths
 *
 * Returns false if the text is invalid or ambiguous. For example, 1.024 may mean a little more than
 * 1, or 1,024.
 */
bool config_number_parse(enum config_type type, const char *text, uint64_t *ret_number);

/* Formats a number with the largest unit that divides it evenly. */
void config_number_format(enum config_type type, uint64_t number,
                          char ret_text[static CONFIG_VALUE_TEXT_BYTES]);

#endif
