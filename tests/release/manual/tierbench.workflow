# The names that scripts read in the results of tierbench.

$ mkdir warm cold && tierbench run --keys 500 --requests 500 --hot-bytes 1MiB --warm-bytes 1MiB --warm-dir warm --cold-dir cold \
    --cold-model seek_ms=1,mb_per_s=500 --direct-io 0 --format csv | head -n 1 | tr , ' ' | fold -sw 120 | sed 's/ $//'
exit 0
output policy written_by seconds load_seconds absent flushed_bytes flushes demoted_bytes compacted_bytes promoted_warm_keys
output promoted_hot_keys evictions hot_bytes warm_bytes cold_bytes put_bytes written_bytes write_amplification
output write_amplification_loading memory_bytes mapped_bytes cost cost_in_memory hot_calls hot_p50_us hot_p90_us hot_p99_us
output hot_p99.9_us warm_calls warm_p50_us warm_p90_us warm_p99_us warm_p99.9_us cold_calls cold_p50_us cold_p90_us
output cold_p99_us cold_p99.9_us write_calls write_p50_us write_p90_us write_p99_us write_p99.9_us rounds
output reads_per_second_mean reads_per_second_low reads_per_second_high writes_per_second_mean writes_per_second_low
output writes_per_second_high share_hot_mean share_hot_low share_hot_high share_warm_mean share_warm_low share_warm_high
output share_cold_mean share_cold_low share_cold_high read_mean_us_mean read_mean_us_low read_mean_us_high read_p50_us_mean
output read_p50_us_low read_p50_us_high read_p99_us_mean read_p99_us_low read_p99_us_high write_p99_us_mean write_p99_us_low
output write_p99_us_high write_amplification_mean write_amplification_low write_amplification_high cost_mean cost_low
output cost_high hot_mean_us warm_mean_us cold_mean_us write_mean_us
$ tierbench tiers --generate zipf:requests=200,keys=20 --placement default --format csv | head -n 1 | tr , ' ' | fold -sw 120 | sed 's/ $//'
exit 0
output case trace hot_bytes warm_bytes name placement reads hot_share warm_share cold_share warm_values gap_closed
output read_mean_us read_p99_us policy hdd_busy cost hot_used_bytes warm_used_bytes cold_used_bytes seeks promoted_bytes
output demoted_bytes warm_written_bytes cold_written_bytes warm_commits warm_pages_flush warm_pages_promotion
output warm_pages_demotion warm_pages_minor_merge warm_pages_major_merge warm_pages_compaction warm_pages_commit
output warm_pages_other warm_written_bytes_per_read
$ tierbench simulate --generate zipf:requests=200,keys=20 --policies lru --capacities 5 --format csv | head -n 1 | tr , ' ' | fold -sw 120 | sed 's/ $//'
exit 0
output policy unit capacity share accesses misses miss_ratio bytes missed_bytes byte_miss_ratio
