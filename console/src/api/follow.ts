// Keeps a list current: reads it in pages, then watches it.
import { accept, ApiError, codeOf, get, jsonLines, stream, withQuery } from "./http";
import { repeat, sleep, throttled } from "./pace";
import type { KubeObject, TableColumn } from "./types";

export const MAX_ITEMS = 20_000;
const FIRST_PAGE = 500;
const LATER_PAGES = 5000;

export interface Source {
    path: string;
    form?: "table" | "metadata";
    name?: string;
    labels?: string;
    fields?: string;
}

export interface List<T> {
    items: T[];
    columns: TableColumn[];
    loading: boolean;
    truncated?: boolean;
    error?: Error;
}

/** A list, a table or one object. */
interface Body {
    metadata: { name?: string; resourceVersion?: string; continue?: string };
    items?: KubeObject[] | null;
    rows?: { cells: unknown[]; object: KubeObject }[] | null;
    columnDefinitions?: TableColumn[] | null;
}

type WatchEvent =
    | { type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK"; object: Body }
    | { type: "ERROR"; object: { code: number; reason: string; message: string } };

export const keyOf = ({ metadata }: Pick<KubeObject, "metadata">) => `${metadata.namespace ?? ""}/${metadata.name}`;
const isRefusal = (error: unknown) => [400, 403, 405].includes(codeOf(error) ?? 0);

function itemsOf(body: Body): KubeObject[] {
    if (body.metadata.name) return [body as KubeObject];
    const rows = body.rows?.map(({ cells, object }) => ({
        cells,
        receivedAt: Date.now(),
        metadata: { ...object.metadata, managedFields: undefined, annotations: undefined },
    }));
    return rows ?? body.items ?? [];
}

export function follow(
    { path, form, name, labels, fields }: Source,
    signal: AbortSignal,
    onChange: (list: List<KubeObject>) => void,
) {
    const selectors = { labelSelector: labels, fieldSelector: name ? `metadata.name=${name.replace(/[\\,=]/g, "\\$&")}` : fields };
    const state: Omit<List<never>, "items"> = { columns: [], loading: true };
    let items = new Map<string, KubeObject>();
    let version: string | undefined;
    const publish = throttled(signal, () => onChange({ ...state, items: [...items.values()] }));
    const options = (suffix: string) => ({
        signal,
        accept: form && accept(form === "table" ? "Table" : `PartialObjectMetadata${suffix}`),
    });

    async function readPage(next?: string) {
        try {
            return await get<Body>(
                withQuery(path, { ...selectors, limit: next ? LATER_PAGES : FIRST_PAGE, continue: next }),
                options("List"),
            );
        } catch (error) {
            if (!name || !isRefusal(error)) throw error;
            return get<Body>(`${path}/${encodeURIComponent(name)}`, options("")); // a user may have get without list
        }
    }

    async function list() {
        const fresh = new Map<string, KubeObject>();
        if (state.loading) items = fresh; // only the first list is shown page by page
        let next;
        do {
            const page = await readPage(next);
            for (const item of itemsOf(page)) if (!name || item.metadata.name === name) add(fresh, item);
            if (page.columnDefinitions?.length) state.columns = page.columnDefinitions;
            version = page.metadata.resourceVersion;
            next = page.metadata.continue;
            publish();
        } while (next && fresh.size < MAX_ITEMS);
        items = fresh;
        state.truncated = fresh.size >= MAX_ITEMS;
        state.loading = false;
        state.error = undefined;
    }

    function add(to: typeof items, item: KubeObject) {
        if (to.size < MAX_ITEMS || to.has(keyOf(item))) to.set(keyOf(item), item);
        else state.truncated = true;
    }

    function apply(value: unknown) {
        const { type, object } = value as WatchEvent;
        if (type === "ERROR") throw new ApiError(object.code, object.reason, object.message);
        version = object.metadata.resourceVersion ?? version;
        if (type === "BOOKMARK") return;
        for (const item of itemsOf(object)) {
            if (type === "DELETED") items.delete(keyOf(item));
            else add(items, item);
        }
        publish();
    }

    async function step() {
        if (!version) await list();
        const query = { ...selectors, watch: true, allowWatchBookmarks: true, resourceVersion: version, timeoutSeconds: 60 };
        try {
            await stream(withQuery(path, query), signal, jsonLines(apply), form);
            // Cells such as "5m ago" age without an event.
            if (form === "table" && items.size <= FIRST_PAGE) version = undefined;
        } catch (error) {
            version = undefined;
            if (isRefusal(error))
                await sleep(4000); // without a watch, poll
            else if (codeOf(error) !== 410) throw error;
        }
        return false;
    }

    let retryAt = 0;
    void repeat(
        signal,
        1000,
        async () => performance.now() >= retryAt && step(),
        (error) => {
            if (isRefusal(error) || codeOf(error) === 404) {
                items.clear();
                retryAt = performance.now() + 5000;
            }
            version = undefined;
            state.loading = false;
            state.error = error;
            publish();
        },
    );
}
