// The tree around one object. The API cannot list dependents, so every resource is searched for objects with owners.
import { useCallback, useContext, useMemo } from "preact/hooks";
import { findKind, listPath, objectPath, type Resource, Resources } from "../api/discovery";
import { useLists, useLoad } from "../api/hooks";
import { accept, codeOf, get } from "../api/http";
import { mapPaced } from "../api/pace";
import type { KubeObject, Row } from "../api/types";
import { Loading } from "../ui/states";
import { Tree, WORKLOADS } from "../ui/Tree";
import type { Subject } from "./ObjectPage";

const MAX_OWNERS = 10;

/** The object, then its owners as far as they can be read. */
async function ancestry(resources: Resource[], resource: Resource, path: string, depth = 0): Promise<Subject[]> {
    const object = await get<KubeObject>(path, { accept: accept("PartialObjectMetadata") });
    const { namespace, ownerReferences = [] } = object.metadata;
    const owner = ownerReferences.find(({ controller }) => controller) ?? ownerReferences[0];
    const kind = owner && depth < MAX_OWNERS && findKind(resources, owner);
    const above = kind
        ? await ancestry(resources, kind, objectPath(kind, { namespace, name: owner.name }), depth + 1).catch(() => [])
        : [];
    return [{ resource, object }, ...(above[0]?.object.metadata.uid === owner?.uid ? above : [])];
}

async function resourcesWithOwners(resources: Resource[], namespace: string | undefined, signal: AbortSignal) {
    const found: Resource[] = [];
    const unread: string[] = [];
    const candidates = resources.filter((r) => r.verbs.includes("watch") && r.plural !== "events" && (r.namespaced || !namespace));
    await mapPaced(candidates, async (resource) => {
        try {
            const path = `${listPath(resource, namespace)}?limit=200`;
            const list = await get<{ metadata: { continue?: string }; items?: KubeObject[] }>(path, {
                accept: accept("PartialObjectMetadataList"),
                signal,
            });
            if (
                WORKLOADS.includes(resource.id) ||
                list.metadata.continue ||
                list.items?.some((item) => item.metadata.ownerReferences)
            )
                found.push(resource);
        } catch (error) {
            if (!codeOf(error)) throw error;
            unread.push(resource.plural);
        }
    });
    return { found, unread };
}

export function Family({ resource, object: { metadata } }: Subject) {
    const all = useContext(Resources);
    const { namespace, uid } = metadata;
    const path = objectPath(resource, metadata);
    const load = useCallback(
        async (signal: AbortSignal) => {
            const [line, search] = await Promise.all([ancestry(all, resource, path), resourcesWithOwners(all, namespace, signal)]);
            return {
                ...search,
                root: line.at(-1)?.object.metadata.uid,
                singles: line.filter((owner) => !search.found.includes(owner.resource)),
            };
        },
        [all, resource, path, namespace],
    );
    const { data, error } = useLoad(load);
    const resources = useMemo(() => (data ? [...data.singles.map((single) => single.resource), ...data.found] : []), [data]);
    const lists = useLists<Row>(
        resources.map((each, at) => ({
            path: listPath(each, namespace),
            form: "table",
            name: data?.singles[at]?.object.metadata.name,
        })),
    );
    if (!data) return <Loading error={error} />;
    return (
        <>
            <Tree resources={resources} lists={lists} root={data.root} current={uid} />
            {data.unread.length > 0 && <p class="muted">Could not be searched: {data.unread.join(", ")}.</p>}
        </>
    );
}
