#include "kube/node/proxy/fate.h"

enum proxy_fate
proxy_fate_of(enum proxy_protocol protocol, bool is_wanted, uint32_t weight, uint32_t n_connections)
{
    if (is_wanted) {
        return weight > 0 ? PROXY_FATE_STAY : PROXY_FATE_WAKE;
    }
    if (protocol != PROXY_TCP || n_connections == 0) {
        return PROXY_FATE_GO;
    }
    return weight > 0 ? PROXY_FATE_DRAIN : PROXY_FATE_STAY;
}
