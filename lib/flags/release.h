/* Keelson's own version, from project() in the top CMakeLists.txt. These are functions, so that a
 * new number recompiles one file. */
#ifndef FLAGS_RELEASE_H
#define FLAGS_RELEASE_H

/* "MAJOR.MINOR.PATCH" */
const char *release_version(void);

/* "+keelson.MAJOR.MINOR.PATCH", to follow a version of Kubernetes. kubeadm accepts nothing else in
 * the output of `kubelet --version`, and comparisons of versions ignore such build metadata. */
const char *release_suffix(void);

#endif
