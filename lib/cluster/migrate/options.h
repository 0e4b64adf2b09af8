/* The options of another program, as {NAME: [VALUE]}. Pure; scratch memory. */
#ifndef CLUSTER_MIGRATE_OPTIONS_H
#define CLUSTER_MIGRATE_OPTIONS_H

#include "cluster/script/scratch.h"

/* The words of a line of a unit or an environment file, without their quotes and escapes. */
yyjson_mut_val *options_split(const char *line);
/* The values of a key in the text of a unit and its drop-ins. An empty one drops those before. */
yyjson_mut_val *options_of_unit(const char *text, const char *key);

/* Adds "NAME=VALUE", with or without dashes in front. Without a value, it is "true". */
void options_add(yyjson_mut_val *options, const char *word);
/* Adds the flags of a command line, whose values may also be separate words. */
void options_add_words(yyjson_mut_val *options, yyjson_mut_val *words);
/* Adds a configuration file of k3s. A key replaces earlier values, unless it ends with '+'. */
void options_add_mapping(yyjson_mut_val *options, yyjson_mut_val *mapping);

const char *options_last(yyjson_mut_val *options, const char *name, const char *otherwise);
/* All values, with commas between them. */
const char *options_joined(yyjson_mut_val *options, const char *name, const char *otherwise);

/* Whether one of these shell patterns, which have commas between them, matches. */
bool options_match(const char *patterns, const char *name);
const char *options_lower(const char *text);

#endif
