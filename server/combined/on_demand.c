/* Stands in for the libraries that an idle server does not use, and loads them on demand. */
#include <crypt.h>
#include <dlfcn.h>
#include <glib.h>
#include <nftables/libnftables.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>

#define REAL(library, name) ((__typeof__(&(name)))find(library, #name))

static void *require(void *found)
{
    if (found == NULL) {
        (void)fprintf(stderr, "the installation is incomplete: %s\n", dlerror());
        abort();
    }
    return found;
}

static void *find(void *library, const char *name)
{
    return require(dlsym(library, name));
}

/* --- libcrypt, for the passwords of the store's users ----------------------------------------- */

static void *libcrypt(void)
{
    return require(dlopen("libcrypt.so.1", RTLD_NOW | RTLD_NODELETE));
}

char *crypt_rn(const char *phrase, const char *setting, void *data, int size)
{
    return REAL(libcrypt(), crypt_rn)(phrase, setting, data, size);
}

char *crypt_gensalt_rn(const char *prefix,
                       unsigned long count,
                       const char *rbytes,
                       int nrbytes,
                       char *output,
                       int output_size)
{
    return REAL(libcrypt(), crypt_gensalt_rn)(prefix, count, rbytes, nrbytes, output, output_size);
}

/* --- GLib, for time zones --------------------------------------------------------------------- */

static void *glib(void)
{
    static _Thread_local void *library;

    if (library == NULL) {
        library = require(dlopen("libglib-2.0.so.0", RTLD_NOW));
    }
    return library;
}

GTimeZone *g_time_zone_new_identifier(const gchar *identifier)
{
    return REAL(glib(), g_time_zone_new_identifier)(identifier);
}

GTimeZone *g_time_zone_new_utc(void)
{
    return REAL(glib(), g_time_zone_new_utc)();
}

void g_time_zone_unref(GTimeZone *tz)
{
    REAL(glib(), g_time_zone_unref)(tz);
}

gint g_time_zone_find_interval(GTimeZone *tz, GTimeType type, gint64 time_)
{
    return REAL(glib(), g_time_zone_find_interval)(tz, type, time_);
}

gint32 g_time_zone_get_offset(GTimeZone *tz, gint interval)
{
    return REAL(glib(), g_time_zone_get_offset)(tz, interval);
}

/* --- ISA-L, for compressed answers ------------------------------------------------------------ */

#ifdef GZIP_WITH_ISAL
#include <isa-l/igzip_lib.h>

static void *isal(void)
{
    static _Thread_local void *library;

    if (library == NULL) {
        library = require(dlopen("libisal.so.2", RTLD_NOW));
    }
    return library;
}

void isal_deflate_init(struct isal_zstream *stream)
{
    REAL(isal(), isal_deflate_init)(stream);
}

int isal_deflate(struct isal_zstream *stream)
{
    return REAL(isal(), isal_deflate)(stream);
}
#endif

/* --- SQLite, for keelson migrate -------------------------------------------------------------- */

static void *sqlite(void)
{
    return require(dlopen("libsqlite3.so.0", RTLD_NOW | RTLD_NODELETE));
}

int sqlite3_open(const char *filename, sqlite3 **ppDb)
{
    return REAL(sqlite(), sqlite3_open)(filename, ppDb);
}

int sqlite3_close(sqlite3 *db)
{
    return REAL(sqlite(), sqlite3_close)(db);
}

const char *sqlite3_errmsg(sqlite3 *db)
{
    return REAL(sqlite(), sqlite3_errmsg)(db);
}

int sqlite3_prepare_v2(
    sqlite3 *db, const char *zSql, int nByte, sqlite3_stmt **ppStmt, const char **pzTail)
{
    return REAL(sqlite(), sqlite3_prepare_v2)(db, zSql, nByte, ppStmt, pzTail);
}

int sqlite3_step(sqlite3_stmt *pStmt)
{
    return REAL(sqlite(), sqlite3_step)(pStmt);
}

int sqlite3_finalize(sqlite3_stmt *pStmt)
{
    return REAL(sqlite(), sqlite3_finalize)(pStmt);
}

const void *sqlite3_column_blob(sqlite3_stmt *pStmt, int iCol)
{
    return REAL(sqlite(), sqlite3_column_blob)(pStmt, iCol);
}

int sqlite3_column_bytes(sqlite3_stmt *pStmt, int iCol)
{
    return REAL(sqlite(), sqlite3_column_bytes)(pStmt, iCol);
}

sqlite3_int64 sqlite3_column_int64(sqlite3_stmt *pStmt, int iCol)
{
    return REAL(sqlite(), sqlite3_column_int64)(pStmt, iCol);
}

/* --- libnftables, for as long as a context exists. A context stays on its thread. ------------- */

static _Thread_local void *nftables;

struct nft_ctx *nft_ctx_new(uint32_t flags)
{
    nftables = require(dlopen("libnftables.so.1", RTLD_NOW));
    return REAL(nftables, nft_ctx_new)(flags);
}

void nft_ctx_free(struct nft_ctx *ctx)
{
    REAL(nftables, nft_ctx_free)(ctx);
    (void)dlclose(nftables);
}

int nft_ctx_buffer_error(struct nft_ctx *ctx)
{
    return REAL(nftables, nft_ctx_buffer_error)(ctx);
}

int nft_ctx_buffer_output(struct nft_ctx *ctx)
{
    return REAL(nftables, nft_ctx_buffer_output)(ctx);
}

const char *nft_ctx_get_error_buffer(struct nft_ctx *ctx)
{
    return REAL(nftables, nft_ctx_get_error_buffer)(ctx);
}

const char *nft_ctx_get_output_buffer(struct nft_ctx *ctx)
{
    return REAL(nftables, nft_ctx_get_output_buffer)(ctx);
}

void nft_ctx_output_set_flags(struct nft_ctx *ctx, unsigned int flags)
{
    REAL(nftables, nft_ctx_output_set_flags)(ctx, flags);
}

void nft_ctx_set_dry_run(struct nft_ctx *ctx, bool dry)
{
    REAL(nftables, nft_ctx_set_dry_run)(ctx, dry);
}

int nft_run_cmd_from_buffer(struct nft_ctx *nft, const char *buf)
{
    return REAL(nftables, nft_run_cmd_from_buffer)(nft, buf);
}
