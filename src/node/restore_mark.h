/* The file DIR/restore: how far a restore has come. restore.h has the phases. Main thread. */
#ifndef TIERKV_NODE_RESTORE_MARK_H
#define TIERKV_NODE_RESTORE_MARK_H

#include <stddef.h>
#include <stdint.h>

enum restore_phase { RESTORE_NONE, RESTORE_WAITS, RESTORE_BEGUN, RESTORE_DONE };

struct restore_mark {
    enum restore_phase phase;
    uint64_t id, cluster_id; /* Of the backup */
};

/* Both return 0, or -1 with one sentence. Only a file that is absent reads as RESTORE_NONE. */
int restore_mark_read(const char *data_dir, struct restore_mark *ret_mark, char *error_text,
                      size_t error_text_size);
int restore_mark_write(const char *data_dir, const struct restore_mark *mark, char *error_text,
                       size_t error_text_size);
void restore_mark_remove(const char *data_dir);

#endif
