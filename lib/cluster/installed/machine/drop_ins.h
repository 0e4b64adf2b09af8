/* The user's additions to containerd's configuration, in HOST_DROP_INS. */
#ifndef CLUSTER_INSTALLED_DROP_INS_H
#define CLUSTER_INSTALLED_DROP_INS_H

#include <stdbool.h>

/* The plan's configuration with the drop-in files. If one is faulty, the result is the one in use,
 * so that the runtime keeps working. Scratch memory. */
const char *drop_ins_merge(const char *planned);
/* Whether a line that is not a comment has this word. Like containerd, it ignores case. */
bool drop_ins_mention(const char *word);
/* Prints the fault that the last merge has found, if any. */
bool drop_ins_check(void);

#endif
