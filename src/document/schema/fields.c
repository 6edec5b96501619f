/* Turns keys into settings, and settings into the text of a document. */
#include "document/schema/fields.h"

#include "base/utf8.h"
#include "document/flat/format_flags.h"
#include "document/tree/nested.h"

#include <stdlib.h>

struct setting *fields_add(struct settings *settings, const struct document_key *key, size_t skip)
{
    struct setting *setting =
        settings_add(settings, key->key + skip, key->key_len - skip, key->value, key->value_len);
    if (setting == NULL) {
        return NULL;
    }
    setting->shape = format_flags_of_key(key->flags, setting->name, setting->name_len);
    setting->place = format_flags_place(key->flags);
    /* Decide whether a value that begins with '[' is a list. With format flags it is a list
     * whatever its spacing. Without them, only an array without spaces is a list. */
    if (*setting->value == '[' && !format_flags_have_shape(key->flags)) {
        setting->shape &= ~SETTING_BARE;
    } else if (*setting->value == '[' && (setting->shape & SETTING_QUOTED) == 0 &&
               strpbrk(setting->value, " \t\n") != NULL) {
        setting->shape |= SETTING_BARE;
    }
    return setting;
}

void fields_type_apply(const struct document_rule *rule, const struct document_key *key,
                       struct setting *setting)
{
    const struct document_reading reading = document_rule_reading(rule, key);

    if (reading.type != DOCUMENT_AS_USUAL) {
        document_type_set(setting, reading.type == DOCUMENT_AS_STRING);
    }
    setting->shape |=
        format_flags_of_slashes(reading.inner_slashes, setting->name, setting->name_len);
}

bool fields_write(syntax_writer *write, const struct settings *settings, char **ret_text,
                  size_t *ret_n, struct settings_format_error *ret_error)
{
    struct text text = {0};

    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *setting = &settings->list[i];
        if (setting->name_len == 0) {
            return syntax_fail_key(ret_error, setting, "it equals the prefix, so it has no name");
        }
        if (utf8_prefix(setting->name, setting->name_len) < setting->name_len ||
            utf8_prefix(setting->value, setting->value_len) < setting->value_len) {
            return syntax_fail_key(
                ret_error, setting,
                "its name or value is not UTF-8; a directory can hold any bytes");
        }
    }
    const bool written = write(settings, &text, ret_error);
    text_add(&text, "", 1);
    if (!written || text.failed) {
        free(text.bytes);
        return written && syntax_fail_memory(ret_error);
    }
    *ret_text = text.bytes;
    *ret_n = text.n - 1;
    return true;
}

/* Adds the fields among `keys` to the settings. Returns false if out of memory. */
static bool settings_collect(const struct document_rule *rule, const struct document_key *keys,
                             size_t n, struct settings *settings)
{
    for (const struct document_key *key = keys; key < keys + n; key++) {
        const size_t folder = document_rule_folder(rule, key->key, key->key_len);
        if (folder >= key->key_len || !document_rule_is_setting(rule, key)) {
            continue;
        }
        struct setting *setting = fields_add(settings, key, folder);
        if (setting == NULL) {
            return false;
        }
        if (!key->is_typed) {
            fields_type_apply(rule, key, setting);
        }
    }
    settings_sort(settings);
    return true;
}

static enum document_result settings_check(const struct document_rule *rule,
                                           const struct settings *settings,
                                           struct document_fault *ret_fault)
{
    static syntax_writer *const writers[] = {[DOCUMENT_JSON] = document_write_json,
                                             [DOCUMENT_YAML] = document_write_yaml,
                                             [DOCUMENT_PROPERTIES] = syntax_write_properties,
                                             [DOCUMENT_ENV] = syntax_write_env};
    struct settings_format_error error;
    char *text = NULL;
    size_t n = 0;

    if (!fields_write(writers[rule->syntax], settings, &text, &n, &error)) {
        *ret_fault =
            (struct document_fault){.message = "the fields make no file; tierkv render says why"};
        return document_known_accepts(rule->known, ret_fault) ? DOCUMENT_FITS : DOCUMENT_BROKEN;
    }
    const enum document_result result =
        document_text_check_beyond(rule->syntax, rule->schema, rule->known, text, n, ret_fault);
    free(text);
    /* Nobody has seen this text, so its lines mean nothing. */
    ret_fault->line = ret_fault->column = 0;
    return result;
}

enum document_result fields_check(const struct document_rule *rule, const struct document_key *keys,
                                  size_t n, struct document_fault *ret_fault)
{
    struct settings settings = {0};
    enum document_result result =
        settings_collect(rule, keys, n, &settings) ? DOCUMENT_FITS : DOCUMENT_NO_MEMORY;

    if (result == DOCUMENT_FITS && settings.n > 0) {
        result = settings_check(rule, &settings, ret_fault);
    }
    settings_free(&settings);
    return result;
}
