/* The manifests of the add-ons ingress and gateway, which share one Traefik on each node. */
#ifndef KEELSON_HOST_ADDONS_TRAEFIK_H
#define KEELSON_HOST_ADDONS_TRAEFIK_H

#include <stdbool.h>
#include <stdio.h>

#define TRAEFIK_IMAGE "docker.io/library/traefik:v3.7.1"
/* Not kube-system: tools wait for all pods there, and an air-gapped site may lack the image. */
#define TRAEFIK_NAMESPACE "keelson-ingress"
/* The first release of the Gateway API that has all kinds that this Traefik watches. */
#define TRAEFIK_GATEWAY_API "1.5"

/* Writes YAML; nothing if neither is wanted. */
void traefik_write(FILE *to, bool ingress, bool gateway);

#endif
