// Which pods a workload or a Service has.
import type { KubeObject, Selector, Strings, Workload } from "../api/types";

const WITH_MAP = ["services", "replicationcontrollers"];
const WITH_SELECTOR = ["deployments.apps", "statefulsets.apps", "daemonsets.apps", "replicasets.apps", "jobs.batch"];

/** The workloads that have rollouts, and the resources that hold their revisions. */
export const REVISIONS: Partial<Strings> = {
    "deployments.apps": "replicasets",
    "statefulsets.apps": "controllerrevisions",
    "daemonsets.apps": "controllerrevisions",
};

function selectorText({ matchLabels = {}, matchExpressions = [] }: Selector) {
    const expressions = matchExpressions.map(({ key, operator, values = [] }) =>
        operator === "Exists"
            ? key
            : operator === "DoesNotExist"
              ? `!${key}`
              : `${key} ${operator.toLowerCase()} (${values.join()})`,
    );
    return [...Object.entries(matchLabels).map((pair) => pair.join("=")), ...expressions].join();
}

/** As for `kubectl -l`. It is empty for an object that selects no pods. */
export function podSelector(id: string, object: KubeObject) {
    const selector = (object as { spec?: { selector?: object } }).spec?.selector ?? {};
    return selectorText(WITH_MAP.includes(id) ? { matchLabels: selector as Strings } : WITH_SELECTOR.includes(id) ? selector : {});
}

export const controllerOf = ({ metadata }: KubeObject) => metadata.ownerReferences?.find((owner) => owner.controller);

export const podCounts = ({ spec, status }: Workload) => ({
    wanted: spec.replicas ?? status?.desiredNumberScheduled ?? 0,
    present: status?.replicas ?? status?.currentNumberScheduled ?? 0,
});
