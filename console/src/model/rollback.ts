// A workload's revisions, and the patch with which `kubectl rollout undo` returns to one.
import type { KubeObject, PodTemplate } from "../api/types";
import { controllerOf } from "./workload";

/** A ReplicaSet or a ControllerRevision. */
export interface Revision extends KubeObject {
    spec?: { template: PodTemplate };
    revision?: bigint;
    data?: { spec?: { template?: PodTemplate } };
}

// These annotations describe the Deployment as it is now. All others return with the revision.
const KEPT = [
    "kubectl.kubernetes.io/last-applied-configuration",
    "deprecated.deployment.rollback.to",
    ...["revision", "revision-history", "desired-replicas", "max-replicas"].map((name) => `deployment.kubernetes.io/${name}`),
];

export const numberOf = ({ revision, metadata }: Revision) =>
    Number(revision ?? metadata.annotations?.["deployment.kubernetes.io/revision"] ?? 0);
export const imagesOf = ({ spec, data }: Revision) =>
    (spec ?? data?.spec)?.template?.spec.containers.map(({ image }) => image) ?? [];

/** The newest comes first. */
export const revisionsOf = (uid: string, all: Revision[]) =>
    all.filter((each) => controllerOf(each)?.uid === uid && !isNaN(numberOf(each))).sort((a, b) => numberOf(b) - numberOf(a));

export function undoPatch(workload: KubeObject, revision: Revision) {
    if (!revision.spec) return { patch: "strategic-merge", body: revision.data } as const;
    const template = structuredClone(revision.spec.template);
    delete template.metadata.labels?.["pod-template-hash"];
    const annotations = ({ metadata }: KubeObject, kept: boolean) =>
        Object.entries(metadata.annotations ?? {}).filter(([name]) => KEPT.includes(name) === kept);
    const value = Object.fromEntries([...annotations(workload, true), ...annotations(revision, false)]);
    const body = [
        { op: "replace", path: "/spec/template", value: template },
        { op: "add", path: "/metadata/annotations", value },
    ];
    return { patch: "json", body } as const;
}
