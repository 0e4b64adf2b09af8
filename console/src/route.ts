// What is shown is in the address's fragment, so that links can be shared.
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { type Query, withQuery } from "./api/http";

export function readRoute() {
    const [path = "", query] = location.hash.slice(1).split("?");
    const params: Partial<Record<string, string>> = Object.fromEntries(new URLSearchParams(query));
    try {
        return { path, params, parts: path.split("/").filter(Boolean).map(decodeURIComponent) };
    } catch {
        return { path, params, parts: [path] };
    }
}

export const Params = createContext(readRoute().params);
export const useParams = () => useContext(Params);

/** A link to another page. It keeps the chosen namespace. */
export const link = (path: string, query?: Query) => withQuery(`#${path}`, { ns: readRoute().params.ns, ...query });

export const objectLink = (id: string, { namespace, name }: { namespace?: string; name: string }) =>
    link(`/r/${[id, ...(namespace ? [namespace] : []), name].map(encodeURIComponent).join("/")}`);

export function linkHere(changes: Query) {
    const { path, params } = readRoute();
    return withQuery(`#${path || "/"}`, { ...params, ...changes });
}

/** Adds no entry to the history. */
export function setParams(changes: Query) {
    history.replaceState(history.state, "", linkHere(changes));
    dispatchEvent(new Event("hashchange"));
}
