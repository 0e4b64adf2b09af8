// The pods of a workload or Service, and what keeps it from working.
import { useMemo } from "preact/hooks";
import { listPath, PODS, REPLICA_SETS, SLICES } from "../api/discovery";
import type { List } from "../api/follow";
import { useList, useLists } from "../api/hooks";
import type { EndpointSlice, KubeObject, Row, Service, Workload } from "../api/types";
import { count } from "../model/format";
import { groupBy } from "../model/group";
import { condition, conditionsOf, conditionTone, rowStatus, toneOf } from "../model/health";
import { lacksEndpoints, SERVICE_LABEL } from "../model/service";
import { controllerOf, podCounts, podSelector } from "../model/workload";
import type { Subject } from "../object/ObjectPage";
import { useUsageColumns } from "../pod/usage";
import { objectLink } from "../route";
import { Card } from "../ui/parts";
import { ResourceTable } from "../ui/ResourceTable";
import { Notice } from "../ui/states";
import { MissingReason, PodReason, ServiceReason } from "./reasons";

/** Selectors can overlap, so a workload has only the pods that it controls, as far as the user can see that. */
export function usePodsOf<T extends KubeObject>({ resource: { id }, object }: Subject, form?: "table"): List<T> {
    const { namespace, uid } = object.metadata;
    const labels = podSelector(id, object);
    const pods = useList<T>({ path: listPath(PODS, namespace), labels, form });
    const [sets] = useLists(
        id === "deployments.apps" ? [{ path: listPath(REPLICA_SETS, namespace), labels, form: "metadata" }] : [],
    );
    return useMemo(() => {
        if (id === "services" || sets?.error) return pods;
        const owners = sets?.items.filter((set) => controllerOf(set)?.uid === uid).map((set) => set.metadata.uid) ?? [uid];
        const items = pods.items.filter((pod) => owners.includes(controllerOf(pod)?.uid ?? ""));
        return { ...pods, items, loading: pods.loading || !!sets?.loading };
    }, [id, uid, pods, sets]);
}

function WorkloadTrouble({ workload, pods, isJob }: { workload: Workload; pods: List<Row>; isJob: boolean }) {
    if (condition(workload, "Complete")?.status === "True") return null;
    const { spec, status } = workload;
    const { present, wanted } = podCounts(workload);
    const held = spec.paused ? "Its rollout is paused." : spec.suspend && "It is suspended.";
    const failures = conditionsOf(workload).filter((each) => each.type !== "Available" && conditionTone(each) === "bad");
    const hasEnough = !isJob && (status?.readyReplicas ?? status?.numberReady ?? 0) >= wanted;
    // Pods that have ended stay listed after they were replaced.
    const suspects = hasEnough && present === wanted ? [] : pods.items.filter((row) => !row.metadata.deletionTimestamp);
    const groups = [...groupBy(suspects, (row) => rowStatus(pods, row))].filter(
        ([state]) => state !== "Running" && state !== "Completed",
    );
    const isMissing =
        !failures.length && !held && (isJob ? !status?.active && !pods.loading && !pods.items.length : present < wanted);
    if (!failures.length && !groups.length && !isMissing)
        return held ? (
            <Notice tone="plain" title="On hold">
                {held}
            </Notice>
        ) : null;
    const title = isJob ? "Why it is not complete" : hasEnough ? "Why its rollout is not complete" : "Why it is not ready";
    const isBad = failures.length > 0 || groups.some(([state]) => toneOf(state) === "bad");
    return (
        <Notice tone={isBad ? "bad" : "warn"} title={title}>
            <ul>
                {groups.slice(0, 5).map(([state, [pod, ...others]]) => (
                    <li key={state}>
                        <a href={objectLink("pods", pod.metadata)}>{pod.metadata.name}</a>
                        {others.length > 0 && ` and ${count(others.length)} more`}: <PodReason pod={pod} />
                    </li>
                ))}
                {failures.map(({ type, message, reason }) => (
                    <li key={type}>{message ?? reason}</li>
                ))}
                {isMissing && (
                    <li>
                        <MissingReason workload={workload} />
                    </li>
                )}
                {held && <li>{held}</li>}
            </ul>
        </Notice>
    );
}

export function ServiceTrouble({ service }: { service: Service }) {
    const { namespace, name } = service.metadata;
    const slices = useList<EndpointSlice>({ path: listPath(SLICES, namespace), labels: `${SERVICE_LABEL}=${name}` });
    if (slices.error) return <p class="muted">Its endpoints could not be checked: {slices.error.message}</p>;
    return !slices.loading && lacksEndpoints(service, slices.items) ? (
        <Notice tone="warn" title="Why it has no endpoints">
            <ServiceReason service={service} />
        </Notice>
    ) : null;
}

export function Pods({ resource, object }: Subject) {
    const pods = usePodsOf<Row>({ resource, object }, "table");
    const usage = useUsageColumns(pods, object.metadata.namespace, podSelector(resource.id, object));
    return (
        <>
            {resource.id !== "services" && (
                <WorkloadTrouble workload={object as Workload} pods={pods} isJob={resource.kind === "Job"} />
            )}
            <Card title="Pods">
                <ResourceTable id="pods" list={pods} namespaces={false} extra={usage} />
            </Card>
        </>
    );
}
