/* raft_script - An interpreter that runs a scenario file against a raft_cluster. The language
 * is described in tests/scenario/raft/README.md. A scenario that does not hold fails the
 * running Check test with its file, line and reason. */
#ifndef SUPPORT_RAFT_SCRIPT_H
#define SUPPORT_RAFT_SCRIPT_H

void script_run(const char *path);

#endif
