// The logs of a workload's pods, merged by time. Pods join and leave without disturbing the others' streams.
import { useCallback, useLayoutEffect, useState } from "preact/hooks";
import { objectPath, PODS } from "../api/discovery";
import { useProduced } from "../api/hooks";
import { withQuery } from "../api/http";
import { throttled } from "../api/pace";
import type { Pod, Workload } from "../api/types";
import { compareText, count } from "../model/format";
import { statusOf } from "../model/pod";
import type { Subject } from "../object/ObjectPage";
import { useContainer } from "../pod/container";
import { followLog, Lines, type Log, LogFilters, MAX_LINES } from "../pod/Logs";
import { useParams } from "../route";
import { ListState, Notice } from "../ui/states";
import { usePodsOf } from "./Pods";

const MAX_PODS = 20;
const LINES_PER_POD = 2000;

interface Source {
    key: string;
    name: string;
    path: string;
    running: boolean;
}

/** The logs by the names of their pods. */
interface Collection {
    logs: Map<string, Log>;
    changed?: () => void;
}

function merged(logs: [string, Log][], timestamps: boolean) {
    const indent = Math.max(0, ...logs.map(([name]) => name.length)) + 2;
    const timed = logs.flatMap(([name, { lines }]) => {
        let time = 0;
        return lines.map((line) => {
            const [stamp = ""] = /^\d{4}-\S+ /.exec(line) ?? [];
            time = Math.max(time, Date.parse(stamp.trim()) || 0); // a pod's own order holds, whatever its clock does
            return { time, text: name.padEnd(indent) + line.slice(timestamps ? 0 : stamp.length) };
        });
    });
    const lines = timed.sort((a, b) => a.time - b.time).map(({ text }) => text);
    const [error] = logs.flatMap(([name, { error }]) => (error ? new Error(`${name}: ${error.message}`) : []));
    return { indent, log: { lines: lines.slice(-MAX_LINES), live: logs.some(([, { live }]) => live), error } };
}

function Follow({ name, path, running, into }: Source & { into: Collection }) {
    useLayoutEffect(() => {
        const abort = new AbortController();
        void followLog(path, running, LINES_PER_POD, abort.signal, (log) => {
            into.logs.set(name, log);
            into.changed?.();
        });
        return () => {
            abort.abort();
            into.logs.delete(name);
            into.changed?.();
        };
    }, [name, path, running, into]);
    return null;
}

function Merged({ sources, timestamps }: { sources: Source[]; timestamps: boolean }) {
    const [all] = useState<Collection>({ logs: new Map() });
    const start = useCallback(
        (signal: AbortSignal, produce: (result: ReturnType<typeof merged>) => void) => {
            all.changed = throttled(signal, () => produce(merged([...all.logs], timestamps)));
            if (all.logs.size) all.changed();
        },
        [all, timestamps],
    );
    return (
        <>
            {sources.map((source) => (
                <Follow {...source} into={all} />
            ))}
            <Lines {...useProduced(start)} />
        </>
    );
}

export function WorkloadLogs(subject: Subject) {
    const { previous = "", timestamps } = useParams();
    const { container, picker } = useContainer((subject.object as Workload).spec.template);
    const pods = usePodsOf<Pod>(subject);
    const query = { container, follow: !previous, previous: !!previous, timestamps: true, tailLines: LINES_PER_POD };
    const sources = pods.items
        .toSorted((a, b) => compareText(b.metadata.creationTimestamp ?? "", a.metadata.creationTimestamp ?? ""))
        .flatMap((pod): Source[] => {
            const { state, lastState, containerID = "" } = statusOf(pod, container) ?? {};
            if (!lastState?.terminated && (previous || !state || state.waiting)) return [];
            const path = withQuery(`${objectPath(PODS, pod.metadata)}/log`, query);
            return [{ key: path + containerID, name: pod.metadata.name, path, running: !previous && !!state?.running }];
        });
    return (
        <>
            <LogFilters>{picker}</LogFilters>
            <ListState
                list={pods}
                shown={sources.length}
                empty={`The container has ${previous ? "restarted" : "started"} in no pod.`}
            />
            {sources.length > MAX_PODS && (
                <Notice tone="warn" title="Incomplete">
                    These are the newest {MAX_PODS} of {count(sources.length)} pods.
                </Notice>
            )}
            {sources.length > 0 && (
                <Merged key={container + previous} sources={sources.slice(0, MAX_PODS)} timestamps={!!timestamps} />
            )}
        </>
    );
}
