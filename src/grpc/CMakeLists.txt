# They call each other: the loops run gRPC, whose calls use what the loops have.
include_directories(${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/include)
file(GLOB sources CONFIGURE_DEPENDS *.c)
add_library(tierkv_grpc STATIC ${sources})
target_link_libraries(tierkv_grpc PUBLIC tierkv_http PkgConfig::TIERKV_NGHTTP2 PkgConfig::TIERKV_ZLIB)
target_link_libraries(tierkv_http PUBLIC tierkv_grpc)
