/* Defaults of flow schemas and priority levels. */
#include "kube/object/kinds/strategy_int.h"

/* Go's types cannot tell 0 from absent here. */
static void default_count(struct kube_edit *e, yyjson_mut_val *object, const char *name, int count)
{
    if (object != NULL && kube_json_get_int(object, name, 0) == 0) {
        edit_int(e, object, name, count);
    }
}

void flow_schema_default(struct kube_edit *e, yyjson_mut_val *object)
{
    default_count(e, kube_json_get(object, "spec"), "matchingPrecedence", 1000);
}

void priority_level_default(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    yyjson_mut_val *limited = kube_json_get(spec, "limited");
    yyjson_mut_val *exempt = kube_json_get(spec, "exempt");
    yyjson_mut_val *queuing = kube_json_get(kube_json_get(limited, "limitResponse"), "queuing");

    if (yyjson_mut_is_obj(limited)) {
        edit_default_int(e, limited, "nominalConcurrencyShares", 30);
        edit_default_int(e, limited, "lendablePercent", 0);
    }
    if (yyjson_mut_is_obj(exempt)) {
        edit_default_int(e, exempt, "nominalConcurrencyShares", 0);
        edit_default_int(e, exempt, "lendablePercent", 0);
    }
    if (yyjson_mut_is_obj(queuing)) {
        default_count(e, queuing, "handSize", 8);
        default_count(e, queuing, "queues", 64);
        default_count(e, queuing, "queueLengthLimit", 50);
    }
}
