/* Settings that are lists of key prefixes. Commas separate the prefixes, and %XX stands for any
 * byte, as in the path of a URL. The functions keep no state. */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_PREFIXES_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_PREFIXES_H

#include <stddef.h>
#include <stdio.h>

#define CONFIG_PREFIX_BYTES_MAX 2048

struct config_prefix {
    size_t len;
    unsigned char bytes[CONFIG_PREFIX_BYTES_MAX];
};

/* The number of prefixes in the list, valid or not. */
size_t config_prefixes_count(const char *list);

/* Decodes the prefix at *at, and moves *at to the next one. Returns NULL on success. Otherwise
 * returns a constant string that completes the sentence "the prefix …", and *at and *ret_prefix
 * must not be used. */
const char *config_prefix_next(const char **at, struct config_prefix *ret_prefix);

/* Writes one prefix from a YAML list. Escapes all commas and control characters, and a blank at
 * either end, so that they stay part of the prefix. */
void config_prefix_quote(const char *item, FILE *out);

#endif
