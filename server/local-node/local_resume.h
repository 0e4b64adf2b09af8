/* Corrects what the store of a local cluster remembers of its last run, before its nodes start. */
#ifndef KEELSON_LOCAL_RESUME_H
#define KEELSON_LOCAL_RESUME_H

/* The command `keelson run-resume DIR`; returns its exit status. */
int local_resume_main(int argc, char **argv);

#endif
