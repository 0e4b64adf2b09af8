/* LMDB trusts its pages, so one that is damaged between its check and its use can end the process
 * with a signal. */
#ifndef KVSTORED_CRASH_H
#define KVSTORED_CRASH_H

/* From now on, such a signal names the file, has it verified at the next start, and starts the
 * program again in this process with `argv` (borrowed for good). Other faults stay as they are.
 * Once, before any thread is started. */
void crash_guard_store(const char *data_dir, char **argv);

#endif
