/* What a process inherits from the shell that runs it. A cluster depends on none of that, as a
 * service of systemd does not. */
#ifndef KEELSON_CALLER_H
#define KEELSON_CALLER_H

/* Resets the umask, signals and resource limits, and removes the variables that are not meant for
 * the cluster. Warns of limits that it cannot lift. */
void caller_forget(void);

/* Closes the inherited descriptors, other than the three standard ones. */
void caller_close_descriptors(void);
/* Keeps them open, but passes them to no other program. */
void caller_keep_descriptors(void);

/* The value of a flag, as an absolute path if it is a relative one. The servers do not run in the
 * caller's directory. */
const char *caller_anchor(const char *flag, const char *value);

#endif
