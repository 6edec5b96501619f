/* Any bytes go to all four readers, and are also cut at each | into names and values. Every writer either refuses
 * the resulting settings, or writes a file that reads back as the same settings. */
#include "client/cli/overlays/overlay_format.h"
#include "client/cli/overlays/shape.h"
#include "document/tree/nested.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define FORMATS      4
#define SETTINGS_MAX 4096 /* More come only from aliases, and would slow the search */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const names[FORMATS] = {"env", "properties", "json", "yaml"};

/* The number of a document changes if an earlier one is missing. */
static bool has_documents(const struct settings *settings)
{
    for (size_t i = 0; i < settings->n; i++) {
        if (strncmp(settings->list[i].name, "---", 3) == 0) {
            return true;
        }
    }
    return false;
}

/* JSON and YAML leave out a vacant value that has keys below it. */
static bool may_yield(const struct settings *settings, size_t i)
{
    const struct setting *one = &settings->list[i];

    for (size_t k = i + 1; k < settings->n && nested_is_vacant(one); k++) {
        const struct setting *other = &settings->list[k];
        if (other->name_len > one->name_len && other->name[one->name_len] == '/' &&
            memcmp(other->name, one->name, one->name_len) == 0) {
            return true;
        }
    }
    return false;
}

static void round_trip(const struct settings *settings)
{
    const bool may_move = has_documents(settings);

    for (size_t f = 0; f < FORMATS && settings->n <= SETTINGS_MAX; f++) {
        struct settings_format_error error;
        struct settings again;
        char *text;
        size_t n;
        if (!overlay_format_write(overlay_format_named(names[f]), settings, &text, &n, &error)) {
            assert(strstr(error.message, "cannot write the key") != NULL);
            continue;
        }
        if (may_move) {
            free(text);
            continue;
        }
        const bool is_read =
            overlay_format_read(overlay_format_named(names[f]), text, n, &again, &error);
        if (!is_read) {
            assert(strstr(error.message, "is nested too deeply") != NULL);
            free(text);
            continue;
        }
        size_t n_found = 0;
        for (size_t i = 0; i < settings->n; i++) {
            const struct setting *a = &settings->list[i];
            const struct setting *b = settings_find(&again, a->name, a->name_len);
            if (b == NULL) {
                assert(may_yield(settings, i));
                continue;
            }
            n_found++;
            const bool is_respelt = (a->shape & SETTING_BARE) != 0 &&
                                    strcmp(names[f], "json") == 0 &&
                                    (strcasecmp(a->value, b->value) == 0 ||
                                     (a->value_len <= 1 && strcmp(b->value, "null") == 0));
            const bool is_marked_array = (a->shape & SETTING_BARE) != 0 && *a->value == '[';
            assert(is_respelt || is_marked_array ||
                   (a->value_len == b->value_len && memcmp(a->value, b->value, a->value_len) == 0));
        }
        assert(n_found == again.n);
        settings_free(&again);
        free(text);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct settings settings = {0};

    for (size_t f = 0; f < FORMATS; f++) {
        struct settings_format_error error;
        if (overlay_format_read(overlay_format_named(names[f]), (const char *)data, size, &settings,
                                &error)) {
            round_trip(&settings);
            settings_free(&settings);
        } else {
            assert(error.line > 0 && error.message[0] != '\0');
        }
    }
    for (size_t i = 0, name = 0, value = 0; i < size; i++) {
        if (data[i] == '|' && value <= name) {
            value = i + 1;
        } else if (data[i] == '|') {
            struct setting *setting =
                settings_add(&settings, data + name, value - 1 - name, data + value, i - value);
            assert(setting != NULL);
            setting->shape = data[name]; /* A value may change and keep its flags */
            setting->place = (uint32_t)(i % 4);
            name = i + 1;
        }
    }
    if (settings_sort(&settings) == NULL) {
        round_trip(&settings);
    }
    settings_free(&settings);
    return 0;
}
