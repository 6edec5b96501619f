/* Remembers, for each thread, the source file and line of the check that last found damage in
 * stored data, so that a log line can name that check. See damage_site.h. */
#include "base/damage_site.h"

#include <stdio.h>

static thread_local const char *noted_file; /* NULL if this thread has no damage noted */
static thread_local int noted_line;

void damage_site_note(const char *file, int line)
{
    noted_file = file;
    noted_line = line;
}

/* Returns the last folder and the file name of a source path, such as "warm/table.c". The part
 * before them depends on where the program was built. */
static const char *path_end(const char *path)
{
    const char *folder = path;
    const char *name = path;
    for (const char *at = path; *at != '\0'; at++) {
        if (*at == '/') {
            folder = name;
            name = at + 1;
        }
    }
    return folder;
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
