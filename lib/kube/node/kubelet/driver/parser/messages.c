#include "kube/node/kubelet/driver/parser/messages.h"

#include "base/view.h"
#include "rpc/rpc_status.h"

static bool is_redirect(const struct channel_message *m)
{
    const uint8_t *target = m->bytes.data;

    for (size_t i = 0; i < m->bytes.len; i++) {
        if (target[i] <= ' ' || target[i] > '~') {
            return false;
        }
    }
    return view_starts_with(m->bytes, "/") && m->bytes.len <= PARSED_BYTES_MAX &&
           (uint16_t)m->number != 0 && m->number < 2 * PARSED_LEFT_HOST_BIT;
}

bool parsed_is_valid(enum parse_question question, const struct channel_message *m)
{
    switch (m->type) {
    case PARSED_FAILED:
        return m->bytes.len <= PARSED_TEXT_MAX;
    case PARSED_STATUS:
        return question == PARSE_HTTP || (question == PARSE_GRPC && m->number < PARSED_GRPC_STATES);
    case PARSED_NO_TLS:
        return question == PARSE_HTTP;
    case PARSED_REDIRECT:
        return question == PARSE_HTTP && is_redirect(m);
    case PARSED_RPC_ERROR:
        return question == PARSE_GRPC && m->number < RPC_STATUS_COUNT &&
               m->bytes.len <= PARSED_TEXT_MAX;
    case PARSED_DATA:
        return question >= PARSE_LOG && question <= PARSE_MORE && m->number <= PARSED_ALL &&
               m->bytes.len <= (question == PARSE_LOG_END ? PARSED_LOG_END_MAX : PARSED_BYTES_MAX);
    default:
        return false;
    }
}
