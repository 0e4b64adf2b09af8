// The frame around all pages, and which page an address shows.
import { useCallback, useErrorBoundary, useRef } from "preact/hooks";
import { discover, type Resource, Resources } from "./api/discovery";
import { type Loaded, useGet, useLoad } from "./api/hooks";
import { ApiError, codeOf, get, reasonOf, send, toError } from "./api/http";
import { may, right } from "./api/rights";
import type { Info, StoreStatus } from "./api/types";
import { ObjectPage } from "./object/ObjectPage";
import { Catalog, ListPage, Workloads } from "./pages/lists";
import { Nodes } from "./pages/Nodes";
import { Overview } from "./pages/Overview";
import { Ports } from "./pages/Ports";
import { Store } from "./pages/Store";
import { readRoute, setParams } from "./route";
import { Sidebar } from "./Sidebar";
import { Empty, Failure, lazy, Loading, Notice } from "./ui/states";

const Create = lazy(async () => (await import("./pages/Create")).Create);

// Watches cannot tell a quiet cluster from one that hangs.
const heartbeat = () => get<{ gitVersion: string }>("/k8s/version", { signal: AbortSignal.timeout(10_000) });

interface PageProps {
    parts: string[];
    resources: Loaded<Resource[]>;
    store: Loaded<StoreStatus>;
    info?: Info;
}

function Page({ parts: [page, id, ...names], resources, store, info }: PageProps) {
    const crash: unknown = useErrorBoundary()[0];
    if (crash) return <Failure error={toError(crash)} />;
    // These are useful while the API server is down.
    if (!page) return <Overview store={store} />;
    if (page === "store") return <Store store={store} />;
    if (page === "ports") return <Ports />;
    if (!resources.data) return <Loading error={resources.error} />;
    if (page === "workloads") return <Workloads />;
    if (page === "nodes") return <Nodes />;
    if (page === "resources") return <Catalog />;
    if (page === "create") return info ? <Create fallbackNamespace={info.namespace || "default"} /> : <Loading />;
    const resource = resources.data.find((candidate) => page === "r" && candidate.id === id);
    if (resource && !names.length) return <ListPage resource={resource} />;
    if (resource && names.length === (resource.namespaced ? 2 : 1))
        return <ObjectPage resource={resource} namespace={names.at(-2)} name={names.at(-1) ?? ""} />;
    return <Failure error={new ApiError(404, "", "This cluster has no such page or resource.")} />;
}

/** Discovery is repeated for each page, to find new custom resources. An unchanged result keeps its identity. */
function useResources(path: string): Loaded<Resource[]> {
    const known = useRef<Resource[]>();
    const load = useCallback(
        async (signal: AbortSignal) => {
            const found = await discover(signal);
            if (JSON.stringify(found) !== JSON.stringify(known.current)) known.current = found;
            return path;
        },
        [path],
    );
    return { error: useLoad(load).error, data: known.current };
}

/** The context's namespace, or a service account's own if that of the context is closed to it. */
async function homeNamespace(namespace: string) {
    if (await may(right("list", "pods", { namespace }))) return namespace;
    const path = "/k8s/apis/authentication.k8s.io/v1/selfsubjectreviews";
    const self = await send<{ status: { userInfo: { username: string } } }>("POST", path, {}).catch(() => undefined);
    return /^system:serviceaccount:(.+):/.exec(self?.status.userInfo.username ?? "")?.[1] ?? namespace;
}

/** For a user without cluster-wide rights, each page opens in a namespace. */
function useOwnNamespace(path: string, ofContext?: string) {
    const choose = useCallback(
        async (signal: AbortSignal) => {
            if (!ofContext || readRoute().params.ns || (await may(right("list", "pods")))) return;
            const ns = /^\/r\/.+\/(.+)\//.exec(path)?.[1] ?? (await homeNamespace(ofContext));
            if (!signal.aborted && !readRoute().params.ns) setParams({ ns });
        },
        [path, ofContext],
    );
    useLoad(choose);
}

export function App({ parts }: { parts: string[] }) {
    const path = `/${parts.join("/")}`;
    const info = useGet<Info>("/console/info").data;
    const version = useLoad(heartbeat, 3000);
    const store = useGet<StoreStatus>("/console/store", path === "/" || path === "/store" ? 2000 : 60_000);
    const hasStore = (useRef(false).current ||= !!store.data);
    const resources = useResources(path);
    useOwnNamespace(path, info?.namespace);
    const needsToken = reasonOf(version.error) === "ConsoleToken";
    if (needsToken && !version.data)
        return (
            <main>
                <Empty>
                    <img src="icon.svg" alt="" width={48} />
                    <h1>The console needs its token</h1>
                    <p>
                        Open the address that <code>keelson dashboard</code> printed.
                    </p>
                </Empty>
            </main>
        );
    const lost = needsToken || [0, 502].includes(codeOf(version.error) ?? -1);
    return (
        <Resources.Provider value={resources.data ?? []}>
            <Sidebar path={path} info={info} version={version.data?.gitVersion} hasStore={hasStore} connected={!lost} />
            <main tabIndex={-1} class={lost ? "stale" : ""}>
                {lost && (
                    <Notice tone="bad" title="Disconnected">
                        What you see may be out of date.{" "}
                        {needsToken ? "Open the new address of keelson dashboard in another tab." : version.error?.message}
                    </Notice>
                )}
                {!lost && codeOf(version.error) === 401 && <Failure error={version.error} />}
                <Page key={path} parts={parts} resources={resources} store={store} info={info} />
            </main>
        </Resources.Provider>
    );
}
