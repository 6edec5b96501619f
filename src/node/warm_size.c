/* Lowers the default sizes of the warm tier and the log cache to fit a small disk, and warns of a
 * warm tier that cannot reach its size. The constants follow the sizing guide in docs/operating/tiers.md. */
#include "node/warm_size.h"

#include "base/number.h"
#include "node/directory/disk_space.h"
#include "runtime/log.h"
#include "tiers/fit.h"

#include <limits.h>

#define MIB (UINT64_C(1) << 20)

/* Half of the volume is set aside for the Raft log, but no more than this. When space is short, the
 * log retains fewer entries for absent members. */
#define LOG_BYTES_MAX UINT64_C(2000000000)
/* The warm tier needs this multiple of warm_bytes on disk: for the values themselves, for
 * overwritten values, and for a second copy during a state transfer. */
#define COPIES 3
/* The available space is rounded to a multiple of this size, because the file system's own use of
 * space varies a little. */
#define ROOM_STEP_BYTES (8 * MIB)
#define WARM_BYTES_MIN  MIB
/* The in-memory cache of the Raft log is limited to the writable disk space divided by this number,
 * because its size affects disk usage. The log's files take up to three times the cache's size, and
 * one flush adds twice that size to the warm tier. The rest of the disk is for the warm tier
 * itself, and for values that wait to be moved to the cold tier. */
#define LOG_CACHE_DIVISOR   24
#define LOG_CACHE_BYTES_MIN MIB

struct warm_volume warm_volume_measure(const struct config *config)
{
    static const char *const own_folders[] = {"log", "raft", "state"};
    char path[PATH_MAX];
    struct disk_space data, cold;

    snprintf(path, sizeof(path), "%s/cold", config->data_dir);
    const char *cold_dir = *config->cold_dir != '\0' ? config->cold_dir : path;
    if (*config->data_dir == '\0' || !disk_space_find(config->data_dir, &data) ||
        !disk_space_find(cold_dir, &cold) || data.device == cold.device) {
        return (struct warm_volume){.cold_is_apart = false};
    }
    uint64_t bytes = data.free_bytes;
    for (size_t i = 0; i < sizeof(own_folders) / sizeof(*own_folders); i++) {
        snprintf(path, sizeof(path), "%s/%s", config->data_dir, own_folders[i]);
        bytes += disk_space_used_bytes(path, data.device);
    }
    const uint64_t steps = (bytes + ROOM_STEP_BYTES / 2) / ROOM_STEP_BYTES;
    return (struct warm_volume){.cold_is_apart = true, .room_bytes = steps * ROOM_STEP_BYTES};
}

static uint64_t writable_bytes(const struct config *config, const struct warm_volume *volume)
{
    return volume->room_bytes - number_min(volume->room_bytes, config->disk_free_bytes_min);
}

uint64_t warm_volume_log_cache_max(const struct config *config, const struct warm_volume *volume)
{
    if (config->sources[CONFIG_SETTING_log_cache_bytes] != CONFIG_FROM_DEFAULT ||
        !volume->cold_is_apart) {
        return UINT64_MAX;
    }
    return number_max(writable_bytes(config, volume) / LOG_CACHE_DIVISOR, LOG_CACHE_BYTES_MIN);
}

/* Returns the size of the warm tier that suits the volume. */
static uint64_t fitting_bytes(const struct config *config, const struct warm_volume *volume)
{
    uint64_t bytes = writable_bytes(config, volume);
    bytes -= number_min(bytes / 2, LOG_BYTES_MAX);
    return number_max(bytes / COPIES / MIB * MIB, WARM_BYTES_MIN);
}

uint64_t warm_size_choose(const struct config *config, const struct warm_volume *volume)
{
    if (config->sources[CONFIG_SETTING_warm_bytes] != CONFIG_FROM_DEFAULT ||
        !volume->cold_is_apart) {
        return config->warm_bytes;
    }
    return number_min(config->warm_bytes, fitting_bytes(config, volume));
}

void warm_size_check(const struct config *config, struct tiers *tiers, uint64_t warm_bytes)
{
    struct tiers_fit fit;
    tiers_fit_measure(tiers, &fit);
    if (fit.warm.moves_from_bytes < warm_bytes) {
        log_warning("warm_bytes exceeds half of warm_map_bytes", LOG_U64("warm_bytes", warm_bytes),
                    LOG_U64("usable_bytes", fit.warm.moves_from_bytes),
                    LOG_TEXT("effect", "values move to the cold tier from usable_bytes on"),
                    LOG_TEXT("advice", "Set warm-map-bytes to twice warm-bytes or more, and "
                                       "restart the node"));
    }
    /* Measure again, since the volume may have grown since the start. If both tiers share it, it
     * fills up wherever the values are. */
    const struct warm_volume volume = warm_volume_measure(config);
    if (volume.cold_is_apart && writable_bytes(config, &volume) < fit.warm.moves_from_bytes) {
        log_warning("warm_bytes exceeds the disk of data_dir", LOG_U64("warm_bytes", warm_bytes),
                    LOG_U64("room_bytes", volume.room_bytes),
                    LOG_U64("fitting_bytes", fitting_bytes(config, &volume)),
                    LOG_TEXT("effect", "the disk fills up before values move to the cold tier"),
                    LOG_TEXT("advice", "Lower warm-bytes to fitting_bytes, or enlarge the disk"));
    }
}
