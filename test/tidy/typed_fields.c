/* Compiles as it is. With each value of MISTAKE, the compiler must reject it (CMakeLists.txt). */
#include "kube/object/json/fields.h"

bool is_privileged(struct corev1_pod pod);

bool is_privileged(struct corev1_pod pod)
{
    FIELD_EACH(container, pod, spec, containers) {
#if !defined(MISTAKE)
        return FIELD_IS_TRUE(container, securityContext, privileged);
#elif MISTAKE == 1
        return FIELD_IS_TRUE(container, securityContext, priviledged);
#elif MISTAKE == 2
        return FIELD_IS_TRUE(pod, spec, securityContext, privileged);
#elif MISTAKE == 3
        return FIELD_IS_TRUE(container, securityContext, runAsUser);
#endif
    }
    return false;
}
