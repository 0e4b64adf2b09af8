// The steps of a pod's start, in whole seconds as Kubernetes records them.
import type { EndpointSlice, KubeEvent, Pod } from "../api/types";
import { condition } from "./health";
import { statusesOf, statusOf } from "./pod";

/** A step that is done has no time `at` if the cluster no longer has a record of it. */
export interface Step {
    name: string;
    done: boolean;
    at?: number;
    detail?: string;
}

const seconds = (time?: string | null) => (time ? Math.floor(Date.parse(time) / 1000) : undefined);
const known = (times: (number | undefined)[]) => times.filter((time) => time !== undefined);
const earliest = (times: (number | undefined)[]) => (known(times).length ? Math.min(...known(times)) : undefined);
const whenAll = (times: (number | undefined)[]) => (times.includes(undefined) ? undefined : Math.max(...known(times)));

function endpointStep(pod: Pod, slices: EndpointSlice[], readyAt?: number): Step[] {
    const entry = (slice: EndpointSlice) => slice.endpoints?.find((endpoint) => endpoint.targetRef?.uid === pod.metadata.uid);
    const listing = slices.filter(entry);
    const serving = listing.filter((slice) => entry(slice)?.conditions?.ready !== false);
    // A slice records only its last write, and the time of the change that caused it.
    const writes = serving
        .filter(
            ({ metadata }) =>
                readyAt && seconds(metadata.annotations?.["endpoints.kubernetes.io/last-change-trigger-time"]) === readyAt,
        )
        .map(({ metadata }) => seconds(metadata.managedFields?.at(-1)?.time));
    const services = new Set(listing.map(({ metadata }) => metadata.labels?.["kubernetes.io/service-name"] ?? metadata.name));
    return listing.length
        ? [{ name: "In endpoints", done: serving.length > 0, at: earliest(writes), detail: [...services].join(", ") }]
        : [];
}

export function timeline(pod: Pod, events: KubeEvent[], slices: EndpointSlice[]): Step[] {
    const holds = (type: string) => condition(pod, type)?.status === "True";
    const since = (type: string) => (holds(type) ? seconds(condition(pod, type)?.lastTransitionTime) : undefined);
    const first = (reason: string, container?: string) => {
        const matching = events.filter(
            (e) => e.reason === reason && (!container || e.involvedObject.fieldPath === `spec.containers{${container}}`),
        );
        return earliest(matching.map((event) => seconds(event.firstTimestamp ?? event.eventTime)));
    };
    const firstStart = (name: string) => {
        const status = statusOf(pod, name);
        return status?.restartCount
            ? first("Started", name)
            : seconds((status?.state?.running ?? status?.state?.terminated)?.startedAt);
    };
    const names = pod.spec.containers.map((container) => container.name);
    const started = names.every((name) => firstStart(name) ?? statusOf(pod, name)?.restartCount);
    const startedAt = whenAll(names.map(firstStart));
    const pulledAt = whenAll(names.map((name) => first("Pulled", name)));
    // After a restart, the conditions no longer describe the first start.
    const restarted = statusesOf(pod).some((status) => status.restartCount > 0);
    const readyAt = restarted ? undefined : since("Ready");
    // The kubelet may report the sandbox late, but it pulls only once there is one.
    const sandboxAt = earliest([restarted ? undefined : since("PodReadyToStartContainers"), first("Pulling"), first("Pulled")]);
    const images = [...new Set(pod.spec.containers.map((container) => container.image))].join(", ");
    const init = { name: "Init containers", done: holds("Initialized"), at: since("Initialized") };
    return [
        { name: "Created", done: true, at: seconds(pod.metadata.creationTimestamp) },
        { name: "Scheduled", done: !!pod.spec.nodeName, at: since("PodScheduled"), detail: pod.spec.nodeName },
        { name: "Sandbox", done: started || restarted || !!sandboxAt, at: sandboxAt },
        ...(pod.spec.initContainers?.length ? [init] : []),
        { name: "Image", done: started || !!pulledAt, at: pulledAt, detail: images },
        { name: "Started", done: started, at: startedAt },
        ...(pod.status.phase === "Succeeded" ? [] : [{ name: "Ready", done: holds("Ready"), at: readyAt }]),
        ...endpointStep(pod, slices, readyAt),
    ];
}
