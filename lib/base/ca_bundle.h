/* The system's CAs. Packages bundle Debian's OpenSSL, which knows only Debian's path to them. */
#ifndef BASE_CA_BUNDLE_H
#define BASE_CA_BUNDLE_H

/* The file of CAs to load instead of OpenSSL's defaults. NULL if those apply: its directory
 * `default_dir` exists, $SSL_CERT_FILE or $SSL_CERT_DIR is set, or no such file is found. */
const char *ca_bundle_path(const char *default_dir);

#endif
