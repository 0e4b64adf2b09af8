/* GET /keelson/downloads/NAME?offset=N, which serves the files of --download-dir in pieces. Loop
 * thread. */
#ifndef KUBE_API_DOWNLOADS_H
#define KUBE_API_DOWNLOADS_H

#include "kube/api/api_int.h"

/* True if the call, which is authorized, is for that route, and is or will be complete. */
bool api_download(struct api_call *c);

#endif
