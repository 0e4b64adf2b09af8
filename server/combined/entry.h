/* A program's main() under the name that it has in the shared library. */
#ifndef COMBINED_ENTRY_H
#define COMBINED_ENTRY_H

__attribute__((visibility("default"))) int ENTRY(int argc, char **argv);

#endif
