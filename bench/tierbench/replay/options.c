/* Reads the command line of `tierbench replay`. Each mistake is reported in one line on stderr. */
#include "tierbench/replay/options.h"

#include <stdio.h>
#include <string.h>

static const struct option_entry entries[] = {
#define X(type, field, text_default, least, most, help)                                            \
    {OPTION_##type, #field, offsetof(struct replay_options, source.field), text_default, least,    \
     most,          help},
    SOURCE_OPTIONS(X)
#undef X
#define X(type, field, text_default, least, most, help)                                            \
    {OPTION_##type, #field, offsetof(struct replay_options, field), text_default, least,           \
     most,          help},
        REPLAY_OPTIONS(X)
#undef X
};

static const char *why_unused(const void *parsed, const char *name)
{
    const struct replay_options *options = parsed;

    return source_why_unused(&options->source, options->warmup, name);
}

static const struct option_table table = {
    .usage = "Usage: tierbench replay --http URL[,URL]... [--OPTION VALUE]... [TRACE]\n"
             "\n"
             "Measures a running cluster over HTTP/2 with the load of `tierbench run`.\n"
             "Requests go to all nodes in turn. After a redirect, a thread remembers the\n"
             "leader. The exit code is 1 if an answer was wrong, if no answer came, or if\n"
             "the keys could not be loaded.\n",
    .entries = entries,
    .n = sizeof(entries) / sizeof(entries[0]),
    .why_unused = why_unused,
};

static bool is_named(const struct replay_options *options, const char *address)
{
    for (size_t i = 0; i < options->n_addresses; i++) {
        if (strcmp(options->addresses[i], address) == 0) {
            return true;
        }
    }
    return false;
}

/* Parses the comma-separated URLs of --http into `addresses`, and drops duplicates. */
static int split_addresses(struct replay_options *options)
{
    for (const char *text = options->http; *text != '\0';) {
        char url[H2_ADDRESS_BYTES * 2];
        size_t length = strcspn(text, ",");
        if (options->n_addresses == REPLAY_TARGETS_MAX) {
            return options_refuse("http", options->http, "too many");
        }
        snprintf(url, sizeof(url), "%.*s", (int)length, text);
        if (length >= sizeof(url) ||
            h2_address_parse(url, options->addresses[options->n_addresses]) != 0) {
            return options_refuse("http", options->http,
                                  "give an address such as http://host:8091");
        }
        options->n_addresses += !is_named(options, options->addresses[options->n_addresses]);
        text += length + (text[length] == ',');
    }
    if (options->n_addresses == 0) {
        return options_refuse("http", "", "give the address of a node");
    }
    return 0;
}

/* Whether `text` is a valid key prefix: short enough, and without characters that need escaping in
 * a URL. */
static bool is_prefix(const char *text)
{
    const size_t n =
        strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/_-");

    return n <= REPLAY_PREFIX_BYTES_MAX && text[n] == '\0';
}

static int derive_fields(struct replay_options *options)
{
    static const char *const levels[] = {"default", "consistent", "stale", NULL};
    static const char *const formats[] = {"table", "json", NULL};
    int level = options_choose("level", options->level, levels);
    if (level < 0) {
        return -1;
    }
    int format = options_choose("format", options->format, formats);
    if (format < 0) {
        return -1;
    }
    if (!is_prefix(options->prefix)) {
        return options_refuse("prefix", options->prefix,
                              "give at most 64 letters, digits, /, _ and -");
    }
    if (options->rate > 0 && options->speed > 0) {
        fprintf(stderr, "tierbench: --rate and --speed both set the pace; give one of them\n");
        return -1;
    }
    options->level_kind = (enum replay_level)level;
    options->json = format == 1;
    return split_addresses(options);
}

int replay_options_parse(struct replay_options *options, int argc, char **argv)
{
    *options = (struct replay_options){0};
    int parsed = options_parse(&table, options, argc, argv, &options->source.trace);

    if (parsed != 0) {
        return parsed;
    }
    return derive_fields(options);
}
