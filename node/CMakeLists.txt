# tallyd, as one static library per folder, which may need only the folders before it; tests link what they include.
set(needs_store tally_ledger ${ROCKSDB})
set(needs_net tally_node_raft tally_node_store)
set(needs_core tally_node_net)
set(needs_run tally_node_core tally_http_server)

add_library(tally_node INTERFACE)
foreach(folder fastpath raft store net core run)
  tally_sources(sources ${folder})
  add_library(tally_node_${folder} STATIC ${sources})
  target_include_directories(tally_node_${folder} PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
  target_link_libraries(tally_node_${folder} PUBLIC ${needs_${folder}} tally_internal)
  target_link_libraries(tally_node INTERFACE tally_node_${folder})
endforeach()

add_executable(tallyd main.c)
target_link_libraries(tallyd PRIVATE tally_build_id tally_node ${POPT})
install(TARGETS tallyd RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
