/* When a node with the setting `rejoin` keeps its place and its data. */
#include "lib/test.h"

#include "lib/temp_folder.h"
#include "lib/whole_file.h"
#include "node/joining/rejoin.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define TOO_MANY_BYTES (UINT64_C(1) << 60)

static char none[] = "", path[PATH_MAX], text[512];

static char *path_of(const char *name)
{
    snprintf(path, sizeof(path), "%s/%s", temp_folder, name);
    return path;
}

TEST_WITH(a_state_that_differs_is_kept, temp_folder_set_up, temp_folder_tear_down)
{
    const struct config config = {.rejoin = true, .data_dir = temp_folder, .cold_dir = none};
    whole_file_write_text(path_of("node.wrong"), "");
    assert_non_null(rejoin_loss(&config));
    whole_file_write_text(path_of("node.differs"), "");
    assert_null(rejoin_loss(&config));
    assert_int_equal(rejoin_run(&config, NULL, "it was removed", text, sizeof(text)), 0);
    assert_int_equal(access(path_of("node.wrong"), F_OK), 0);
}

TEST_WITH(the_disks_must_hold_the_state_and_the_reserve, temp_folder_set_up, temp_folder_tear_down)
{
    struct config configs[] = {{.data_dir = temp_folder, .cold_dir = none},
                               {.data_dir = temp_folder, .cold_dir = path_of("absent")},
                               {.data_dir = path, .cold_dir = none}};
    for (size_t i = 0; i < sizeof(configs) / sizeof(*configs); i++) {
        struct config *config = &configs[i];
        assert_int_equal(rejoin_room_check(config, 1, 1, text, sizeof(text)), 0);
        assert_int_equal(rejoin_room_check(config, TOO_MANY_BYTES, 0, text, sizeof(text)), -1);
        assert_int_equal(rejoin_room_check(config, 0, TOO_MANY_BYTES, text, sizeof(text)), -1);
        config->disk_free_bytes_min = TOO_MANY_BYTES;
        assert_int_equal(rejoin_room_check(config, 0, 0, text, sizeof(text)), -1);
        assert_non_null(strstr(text, temp_folder));
    }
}
