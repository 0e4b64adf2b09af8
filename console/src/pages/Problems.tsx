// What is wrong in the cluster, from the store upwards.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { listPath, SLICES } from "../api/discovery";
import { keyOf, type List } from "../api/follow";
import { type Loaded, useList } from "../api/hooks";
import { codeOf } from "../api/http";
import type { Claim, Component, EndpointSlice, KubeNode, KubeObject, Row, Service, StoreStatus, Workload } from "../api/types";
import { bytes, count } from "../model/format";
import { groupBy } from "../model/group";
import { conditionsOf, conditionTone, rowStatus, type Tone, toneOf } from "../model/health";
import { lacksEndpoints, SERVICE_LABEL } from "../model/service";
import { podCounts } from "../model/workload";
import { link, objectLink, useParams } from "../route";
import { Badge, Card } from "../ui/parts";
import { Notice } from "../ui/states";
import { ClaimReason, isUnbound, MissingReason, PodReason, ServiceReason } from "../workload/reasons";
import { type Architecture, TITLES } from "./Diagram";

interface Problem {
    subject: string;
    status: string;
    tone: Tone;
    reason: ComponentChildren;
    href?: () => string;
}

const useAll = <T extends KubeObject = Workload>(apiVersion: string, plural: string) =>
    useList<T>({ path: listPath({ apiVersion, plural, namespaced: true }, useParams().ns) });

const failing = (components: Component[] = []) =>
    components
        .filter(({ health }) => health === "failing")
        .map(({ kind, name, reason }): Problem => ({ subject: `${TITLES[kind]} ${name}`, status: "Failing", tone: "bad", reason }));

export function storeProblems({ data, error }: Loaded<StoreStatus>): Problem[] {
    const problem = (status: string, reason: string, tone: Tone = "bad") => ({
        subject: "Store",
        status,
        tone,
        reason,
        href: () => link("/store"),
    });
    if (error || !data) return error && codeOf(error) === 502 ? [problem("Unreachable", error.message)] : [];
    return [
        ...(data.alarms ?? []).map(({ member, alarm }) =>
            problem(alarm, `Member ${member} has raised this alarm. The store refuses writes.`),
        ),
        ...failing(data.members),
        ...data.members.flatMap(({ name, sizeBytes: size, quotaBytes: quota }) =>
            size && quota && size >= 0.8 * quota
                ? problem("Nearly full", `Member ${name} uses ${bytes(size)} of ${bytes(quota)}.`, "warn")
                : [],
        ),
    ];
}

function badConditions(kind: string, id: string, objects: KubeObject[], except?: string) {
    return objects.flatMap((object): Problem[] => {
        const bad = conditionsOf(object).find((condition) => condition.type !== except && conditionTone(condition) === "bad");
        if (!bad) return [];
        const subject = `${kind} ${keyOf(object).replace(/^\//, "")}`;
        const status = bad.status === "True" ? bad.type : `Not${bad.type}`;
        return [{ subject, status, tone: "bad", reason: bad.message ?? bad.reason, href: () => objectLink(id, object.metadata) }];
    });
}

function podProblems(pods: List<Row>) {
    return pods.items.flatMap((row): Problem[] => {
        const status = rowStatus(pods, row);
        // The deletion timestamp is the end of the grace period.
        const deadline = Date.parse(row.metadata.deletionTimestamp ?? "");
        if (status === "Running" || status === "Completed" || deadline + 10_000 > Date.now()) return [];
        const reason = deadline ? (
            `Its deletion waits for ${row.metadata.finalizers?.join(", ") ?? "the kubelet"}.`
        ) : (
            <PodReason pod={row} />
        );
        return [
            {
                subject: `Pod ${keyOf(row)}`,
                status,
                tone: toneOf(status) === "bad" ? "bad" : "warn",
                reason,
                href: () => objectLink("pods", row.metadata),
            },
        ];
    });
}

const warning = (kind: string, id: string, object: KubeObject, status: string, reason: ComponentChildren): Problem => ({
    subject: `${kind} ${keyOf(object)}`,
    status,
    tone: "warn",
    reason,
    href: () => objectLink(id, object.metadata),
});

