/* Remembers, for each thread, the source file and line of the check that last found damage in
 * stored data, so that a log line can name that check. See damage_site.h. */
#include "base/damage_site.h"

#include <stdio.h>
#include <string.h>

static thread_local const char *noted_file; /* NULL if this thread has no damage noted */
static thread_local int noted_line;

void damage_site_note(const char *file, int line)
{
    noted_file = file;
    noted_line = line;
}

/* Returns the end of a source path: the last folder and the file name, and the folder above them if
 * that lies in "src" or "tiers", as in "warm/block/block.c". The part before depends on where the
 * program was built. */
static const char *path_end(const char *path)
{
    const char *parts[4] = {path, path, path, path}; /* The last four, ending with the name */
    for (const char *at = path; *at != '\0'; at++) {
        if (*at == '/') {
            memmove(parts, parts + 1, 3 * sizeof(*parts));
            parts[3] = at + 1;
        }
    }
    const bool is_nested = parts[0] != parts[1] && (strncmp(parts[0], "src/", 4) == 0 ||
                                                    strncmp(parts[0], "tiers/", 6) == 0);
    return is_nested ? parts[1] : parts[2];
}

struct damage_site damage_site_take(void)
{
    struct damage_site site = {0};
    if (noted_file != NULL) {
        snprintf(site.place, sizeof(site.place), "%s:%d", path_end(noted_file), noted_line);
        snprintf(site.text, sizeof(site.text), " (found at %s)", site.place);
    }
    damage_site_clear();
    return site;
}

void damage_site_clear(void)
{
    noted_file = NULL;
}
