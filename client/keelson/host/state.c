#include "state.h"

#include <arpa/inet.h>
#include <errno.h>

#include "files.h"
#include "paths.h"

static void host_read_fields(struct host *h)
{
    h->name = json_str(h->machine, "name");
    h->address = json_str(h->machine, "address");
    h->is_server = kube_json_get_bool(h->machine, "controlPlane");
}

static yyjson_mut_val *read_object(const char *path)
{
    struct kvs_view text = files_read(path);
    yyjson_mut_val *object = text.data == NULL ? NULL : json_parse(text);

    if (text.data == NULL && errno == ENOENT) {
        (void)fail("this machine is not part of a cluster; see keelson init and keelson join");
    } else if (text.data == NULL) {
        (void)fail("cannot read %s: %s", path, strerror(errno));
    } else if (!yyjson_mut_is_obj(object)) {
        (void)fail("%s is damaged: it is not a JSON object", path);
        return NULL;
    }
    return object;
}

bool host_load(struct host *h)
{
    h->machine = read_object(HOST_MACHINE);
    h->cluster = h->machine == NULL ? NULL : read_object(HOST_CLUSTER);
    host_read_fields(h);
    return h->cluster != NULL;
}

bool host_save(struct host *h)
{
    host_read_fields(h);
    return files_write(HOST_CLUSTER, view_str(json_text(h->cluster)), 0600) &&
           files_write(HOST_MACHINE, view_str(json_text(h->machine)), 0600);
}

const char *host_service_address(const struct host *h, unsigned n)
{
    const char *range = json_str(h->cluster, "serviceCIDR");
    char text[INET_ADDRSTRLEN] = "";
    struct in_addr address = {0};

    (void)inet_pton(AF_INET, text_of(view_make(range, strcspn(range, "/"))), &address);
    address.s_addr = htonl(ntohl(address.s_addr) + n);
    (void)inet_ntop(AF_INET, &address, text, sizeof text);
    return textf("%s", text);
}

const char *host_program(const char *name)
{
    const char *runtime = textf(HOST_CURRENT "/libexec/keelson/%s", name);

    return files_exists(runtime) ? runtime : textf(HOST_CURRENT "/bin/%s", name);
}
