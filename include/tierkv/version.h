/* The version of this release. It is written only here: CMake reads it from this file for the
 * package, the shared libraries and the programs. */
#ifndef TIERKV_VERSION_H
#define TIERKV_VERSION_H

#define TIERKV_VERSION_MAJOR 0
#define TIERKV_VERSION_MINOR 10
#define TIERKV_VERSION_PATCH 0

/* The version as a text, "0.1.0", and as one number that grows with each release, for #if. */
#define TIERKV_VERSION_JOIN_(major, minor, patch) #major "." #minor "." #patch
#define TIERKV_VERSION_TEXT_(major, minor, patch) TIERKV_VERSION_JOIN_(major, minor, patch)
#define TIERKV_VERSION                                                                             \
    TIERKV_VERSION_TEXT_(TIERKV_VERSION_MAJOR, TIERKV_VERSION_MINOR, TIERKV_VERSION_PATCH)
#define TIERKV_VERSION_NUMBER                                                                      \
    (TIERKV_VERSION_MAJOR * 10000 + TIERKV_VERSION_MINOR * 100 + TIERKV_VERSION_PATCH)

#endif
