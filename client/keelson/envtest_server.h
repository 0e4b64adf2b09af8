/* The kube-apiserver of `keelson envtest`, when more than an API server is to run. */
#ifndef KEELSON_ENVTEST_SERVER_H
#define KEELSON_ENVTEST_SERVER_H

/* keelson run-envtest [--controllers=LIST] [--scheduler] [--hollow=N] -- FLAGS OF THE API SERVER
 *
 * argv[0] is the command's name. Returns the exit status. Folders that an earlier release has
 * written call this, so its flags must keep working. */
int envtest_server_main(int argc, char **argv);

/* keelson run-envtest-wait --kubeconfig=FILE [--controllers=LIST] [--hollow=N]
 *
 * Ends with status 0 when pods can be scheduled on the simulated nodes, and the namespace "default"
 * has its service account if one of the controllers makes those. */
int envtest_wait_main(int argc, char **argv);

#endif
