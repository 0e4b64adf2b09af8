/* Answers of runtimes and storage drivers: any bytes are refused, or give a valid message, all of
 * which can be read. The first byte chooses the method. */
#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/node/kubelet/cri/method.h"
#include "kube/node/kubelet/csi/message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_answer(const struct pbc_method *method, struct kvs_view bytes)
{
    const ProtobufCMessageDescriptor *type = pbc_method_types(method)->output;
    ARENA(arena);
    BUF(again);
    void *message;

    message = pbc_unpack(&arena, type, bytes);
    if (message != NULL) {
        pbc_pack(&again, type, message); /* reads every byte */
        kvs_assert(protobuf_c_message_check(message));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0) {
        size_t at = data[0] % (CRI_METHOD_COUNT + CSI_METHOD_COUNT);

        fuzz_answer(at < CRI_METHOD_COUNT ? &cri_methods[at] : &csi_methods[at - CRI_METHOD_COUNT],
                    view_make(data + 1, size - 1));
    }
    return 0;
}
