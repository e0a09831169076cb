# Generates the C code of the schemas in the folder ${generated}, and lists its files in ${generated_c}.
cmake_path(SET schemas NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../proto)
set(generated ${CMAKE_BINARY_DIR}/proto)
file(MAKE_DIRECTORY ${generated})
file(GLOB protos CONFIGURE_DEPENDS ${schemas}/*.proto)
foreach(proto ${protos})
  get_filename_component(stem ${proto} NAME_WE)
  add_custom_command(OUTPUT ${generated}/${stem}.pb-c.c ${generated}/${stem}.pb-c.h
    COMMAND ${PROTOC_C} --proto_path=${schemas} --c_out=${generated} ${proto}
    DEPENDS ${protos} VERBATIM)
  list(APPEND generated_c ${generated}/${stem}.pb-c.c)
endforeach()

# The types of events are the payloads of Event in event.proto: a table for event/event_types.h.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${schemas}/event.proto)
file(STRINGS ${schemas}/event.proto payloads REGEX "^    [A-Za-z]+ [a-z_]+ = [0-9]+;")
list(LENGTH payloads count)
set(table "enum { EVENT_TYPES_COUNT = ${count} };\n#define EVENT_TYPE_TABLE(X)")
foreach(payload ${payloads})
  string(REGEX MATCH "([a-z_]+) = ([0-9]+)" payload ${payload})
  string(TOUPPER ${CMAKE_MATCH_1} name)
  string(APPEND table " \\\n  X(${name}, ${CMAKE_MATCH_1}, ${CMAKE_MATCH_2})")
endforeach()
file(CONFIGURE OUTPUT ${generated}/event/event_type_table.h CONTENT "${table}\n" @ONLY)
