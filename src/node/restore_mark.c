/* See restore_mark.h. The file has four lines: its format, the phase, and the two ids. */
#include "node/restore_mark.h"

#include "base/file_exists.h"
#include "base/file_replace.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define BEGINNING  "tierkv-restore 1"
#define PATH_BYTES 4200 /* More than the setting and the longest name */

static const char *const phase_names[] = {
    [RESTORE_WAITS] = "waits", [RESTORE_BEGUN] = "begun", [RESTORE_DONE] = "done"};

static const char *path_make(const char *data_dir, const char *ending, char ret_path[PATH_BYTES])
{
    snprintf(ret_path, PATH_BYTES, "%s/restore%s", data_dir, ending);
    return ret_path;
}

/* RESTORE_NONE: the text is no mark. */
static struct restore_mark mark_parse(FILE *in)
{
    struct restore_mark mark = {0};
    char name[8];
    if (fscanf(in, BEGINNING " %7s %16" SCNx64 " %16" SCNx64, name, &mark.id, &mark.cluster_id) ==
        3) {
        for (enum restore_phase phase = RESTORE_WAITS; phase <= RESTORE_DONE; phase++) {
            mark.phase = strcmp(name, phase_names[phase]) == 0 ? phase : mark.phase;
        }
    }
    return mark;
}

int restore_mark_read(const char *data_dir, struct restore_mark *ret_mark, char *error_text,
                      size_t error_text_size)
{
    char path[PATH_BYTES];
    FILE *in = fopen(path_make(data_dir, "", path), "re");
    if (in == NULL && errno == ENOENT) {
        *ret_mark = (struct restore_mark){0};
        return 0;
    }
    if (in == NULL) {
        return file_explain("read", path, error_text, error_text_size);
    }
    const struct restore_mark mark = mark_parse(in);
    int result = -1;
    if (ferror(in)) {
        file_explain("read", path, error_text, error_text_size);
    } else if (mark.phase == RESTORE_NONE) {
        snprintf(error_text, error_text_size,
                 "%s is damaged. If the node has served since its restore, remove only this file, "
                 "and start without --restore",
                 path);
    } else {
        *ret_mark = mark;
        result = 0;
    }
    fclose(in);
    return result;
}

int restore_mark_write(const char *data_dir, const struct restore_mark *mark, char *error_text,
                       size_t error_text_size)
{
    char path[PATH_BYTES], text[128];
    int n = snprintf(text, sizeof(text), BEGINNING "\n%s\n%016" PRIx64 "\n%016" PRIx64 "\n",
                     phase_names[mark->phase], mark->id, mark->cluster_id);
    return file_replace(path_make(data_dir, "", path), text, (size_t)n) == 0
               ? 0
               : file_explain("write", path, error_text, error_text_size);
}

void restore_mark_remove(const char *data_dir)
{
    char path[PATH_BYTES];
    unlink(path_make(data_dir, "", path));
    unlink(path_make(data_dir, ".new", path)); /* file_replace may have left it */
}
