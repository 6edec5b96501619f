/* Only the setting `insecure` lets a node listen beyond loopback without TLS. No port is opened. */
#include "lib/temp_folder.h"
#include "lib/test.h"

#include "node/protection.h"
#include "unit/runtime/settings/config_fixture.h"

#include <stdio.h>

static char error_text[1024];

/* Returns whether a node with these two flags may start. */
static bool is_allowed(const char *flag, const char *other_flag)
{
    struct loaded loaded = LOAD("--data-dir", temp_folder, flag, other_flag);
    struct protection protection = {0};

    assert_loads(&loaded);
    const int result = protection_open(&protection, &loaded.config, error_text, sizeof(error_text));
    assert_int_equal(protection.trusts_all, loaded.config.insecure);
    protection_close(&protection);
    config_close(&loaded.config);
    return result == 0;
}

static void expect_refused(const char *setting)
{
    char flag[64];

    snprintf(flag, sizeof(flag), "--%s=192.0.2.1:9000", setting);
    assert_false(is_allowed(flag, NULL));
    assert_non_null(strstr(error_text, setting));
    assert_non_null(strstr(error_text, "--insecure"));
    assert_non_null(strstr(error_text, "tierkv certificates init"));
    assert_true(is_allowed(flag, "--insecure"));
}

IN_FOLDER(each_open_port_needs_the_setting_insecure)
{
    assert_true(is_allowed("--http-listen=127.0.0.1:9000", NULL));
    expect_refused("http-listen");
    expect_refused("raft-listen");
    expect_refused("etcd-listen");
    expect_refused("consul-listen");
}

IN_FOLDER(no_file_of_the_data_directory_exempts_a_node)
{
    static const char *const names[] = {"node", "exposure"};
    char path[TEMP_FOLDER_PATH_BYTES + 16];

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        snprintf(path, sizeof(path), "%s/%s", temp_folder, names[i]);
        whole_file_write_text(path, "closed\n");
        expect_refused("http-listen");
    }
}
