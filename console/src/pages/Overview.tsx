import { useCallback, useMemo } from "preact/hooks";
import { listPath, NODES, PODS } from "../api/discovery";
import { type Loaded, useGet, useList, useLoad } from "../api/hooks";
import { codeOf, get, toError, withQuery } from "../api/http";
import { mapPaced } from "../api/pace";
import type { Components, KubeNode, Row, StoreStatus } from "../api/types";
import { count } from "../model/format";
import { cell } from "../model/health";
import { link, useParams } from "../route";
import { NamespacePicker } from "../ui/Filters";
import { Heading, usePage } from "../ui/parts";
import { ListState } from "../ui/states";
import { Diagram } from "./Diagram";
import { WorkloadTree } from "./lists";
import { isReady, unreadyFirst } from "./Nodes";
import { Problems } from "./Problems";
import { Quotas } from "./Quotas";

/** The programs of each node, by its name. */
function useAgents(nodes: KubeNode[]) {
    const names = nodes.map((node) => node.metadata.name).join();
    const load = useCallback(
        async (signal: AbortSignal) => {
            const ask = (name: string): Promise<Loaded<Components>> =>
                get<Components>(withQuery("/console/node", { name }), { signal }).then(
                    (data) => ({ data }),
                    (error: unknown) => ({ error: toError(error) }),
                );
            return new Map(await mapPaced(names.split(",").filter(Boolean), async (name) => [name, await ask(name)] as const));
        },
        [names],
    );
    return useLoad(load, 3000).data;
}

export function Overview({ store }: { store: Loaded<StoreStatus> }) {
    const { ns } = useParams();
    const control = useGet<Components>("/console/components", 2000);
    const nodes = useList<KubeNode>({ path: listPath(NODES) });
    const pods = useList<Row>({ path: listPath(PODS, ns), form: "table", fields: "status.phase!=Succeeded" });
    const { shown, pager } = usePage(
        useMemo(() => unreadyFirst(nodes.items), [nodes]),
        12,
    );
    const agents = useAgents(shown);
    const isTenant = !!ns && codeOf(nodes.error) === 403;
    const running = pods.items.filter((row) => cell(pods, row, "Status") === "Running");
    return (
        <>
            <Heading title="Overview">
                {nodes.items.length > 0 && (
                    <a class="total" href={link("/nodes")}>
                        <b>
                            {count(nodes.items.filter(isReady).length)}/{count(nodes.items.length)}
                        </b>{" "}
                        nodes ready
                    </a>
                )}
                {pods.items.length > 0 && !pods.truncated && (
                    <a class="total" href={link("/r/pods")}>
                        <b>
                            {count(running.length)}/{count(pods.items.length)}
                        </b>{" "}
                        pods running
                    </a>
                )}
                <NamespacePicker />
            </Heading>
            <Problems store={store} control={control} agents={agents} nodes={isTenant ? undefined : nodes} pods={pods} />
            {ns && <Quotas namespace={ns} />}
            {isTenant ? (
                <WorkloadTree />
            ) : (
                <Diagram store={store} control={control} agents={agents} nodes={shown}>
                    <ListState list={nodes} empty="The cluster has no nodes." />
                    {pager}
                </Diagram>
            )}
        </>
    );
}
