/* The texts of S3: credentials, signatures (version 4) and XML. Prints nothing. */
#ifndef CLUSTER_BACKUP_S3_TEXT_H
#define CLUSTER_BACKUP_S3_TEXT_H

#include "cluster/script/scratch.h"

/* Absent ones are "". */
struct s3_credentials {
    const char *id;
    const char *secret;
    const char *token;
};

struct s3_request {
    const char *method;
    const char *path;  /* escaped */
    const char *query; /* escaped, and sorted by name; each name has its "=" */
    struct kvs_view body;
    const char *range; /* "FIRST-LAST", or NULL */
};

/* Reads lines of AWS_ACCESS_KEY_ID=VALUE and so on, as a shell or AWS's tools would. Of several
 * profiles, "default" counts. */
struct s3_credentials s3_parse_credentials(const char *text);

/* Percent-encoding; the characters in `kept` stay. */
const char *s3_escape(const char *text, const char *kept);

/* The request's header fields, each with its line end. */
const char *s3_sign(const struct s3_request *r,
                    const struct s3_credentials *credentials,
                    const char *host,
                    const char *region,
                    int64_t now_s);

/* The text of the next element with this name; moves `*xml` past it. NULL if there is none. */
const char *s3_next_element(const char **xml, const char *name);
/* That of the first one; "" if there is none. */
const char *s3_element(const char *xml, const char *name);

#endif
