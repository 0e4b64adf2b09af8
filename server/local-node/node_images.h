/* The images that `keelson image load` has given to a cluster, inside a node.
 *
 * DIR/machines/.images has one archive for each name, and an index, {NAME: DIGEST}. Each node
 * records the index that it has last followed, so it catches up with loads and removals that it
 * has missed, and leaves alone a name that it has pulled since. */
#ifndef KEELSON_NODE_IMAGES_H
#define KEELSON_NODE_IMAGES_H

#include "cluster/local/cluster.h"

/* The exit status of `remove` in a node that lacks the image. */
enum { NODE_IMAGES_ABSENT = 4 };

/* Has an image ever been loaded? */
bool node_images_are_kept(const struct cluster *c);

/* Returns the exit status of the command `keelson run-images DIR WORDS`:
 *
 *   load SOURCE [NAME]  imports the archive on standard input, and keeps its images; with a full
 *                       NAME, keeps its only image under that. SOURCE is for messages.
 *   remove NAME         takes a full name from the kept images and from this node
 *   follow              brings this node in line with the kept images
 *   start               the same, but a damaged archive does not fail it */
int node_images_main(int argc, char **argv);

/* "docker.io/library/web:latest" for "web". NULL, silently, if it is no name with at most a tag. */
const char *node_images_full_name(const char *name);

#endif
