/* Makes the engine write the formats of release 0.8.0, which it must still read and convert: an index of
 * WARM_FORMAT_WIDE with item blocks and whole frames, and cold segments without packs.
 *
 * tests/CMakeLists.txt links old_formats.c in place of the engine's writers. */
#ifndef TIERKV_TESTS_TIERS_OLD_FORMATS_H
#define TIERKV_TESTS_TIERS_OLD_FORMATS_H

/* Change it only while no store is open, or just before it is opened again. */
extern bool writes_old_formats;

#endif
