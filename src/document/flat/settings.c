/* A growing list of names with their values, which can be sorted and searched. See settings.h. */
#include "document/flat/settings.h"

#include "base/array.h"
#include "base/key.h"

#include <stdlib.h>
#include <string.h>

struct setting *settings_add(struct settings *settings, const void *name, size_t name_len,
                             const void *value, size_t value_len)
{
    if (!array_reserve(&settings->list, &settings->capacity, settings->n + 1)) {
        return NULL;
    }
    char *bytes = calloc(1, name_len + value_len + 2);
    if (bytes == NULL) {
        return NULL;
    }
    struct setting *setting = &settings->list[settings->n++];
    *setting = (struct setting){
        .name = bytes, .value = bytes + name_len + 1, .name_len = name_len, .value_len = value_len};
    memcpy(setting->name, name_len > 0 ? name : "", name_len);
    memcpy(setting->value, value_len > 0 ? value : "", value_len);
    return setting;
}

struct setting *settings_copy(struct settings *settings, const struct setting *from)
{
    struct setting *copy =
        settings_add(settings, from->name, from->name_len, from->value, from->value_len);
    if (copy != NULL) {
        copy->line = from->line;
        copy->shape = from->shape;
        copy->place = from->place;
        copy->loss = from->loss;
        copy->revision = from->revision;
    }
    return copy;
}

static int by_name(const void *left, const void *right)
{
    const struct setting *a = left, *b = right;
    return key_compare(a->name, a->name_len, b->name, b->name_len);
}

static int by_name_and_line(const void *left, const void *right)
{
    const struct setting *a = left, *b = right;
    const int order = by_name(a, b);
    return order != 0 ? order : (a->line > b->line) - (a->line < b->line);
}

const struct setting *settings_sort(struct settings *settings)
{
    if (settings->n > 1) {
        qsort(settings->list, settings->n, sizeof(*settings->list), by_name_and_line);
    }
    for (size_t i = 1; i < settings->n; i++) {
        if (by_name(&settings->list[i - 1], &settings->list[i]) == 0) {
            return &settings->list[i];
        }
    }
    return NULL;
}

const struct setting *settings_find(const struct settings *settings, const void *name,
                                    size_t name_len)
{
    const struct setting wanted = {.name = (char *)(uintptr_t)name, .name_len = name_len};
    return settings->n > 0 ? bsearch(&wanted, settings->list, settings->n, sizeof(wanted), by_name)
                           : NULL;
}

void settings_free(struct settings *settings)
{
    for (size_t i = 0; i < settings->n; i++) {
        free(settings->list[i].name);
    }
    free(settings->list);
    *settings = (struct settings){0};
}
