/* The steps of confine_self. Each returns 0, ENOSYS if the kernel lacks it, or another errno. */
#ifndef BASE_CONFINE_INT_H
#define BASE_CONFINE_INT_H

#include "base/confine.h"

int confine_files(enum confine_profile profile);
int confine_calls(enum confine_profile profile);

/* For confine_prepare. A failure shows again in confine_calls. */
void confine_deny_io_uring(void);
void confine_allow_reads(void);

/* For text_file_read. It does nothing except after confine_allow_reads. */
void confine_note_read(const char *path);

/* Forgets the paths of confine_allow, and ends confine_allow_reads. */
void confine_forget(void);

#endif
