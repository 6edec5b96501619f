#include "lib/test.h"

#include "lib/temp_folder.h"
#include "lib/whole_file.h"
#include "node/memory/capacity.h"

#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define GIB   (1ull << 30)
#define CORES 192
#define AMPLE 1048576

/* The last cores of a machine that has more than one cpu_set_t holds. */
int cores_tell(pid_t pid, size_t size, cpu_set_t *set) __asm__("sched_getaffinity");
int cores_tell(pid_t pid, size_t size, cpu_set_t *set)
{
    memset(set, 0, size);
    for (size_t i = 0; i < CORES; i++) {
        CPU_SET_S(CPU_SETSIZE + i, size, set);
    }
    return size > sizeof(*set) ? 0 : -1;
}

/* Writes one of the kernel's files. */
static uint64_t cores_with(const char *name, const char *text)
{
    char path[TEMP_FOLDER_PATH_BYTES + 64];
    snprintf(path, sizeof(path), "%s/%s", temp_folder, name);
    for (char *at = path + strlen(temp_folder); (at = strchr(at + 1, '/')) != NULL; *at = '/') {
        *at = '\0';
        mkdir(path, 0700);
    }
    whole_file_write_text(path, text);
    return capacity_cores(temp_folder);
}

IN_FOLDER(the_lowest_quota_of_version_2_counts)
{
    assert_int_equal(cores_with("proc/self/cgroup", "0::/pod/a:b\n"), CORES);
    assert_int_equal(cores_with("sys/fs/cgroup/pod/a:b/cpu.max", "max 100000\n"), CORES);
    assert_int_equal(cores_with("sys/fs/cgroup/pod/a:b/cpu.max", "400000 1000\n"), CORES);
    assert_int_equal(cores_with("sys/fs/cgroup/pod/a:b/cpu.max", "400000 50000\n"), 8);
    assert_int_equal(cores_with("sys/fs/cgroup/pod/cpu.max", "250000 100000\n"), 3);
    assert_int_equal(cores_with("sys/fs/cgroup/cpu.max", "10000 100000\n"), 1);
}

IN_FOLDER(the_lowest_quota_of_version_1_counts)
{
    assert_int_equal(cores_with("proc/self/cgroup", "3:cpuset:/\n2:cpuacct,cpu:/pod/a\n"), CORES);
    assert_int_equal(cores_with("sys/fs/cgroup/cpu/pod/cpu.cfs_period_us", "100000\n"), CORES);
    assert_int_equal(cores_with("sys/fs/cgroup/cpu/pod/cpu.cfs_quota_us", "-1\n"), CORES);
    assert_int_equal(cores_with("sys/fs/cgroup/cpu/pod/cpu.cfs_quota_us", "400000\n"), 4);
}

TEST(defaults_fit_the_limits_and_give_way_to_settings)
{
    static const struct {
        struct capacity_limits limits;
        uint64_t set_loops, set_connections;
        uint64_t loops, connections; /* 0: refused */
    } cases[] = {
        {{1, 64 * GIB, AMPLE}, 0, 0, 1, 10000},
        {{CORES, 64 * GIB, AMPLE}, 0, 0, CORES, 10000},
        {{2000, 999 * GIB, AMPLE}, 0, 0, 256, 10000},
        {{CORES, GIB, AMPLE}, 0, 0, 8, 10000},
        {{CORES, GIB / 16, AMPLE}, 0, 0, 2, 10000},
        {{2, GIB, 1023}, 0, 0, 0, 0},
        {{2, GIB, 1024}, 0, 0, 2, 512},
        {{CORES, 64 * GIB, 1024}, 0, 0, 6, 384},
        {{CORES, 64 * GIB, 4096}, 0, 0, 18, 3072},
        {{CORES, 64 * GIB, 4096}, 0, 3584, 2, 3584},
        {{CORES, 64 * GIB, 4096}, 0, 3585, 0, 0},
        {{1, GIB, AMPLE}, 64, 20, 64, 20},
        {{1, GIB, 4096}, 64, 0, 64, 1600},
        {{1, GIB, 4096}, 64, 3584, 64, 2468},
        {{1, GIB, 1024}, 32, 0, 32, 64},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct config config = {.http_loops = cases[i].set_loops, .connections_max = 10000};
        struct capacity capacity = {0};
        char text[256];
        if (cases[i].set_connections != 0) {
            config.connections_max = cases[i].set_connections;
            config.sources[CONFIG_SETTING_connections_max] = CONFIG_FROM_FLAG;
        }
        assert_int_equal(capacity_compute(&config, &cases[i].limits, &capacity, text, sizeof(text)),
                         cases[i].loops != 0 ? 0 : -1);
        assert_int_equal(capacity.loops, cases[i].loops);
        assert_int_equal(capacity.connections_max, cases[i].connections);
        assert_true(capacity.check_runs_max < cases[i].limits.descriptors / 3);
    }
}
