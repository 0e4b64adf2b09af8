// What `keelson preview` expects of a change; docs/cluster/preview-report.md defines its report. It never blocks the action.
import { useCallback } from "preact/hooks";
import { type Loaded, useProduced } from "../api/hooks";
import { get, toError } from "../api/http";
import { count } from "../model/format";
import { groupBy } from "../model/group";
import { Fact } from "../ui/parts";
import { Notice } from "../ui/states";

type Change =
    | { action: "replace"; manifest: string }
    | { action: "delete"; resource: string; namespace?: string; name: string }
    | { action: "drain"; name: string };

interface Ref {
    kind: string;
    namespace?: string;
    name: string;
}

interface Workload extends Ref, Record<"created" | "deleted" | "replaced" | "evicted" | "pending", number> {
    before: { ready: number };
    after: { ready: number };
}

interface Report {
    settled: boolean;
    requests: { result: string }[];
    problems: (Ref & { type: string; message: string })[];
    workloads: Workload[];
    pods: Record<"created" | "scheduled", { node?: string }[]>;
    services: (Ref & Record<"before" | "fewest" | "after", number>)[];
    storage: (Ref & { result: string; capacity?: string })[];
    objects: { deleted: Ref[]; terminating: (Ref & { finalizers: string[] })[] };
    notes: { type: string; message: string }[];
}

const SHOWN = 6;
const TIMEOUT_MS = 150_000; // longer than the command's own limit

const nameOf = ({ kind, namespace, name }: Ref) => `${kind} ${namespace ? `${namespace}/` : ""}${name}`;

const causesFirst = (a: { type: string }, b: { type: string }) => Number(a.type === "lost") - Number(b.type === "lost");

function tally(names: string[]) {
    const counts = [...groupBy(names, String)].map(([name, all]) => `${name} (${count(all.length)})`);
    return counts.length ? [counts.join(", ")] : [];
}

function fate({ created, deleted, replaced, evicted, pending, before, after, ...ref }: Workload) {
    const numbers = { evicted, replaced, created: created - replaced, deleted: deleted - Math.max(replaced, evicted), pending };
    const parts = Object.entries(numbers).flatMap(([what, number]) => (number > 0 ? `${count(number)} ${what}` : []));
    return `${nameOf(ref)}: ${[...parts, `ready ${before.ready} → ${after.ready}`].join(", ")}`;
}

const endpoints = ({ before, fewest, after, ...ref }: Report["services"][number]) =>
    `${nameOf(ref)}: ${before} → ${after}${fewest < Math.min(before, after) ? `, down to ${fewest} on the way` : ""}`;

const list = (lines: string[]) => (
    <ul>
        {lines.map((line) => (
            <li>{line}</li>
        ))}
    </ul>
);

const Some = ({ lines }: { lines: string[] }) => (
    <>
        {list(lines.slice(0, SHOWN))}
        {lines.length > SHOWN && (
            <details>
                <summary>{count(lines.length - SHOWN)} more</summary>
                {list(lines.slice(SHOWN))}
            </details>
        )}
    </>
);

function Findings({ settled, requests, problems, workloads, pods, services, storage, objects, notes }: Report) {
    const facts = Object.entries({
        Pods: workloads.map(fate),
        "Placed on": tally([...pods.created, ...pods.scheduled].flatMap(({ node }) => node ?? [])),
        "Ready endpoints": services.map(endpoints),
        Storage: storage.map((each) => `${nameOf(each)}${each.capacity ? ` (${each.capacity})` : ""}: ${each.result}`),
        Deleted: tally(objects.deleted.map(({ kind }) => kind)),
        "Left terminating": objects.terminating.map((each) => [nameOf(each), ...each.finalizers].join(", ")),
    }).filter(([, lines]) => lines.length);
    const isPartial =
        !settled || requests.some(({ result }) => result === "skipped") || notes.some(({ type }) => type === "unlisted");
    return (
        <>
            {problems.length ? (
                <Notice tone="bad" title="The preview found problems">
                    <Some lines={problems.toSorted(causesFirst).map((each) => `${nameOf(each)}: ${each.message}`)} />
                </Notice>
            ) : (
                <Notice tone={isPartial ? "warn" : "good"} title="The preview found no problems">
                    {isPartial ? "It is incomplete." : !facts.length && "No pods, Services or volumes are affected."}
                </Notice>
            )}
            {facts.length > 0 && (
                <dl>
                    {facts.map(([name, lines]) => (
                        <Fact key={name} name={name}>
                            <Some lines={lines} />
                        </Fact>
                    ))}
                </dl>
            )}
            {notes.length > 0 && (
                <small class="muted">
                    <Some lines={notes.map(({ message }) => message)} />
                </small>
            )}
        </>
    );
}

export function Consequences(change: Change) {
    const body = JSON.stringify(change);
    const start = useCallback(
        (signal: AbortSignal, produce: (result: Loaded<Report>) => void) =>
            get<Report>("/console/preview", { method: "POST", body, signal, timeoutMs: TIMEOUT_MS }).then(
                (data) => produce({ data }),
                (error: unknown) => produce({ error: toError(error) }),
            ),
        [body],
    );
    const { data, error } = useProduced(start) ?? {};
    return (
        <section class="stack consequences" aria-label="Preview">
            {data ? (
                <Findings {...data} />
            ) : error ? (
                <Notice tone="warn" title="No preview">
                    {error.message}
                </Notice>
            ) : (
                <p class="bar muted" role="status">
                    <i class="spinner" /> Trying this on a copy of the cluster. You need not wait.
                </p>
            )}
        </section>
    );
}
