// What the user may do. The answers only shape the page, since the API server checks each request itself.
import { useCallback } from "preact/hooks";
import { useLoad } from "./hooks";
import { send } from "./http";
import { mapPaced } from "./pace";

const KEEP_MS = 30_000;

export interface Right {
    verb: string;
    group: string;
    resource: string;
    subresource?: string;
    namespace?: string;
    name?: string;
}

/** `target` is like "pods" or "deployments.apps/scale". */
export function right(verb: string, target: string, { namespace, name }: { namespace?: string; name?: string } = {}): Right {
    const [id = "", subresource] = target.split("/");
    const [resource = "", ...group] = id.split(".");
    // For authorization, a namespace lies within itself.
    return { verb, group: group.join("."), resource, subresource, namespace: id === "namespaces" ? name : namespace, name };
}

const answers = new Map<string, Promise<boolean>>();

function review(resourceAttributes: Right) {
    const key = JSON.stringify(resourceAttributes);
    let answer = answers.get(key);
    if (!answer) {
        const path = "/k8s/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
        answer = send<{ status: { allowed: boolean } }>("POST", path, { spec: { resourceAttributes } }).then(
            ({ status }) => status.allowed,
        );
        answers.set(key, answer);
        answer.then(
            () => setTimeout(() => answers.delete(key), KEEP_MS),
            () => answers.delete(key),
        );
    }
    return answer;
}

/** For an administrator, one request answers all questions. */
export const may = async (wanted: Right) => (await review(right("*", "*.*"))) || review(wanted);

/** Whether each right is granted. Without an answer it counts as granted, so that a failed review locks nobody out. */
export function useRights(rights: Right[]) {
    const key = JSON.stringify(rights);
    const load = useCallback(() => mapPaced(JSON.parse(key) as Right[], may), [key]);
    return useLoad(load, KEEP_MS).data ?? rights.map(() => true);
}

/** A sentence about the first right that is lacking. */
export function useLack(rights: Right[]) {
    const lacking = rights[useRights(rights).indexOf(false)];
    return lacking && `You may not ${lacking.verb} ${[lacking.resource, lacking.subresource].filter(Boolean).join("/")}.`;
}
