/* What a container runtime gives keelson-cni: a configuration, with port mappings and the result of
 * an earlier ADD. The first byte chooses the command. It is refused with one of the specification's
 * codes, or its answer is JSON. */
#include <stdint.h>
#include <string.h>

#include "answer.h"
#include "base/assert.h"
#include "base/view.h"
#include "call.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_answer(const struct cni_call *call, const struct cni_fault *fault)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;
    BUF(answer);

    if (fault->code != 0) {
        answer_fault(call, fault, &answer);
    } else if (call->command == CNI_ADD) {
        answer_loopback(call, &answer);
    } else {
        answer_version(&answer);
    }
    kvs_assert(kube_json_read(buf_view(&answer), &limits, kube_json_heap(), &doc, NULL) == 0);
    yyjson_mut_doc_free(doc);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const commands[] = {"ADD", "DEL", "CHECK", "VERSION"};
    const struct kube_ip ip = {0};
    struct cni_environment environment = {
        .container = "c1", .netns = "/var/run/netns/c1", .interface = "eth0"};
    struct cni_fault fault = {0};
    struct cni_call call = {0};
    ARENA(arena);
    int code;

    if (size == 0) {
        return 0;
    }
    environment.command = commands[data[0] % 4];
    code = cni_call_read(&environment, view_make(data + 1, size - 1), &arena, &call, &fault);
    kvs_assert(code == fault.code && memchr(fault.msg, '\0', sizeof fault.msg) != NULL);
    if (code == 0 && call.command == CNI_DEL) { /* succeeds also with what ADD refuses */
        kvs_assert(call.was_never_added || (call.network != NULL && call.folder[0] == '/'));
    } else if (code == 0 && call.command != CNI_VERSION) {
        kvs_assert(call.version != NULL && (call.is_loopback || call.network != NULL));
        (void)answer_has(call.previous, &ip);
    }
    check_answer(&call, &fault);
    return 0;
}
