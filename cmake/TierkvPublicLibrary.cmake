# The libraries that others link: made from the objects of their modules, with no names visible but those
# that begin with the library's prefix, and installed with files for pkg-config and for find_package.

# tierkv_public_library(NAME MODULES PREFIX LIBRARY...): tierkv::NAME, the file libPREFIX, from the modules'
# objects. LIBRARY... is what those need. Our own programs and tests link the modules themselves.
function(tierkv_public_library name modules prefix)
  if(TIERKV_PROFILE) # Such a build is for the server alone
    return()
  endif()
  set(target tierkv_lib${prefix})
  # The final link of a program may optimise across files, but not what has to become one object here.
  set(objects)
  foreach(module ${modules})
    target_compile_options(${module} PRIVATE -fno-lto)
    set_target_properties(${module} PROPERTIES INTERPROCEDURAL_OPTIMIZATION OFF)
    list(APPEND objects $<TARGET_OBJECTS:${module}>)
  endforeach()
  if(BUILD_SHARED_LIBS)
    set(exports ${CMAKE_CURRENT_BINARY_DIR}/${prefix}.exports)
    file(CONFIGURE OUTPUT ${exports} CONTENT "{ global: @prefix@_*; local: *; };\n" @ONLY)
    add_library(${target} SHARED ${objects})
    target_link_options(${target} PRIVATE LINKER:--version-script=${exports} LINKER:-Bsymbolic-functions
                        LINKER:--no-undefined)
    set_target_properties(${target} PROPERTIES LINK_DEPENDS ${exports})
  else()
    tierkv_single_object("${modules}" "${objects}" ${prefix} object)
    add_library(${target} STATIC ${object})
    add_dependencies(${target} ${modules})
  endif()
  add_library(tierkv::${name} ALIAS ${target})
  target_link_libraries(${target} PRIVATE ${ARGN})
  target_include_directories(${target} INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
                             $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  # A minor release may add members to structs that programs hand over: they are then to be built anew.
  set_target_properties(${target} PROPERTIES OUTPUT_NAME ${prefix} EXPORT_NAME ${name} LINKER_LANGUAGE C
                        VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
  if(TIERKV_INSTALL)
    install(TARGETS ${target} EXPORT tierkv-${name})
    install(EXPORT tierkv-${name} NAMESPACE tierkv:: DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/tierkv)
  endif()
endfunction()

# All objects of the modules linked into one, in which names without the prefix are local.
function(tierkv_single_object modules objects prefix ret_object)
  set(object ${CMAKE_CURRENT_BINARY_DIR}/lib${prefix}.o)
  separate_arguments(flags NATIVE_COMMAND "${CMAKE_C_FLAGS}")
  add_custom_command(
    OUTPUT ${object}
    COMMAND ${CMAKE_C_COMPILER} ${flags} -fno-lto -fno-sanitize=all -nostdlib -r -o ${object} ${objects}
    COMMAND ${CMAKE_OBJCOPY} --wildcard --keep-global-symbol=${prefix}_* ${object}
    DEPENDS ${modules} ${objects}
    COMMENT "Linking the objects of lib${prefix} into one"
    COMMAND_EXPAND_LISTS VERBATIM)
  set_source_files_properties(${object} PROPERTIES EXTERNAL_OBJECT ON GENERATED ON)
  set(${ret_object} ${object} PARENT_SCOPE)
endfunction()

# The files by which pkg-config and find_package find the installed libraries. They name no folder but by the
# way from their own, so that what is installed can be moved.
function(tierkv_install_package)
  set(prefix ${CMAKE_INSTALL_PREFIX})
  foreach(folder libdir includedir)
    string(TOUPPER CMAKE_INSTALL_${folder} setting)
    cmake_path(ABSOLUTE_PATH ${setting} BASE_DIRECTORY "\${prefix}" OUTPUT_VARIABLE ${folder})
  endforeach()
  if(NOT IS_ABSOLUTE "${CMAKE_INSTALL_LIBDIR}")
    file(RELATIVE_PATH way_up /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
    string(REGEX REPLACE "/$" "" prefix "\${pcfiledir}/${way_up}")
  endif()
  # Who links an archive must name what it needs; a shared library names that itself.
  set(requires Requires.private)
  if(NOT BUILD_SHARED_LIBS)
    set(requires Requires)
    set(mathematics " -lm")
    set(threads " -pthread")
  endif()
  foreach(package tierkv tiers)
    configure_file(${PROJECT_SOURCE_DIR}/src/${package}.pc.in ${package}.pc @ONLY)
    install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${package}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
  endforeach()

  include(CMakePackageConfigHelpers)
  set(folder ${CMAKE_INSTALL_LIBDIR}/cmake/tierkv)
  configure_package_config_file(${PROJECT_SOURCE_DIR}/cmake/tierkv-config.cmake.in tierkv-config.cmake
                                INSTALL_DESTINATION ${folder} NO_SET_AND_CHECK_MACRO)
  write_basic_package_version_file(tierkv-config-version.cmake COMPATIBILITY SameMajorVersion)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/tierkv-config.cmake
                ${CMAKE_CURRENT_BINARY_DIR}/tierkv-config-version.cmake DESTINATION ${folder})
endfunction()
