/* LD_PRELOAD for a server: the name rebinding.invalid has the address $KEELSON_FIRST_ADDRESS when
 * it is first looked up, and 127.0.0.1 from then on. */
#include <dlfcn.h>
#include <netdb.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

__attribute__((visibility("default"))) int getaddrinfo(const char *name,
                                                       const char *service,
                                                       const struct addrinfo *req,
                                                       struct addrinfo **pai)
{
    static atomic_uint n_lookups;
    __typeof__(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");

    if (name != NULL && strcmp(name, "rebinding.invalid") == 0) {
        name = n_lookups++ == 0 ? getenv("KEELSON_FIRST_ADDRESS") : "127.0.0.1";
    }
    return real(name, service, req, pai);
}
