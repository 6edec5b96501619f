# libtiers: the tier engine. Knows no Raft, HTTP or sockets.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
set(packages PkgConfig::TIERKV_LMDB PkgConfig::TIERKV_URING PkgConfig::TIERKV_XXHASH PkgConfig::TIERKV_ZSTD)
add_library(tierkv_tiers STATIC ${sources})
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  set_source_files_properties(record/long_hash.c PROPERTIES COMPILE_OPTIONS "-mavx2;-O3")
  # Keep this file out of link-time optimization: gcc would make -mavx2 the default of the whole link.
  if(TIERKV_PROFILE)
    set_property(SOURCE record/long_hash.c APPEND PROPERTY COMPILE_OPTIONS -fno-lto)
  endif()
endif()
target_include_directories(tierkv_tiers PUBLIC ${PROJECT_SOURCE_DIR}/include
                           PRIVATE ${PROJECT_SOURCE_DIR}/tiers ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(tierkv_tiers PUBLIC tierkv_base PRIVATE ${packages} m)

tierkv_public_library(tiers "tierkv_tiers;tierkv_base" tiers Threads::Threads ${packages} m)
