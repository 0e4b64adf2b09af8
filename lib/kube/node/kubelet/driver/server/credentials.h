/* The certificate, key and client CA of port 10250. The child that serves it can open no file, so
 * it gets their texts, and gets them again when they change. */
#ifndef KUBELET_SERVER_CREDENTIALS_H
#define KUBELET_SERVER_CREDENTIALS_H

#include "kube/node/kubelet/driver/kubelet.h"

/* Errors as tls_context_new_server and text_file_read. */
KVS_MUST_USE int serve_credentials_open(struct kubelet *k, struct kvs_error *error);
void serve_credentials_close(struct kubelet *k);

/* Changes to the certificate and key in `file`, which is borrowed. A failure is logged. */
void serve_credentials_use(struct kubelet *k, const char *file);

#endif
