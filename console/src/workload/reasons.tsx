// Why an object does not work, in a sentence. Each reads what it needs, so only the reasons on screen cost requests.
import { useCallback } from "preact/hooks";
import { EVENTS, listPath, objectPath, PODS } from "../api/discovery";
import { useGet, useLoad } from "../api/hooks";
import { get, withQuery } from "../api/http";
import type { Claim, KubeEvent, KubeObject, Pod, Service } from "../api/types";
import { isFinished, isPodReady, newestFirst, trouble } from "../model/pod";
import { targetOf } from "../model/service";
import { podSelector } from "../model/workload";

const EVERY_MS = 5000;

const eventsPath = ({ metadata }: KubeObject) =>
    withQuery(listPath(EVENTS, metadata.namespace), { fieldSelector: `involvedObject.uid=${metadata.uid}` });
const useEvents = (object: KubeObject) =>
    newestFirst(useGet<{ items: KubeEvent[] }>(eventsPath(object), EVERY_MS).data?.items ?? []);
const isWarning = ({ type }: KubeEvent) => type === "Warning";

export function PodReason({ pod }: { pod: KubeObject }) {
    const path = objectPath(PODS, pod.metadata);
    const events = eventsPath(pod);
    const load = useCallback(
        async (signal: AbortSignal) => {
            const { items } = await get<{ items: KubeEvent[] }>(events, { signal }).catch(() => ({ items: [] }));
            return trouble(await get<Pod>(path, { signal }), items);
        },
        [path, events],
    );
    const { data, error } = useLoad(load, EVERY_MS);
    return <>{data ?? error?.message}</>;
}

export const MissingReason = ({ workload }: { workload: KubeObject }) => (
    <>{useEvents(workload).find(isWarning)?.message ?? "Some of its pods have not been created."}</>
);

export const isUnbound = ({ status }: Claim) => status?.phase === "Pending" || status?.phase === "Lost";

export function ClaimReason({ claim }: { claim: Claim }) {
    const events = useEvents(claim);
    const { volumeName, storageClassName } = claim.spec;
    const wanted = volumeName
        ? `the volume ${volumeName}`
        : `a volume ${storageClassName ? `of the class ${storageClassName}` : "without a class"}`;
    return <>{(events.find(isWarning) ?? events[0])?.message ?? `Waiting for ${wanted}.`}</>;
}

function SelectorReason({ service, labelSelector }: { service: Service; labelSelector: string }) {
    const { data, error } = useGet<{ items: Pod[] }>(
        withQuery(listPath(PODS, service.metadata.namespace), { labelSelector }),
        EVERY_MS,
    );
    if (!data) return <>{error?.message}</>;
    const pods = data.items.filter((pod) => !isFinished(pod) && !pod.metadata.deletionTimestamp);
    if (!pods[0])
        return <>{data.items.length ? "Its pods have ended or are being deleted." : `No pod has the labels ${labelSelector}.`}</>;
    const ready = pods.filter(isPodReady);
    if (!ready.length)
        return (
            <>
                None of its pods is ready. {pods[0].metadata.name}: <PodReason pod={pods[0]} />
            </>
        );
    const unknown = service.spec.ports?.find((port) => !ready.some((pod) => targetOf(port, pod)));
    return (
        <>{unknown ? `No ready pod has a port named ${unknown.targetPort ?? ""}.` : "Waiting for the EndpointSlice controller."}</>
    );
}

export function ServiceReason({ service }: { service: Service }) {
    const labels = podSelector("services", service);
    return labels ? (
        <SelectorReason service={service} labelSelector={labels} />
    ) : (
        <>It has no selector, and no EndpointSlice has a ready address for each of its ports.</>
    );
}
