/* One component in a report: its health, memory and request counter. */
#ifndef KEELSON_DASHBOARD_TILE_H
#define KEELSON_DASHBOARD_TILE_H

#include "report.h"

#define MEMORY_SERIES "process_resident_memory_bytes"
#define CLIENT_SERIES "rest_client_requests_total"

/* Appends a component of which nothing is known. */
yyjson_mut_val *tile_add(yyjson_mut_val *list, const char *kind, const char *name);
void tile_health(yyjson_mut_val *tile, bool is_ok, const char *problem);
void tile_unknown(yyjson_mut_val *tile, const char *why);
/* From a health endpoint. A refusal says nothing about health. */
void tile_probe(yyjson_mut_val *tile, struct answer a);
/* From the Ready condition of a pod or node. */
void tile_ready(yyjson_mut_val *tile, yyjson_mut_val *object);
/* From a page of metrics, whose first series are memory and requests. */
void tile_metrics(yyjson_mut_val *tile, struct answer a);
/* A negative number becomes null. */
void tile_number(yyjson_mut_val *tile, const char *name, double number);

#endif
