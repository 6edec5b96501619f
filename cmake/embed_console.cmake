# Writes the table of src/api/console/files.h:
# cmake -DPAGE=FOLDER -DOWN=NAME;... -DLIBRARIES=NAME=FILE;... -DOUTPUT=FILE.c -P embed_console.cmake

set(entries ${LIBRARIES})
foreach(name IN LISTS OWN)
  list(APPEND entries "${name}=${PAGE}/${name}")
endforeach()

file(SHA256 "${CMAKE_CURRENT_LIST_FILE}" hash)
foreach(entry IN LISTS entries)
  string(REGEX MATCH "^([^=]*)=(.*)" _ "${entry}")
  file(SHA256 "${CMAKE_MATCH_2}" part)
  string(SHA256 hash "${hash}${CMAKE_MATCH_1}${part}")
endforeach()
string(SUBSTRING ${hash} 0 12 hash)

set(rows "")
foreach(entry IN LISTS entries)
  string(REGEX MATCH "^([^=]*)=(.*)" _ "${entry}")
  set(name "${CMAKE_MATCH_1}")
  set(input "${CMAKE_MATCH_2}")
  set(path "${hash}/${name}")
  if(name STREQUAL "index.html")
    set(path "")
    set(edits "s|HASH/|${hash}/|g")
  elseif(name MATCHES "^lib/")
    # Drops indentation. The comments stay, because they hold the licenses.
    set(edits "s/^ *//")
  else()
    # Drops indentation, and comments that fill their lines.
    set(edits [[s/^ *//; /^\/\//d; /^\/\*/ { :more; /\*\//! { N; b more }; /\*\/./! d }]])
  endif()
  execute_process(COMMAND sed "${edits}" "${input}" OUTPUT_FILE "${OUTPUT}.part" COMMAND_ERROR_IS_FATAL ANY)
  file(SIZE "${OUTPUT}.part" plain_bytes)
  execute_process(COMMAND gzip -9nf "${OUTPUT}.part" COMMAND_ERROR_IS_FATAL ANY)
  file(SIZE "${OUTPUT}.part.gz" gzip_bytes)
  file(READ "${OUTPUT}.part.gz" text HEX)
  string(REGEX REPLACE "(..)" "\\\\x\\1" text "${text}")
  string(APPEND rows "{\"${path}\", \"${text}\",\n ${gzip_bytes}, (char[${plain_bytes} + 1]){0}, ${plain_bytes}},\n")
endforeach()

file(REMOVE "${OUTPUT}.part.gz")
file(WRITE "${OUTPUT}" "#include \"api/console/files.h\"\nconst struct console_file console_files[] = {\n${rows}{0}};\n")