function serviceProblems(services: Service[], slices: List<EndpointSlice>) {
    if (slices.loading || slices.error || slices.truncated) return [];
    const byService = groupBy(
        slices.items,
        ({ metadata }) => `${metadata.namespace ?? ""}/${metadata.labels?.[SERVICE_LABEL] ?? ""}`,
    );
    return services
        .filter((service) => lacksEndpoints(service, byService.get(keyOf(service))))
        .map((service) => warning("Service", "services", service, "No endpoints", <ServiceReason service={service} />));
}

const claimProblem = (claim: Claim) =>
    warning("Claim", "persistentvolumeclaims", claim, claim.status?.phase ?? "", <ClaimReason claim={claim} />);

/** These kinds have no condition for pods that cannot be created. */
function missingPods(kind: string, id: string, objects: Workload[]) {
    return objects.flatMap((object): Problem[] => {
        const { present, wanted } = podCounts(object);
        if (present >= wanted || object.metadata.deletionTimestamp) return [];
        return [warning(kind, id, object, `${present}/${wanted} pods`, <MissingReason workload={object} />)];
    });
}

/** Without `nodes`, the user sees only a namespace. */
export function Problems({ store, control, agents, nodes, pods }: Architecture & { nodes?: List<KubeNode>; pods: List<Row> }) {
    const deployments = useAll("apps/v1", "deployments");
    const statefulsets = useAll("apps/v1", "statefulsets");
    const daemonsets = useAll("apps/v1", "daemonsets");
    const jobs = useAll("batch/v1", "jobs");
    const services = useAll<Service>("v1", "services");
    const endpointslices = useAll<EndpointSlice>(SLICES.apiVersion, SLICES.plural);
    const claims = useAll<Claim>("v1", "persistentvolumeclaims");
    const lists = { ...(nodes && { nodes }), deployments, statefulsets, daemonsets, jobs, pods, services, endpointslices, claims };
    const [limit, setLimit] = useState(8);
    const problems = [
        ...storeProblems(store),
        ...[control, ...(agents?.values() ?? [])].flatMap(({ data }) => failing(data?.components)),
        ...badConditions("Node", "nodes", nodes?.items ?? []),
        ...badConditions("Deployment", "deployments.apps", deployments.items, "Available"), // its pods explain that better
        ...badConditions("Job", "jobs.batch", jobs.items),
        ...missingPods("StatefulSet", "statefulsets.apps", statefulsets.items),
        ...missingPods("DaemonSet", "daemonsets.apps", daemonsets.items),
        ...claims.items.filter(isUnbound).map(claimProblem),
        ...podProblems(pods),
        ...serviceProblems(services.items, endpointslices),
    ].sort((a, b) => Number(b.tone === "bad") - Number(a.tone === "bad"));
    const sources: Record<string, { error?: Error; truncated?: boolean }> = { components: control, ...lists };
    const gaps = Object.entries(sources).flatMap(([name, { error, truncated }]) =>
        error ? `${name} (${codeOf(error) === 403 ? "forbidden" : "unavailable"})` : truncated ? `some ${name} (too many)` : [],
    );
    const loading = Object.values(lists).some((list) => list.loading) || !control.data || !agents || !(store.data ?? store.error);
    if (!problems.length && !gaps.length)
        return (
            <Notice
                tone={loading ? "plain" : "good"}
                title={loading ? "Checking…" : `No problems found${nodes ? "" : " in this namespace"}`}
            />
        );
    const more = problems.length > limit && (
        <button class="bare link" onClick={() => setLimit(limit + 10)}>
            Show more of {count(problems.length)}
        </button>
    );
    return (
        <Card title="Needs attention" aside={more}>
            {gaps.length > 0 && (
                <Notice tone="warn" title="Not checked">
                    {gaps.join(", ")}
                </Notice>
            )}
            <ul class="problems">
                {problems.slice(0, limit).map(({ subject, status, tone, reason, href }) => (
                    <li key={subject + status}>
                        <Badge text={status} tone={tone} />
                        <a href={href?.()}>{subject}</a>
                        <span class="muted">{reason}</span>
                    </li>
                ))}
            </ul>
        </Card>
    );
}
