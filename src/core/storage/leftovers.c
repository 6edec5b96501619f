/* Finds the old data that recoveries have kept: see leftovers.h. node/directory/datadir.h shows the layout. */
#include "core/storage/leftovers.h"

#include <dirent.h>
#include <fnmatch.h>
#include <libgen.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static json_t *found;

static int is_old_index(const struct dirent *entry)
{
    return fnmatch("data.mdb.damaged", entry->d_name, 0) == 0;
}

static int is_old_cold_data(const struct dirent *entry)
{
    return fnmatch("set-aside.[0-9]*", entry->d_name, 0) == 0 ||
           fnmatch("kept.[0-9]*", entry->d_name, 0) == 0;
}

static void folder_search(json_t *paths, const char *folder, int (*matches)(const struct dirent *))
{
    struct dirent **entries;
    const int n = scandir(folder, &entries, matches, alphasort);
    if (n < 0) {
        json_array_append_new(paths, json_string(folder));
        return;
    }
    for (int i = 0; i < n; i++) {
        json_array_append_new(paths, json_sprintf("%s/%s", folder, entries[i]->d_name));
        free(entries[i]);
    }
    free(entries);
}

bool leftovers_find(const char *warm_path, const char *cold_path)
{
    char cold_copy[PATH_MAX];
    json_t *paths = json_array();
    snprintf(cold_copy, sizeof(cold_copy), "%s", cold_path);
    folder_search(paths, warm_path, is_old_index);
    folder_search(paths, dirname(cold_copy), is_old_cold_data);
    const bool has_any = json_array_size(paths) > 0;

    pthread_mutex_lock(&mutex);
    json_decref(found);
    found = paths;
    pthread_mutex_unlock(&mutex);
    return has_any;
}

json_t *leftovers_json(void)
{
    pthread_mutex_lock(&mutex);
    json_t *paths = json_array_size(found) > 0 ? json_deep_copy(found) : NULL;
    pthread_mutex_unlock(&mutex);
    return paths;
}
