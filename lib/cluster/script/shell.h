/* Text for people to copy into a shell. */
#ifndef KEELSON_SHELL_H
#define KEELSON_SHELL_H

#include <stdio.h>

/* Writes one word of a command line, in quotes if it needs them. */
void shell_write(FILE *to, const char *word);
/* The same as text, in scratch memory. */
const char *shell_word(const char *word);

#endif
