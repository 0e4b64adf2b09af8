import { listPath, metricsOf, NODES, objectPath, PODS } from "../api/discovery";
import { useGet, useList } from "../api/hooks";
import type { KubeNode, Metrics, Pod } from "../api/types";
import { bytes, compareText, contains, cores, count, quantity, sum } from "../model/format";
import { condition } from "../model/health";
import { requested } from "../model/pod";
import { link, objectLink, useParams } from "../route";
import { Filters } from "../ui/Filters";
import { Badge, Heading, Meter, usePage } from "../ui/parts";
import { Failure, ListState } from "../ui/states";

export const isReady = (node: KubeNode) => condition(node, "Ready")?.status === "True";

export const unreadyFirst = (nodes: KubeNode[]) =>
    [...nodes].sort((a, b) => Number(isReady(a)) - Number(isReady(b)) || compareText(a.metadata.name, b.metadata.name));

export const NodeTitle = ({ node }: { node: KubeNode }) => (
    <header>
        <h3 class="clip">
            <a href={objectLink("nodes", node.metadata)}>{node.metadata.name}</a>
        </h3>
        <div class="bar end">
            {node.spec.unschedulable && <Badge text="Cordoned" tone="warn" />}
            <Badge text={isReady(node) ? "Ready" : "NotReady"} />
        </div>
    </header>
);

export function NodeResources({ node }: { node: KubeNode }) {
    const fields = `spec.nodeName=${node.metadata.name},status.phase!=Succeeded,status.phase!=Failed`;
    const list = useList<Pod>({ path: listPath(PODS), fields });
    const metrics = useGet<Metrics>(objectPath(metricsOf(NODES), node.metadata), 10_000);
    const pods = list.loading || list.error ? undefined : list.items;
    const usage = metrics.error ? undefined : metrics.data?.usage;
    const allocatable = (key: string) => quantity(node.status.allocatable?.[key]);
    const meters = (name: string, key: string, format: typeof bytes) => (
        <>
            <Meter
                name={`${name} requested`}
                value={pods && sum(pods.map((pod) => requested(pod, key)))}
                max={allocatable(key)}
                format={format}
            />
            <Meter name={`${name} used`} value={usage && quantity(usage[key])} max={allocatable(key)} format={format} />
        </>
    );
    return (
        <>
            <Failure error={list.error} />
            {meters("CPU", "cpu", cores)}
            {meters("Memory", "memory", bytes)}
            <Meter name="Pods" value={pods?.length} max={allocatable("pods")} format={count} />
            {node.spec.taints && (
                <div>
                    {node.spec.taints.map(({ key, effect }) => (
                        <span class="chip" title="Taint">
                            {key}:{effect}
                        </span>
                    ))}
                </div>
            )}
        </>
    );
}

export function Nodes() {
    const { q, labels } = useParams();
    const list = useList<KubeNode>({ path: listPath(NODES), labels });
    const { shown, pager } = usePage(unreadyFirst(list.items.filter((node) => contains(node.metadata.name, q))), 12);
    return (
        <>
            <Heading title="Nodes" badge={list.items.length > 0 && <Badge text={count(list.items.length)} />}>
                <a class="button" href={link("/r/nodes")}>
                    As a table
                </a>
            </Heading>
            <Filters namespaced={false}>{pager}</Filters>
            <ListState list={list} shown={shown.length} empty="No nodes found." />
            <div class="cards">
                {shown.map((node) => (
                    <section class="card" key={node.metadata.uid} aria-label={node.metadata.name}>
                        <NodeTitle node={node} />
                        <small class="muted clip">
                            {["kubeletVersion", "containerRuntimeVersion"]
                                .flatMap((key) => node.status.nodeInfo?.[key] || [])
                                .join(" · ")}
                        </small>
                        <NodeResources node={node} />
                    </section>
                ))}
            </div>
        </>
    );
}
