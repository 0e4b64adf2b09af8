import { useCallback, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { objectPath, PODS } from "../api/discovery";
import { useProduced } from "../api/hooks";
import { stream, withQuery } from "../api/http";
import { repeat, throttled } from "../api/pace";
import type { Pod } from "../api/types";
import { count } from "../model/format";
import type { Subject } from "../object/ObjectPage";
import { useParams } from "../route";
import { type Children, ParamCheckbox, Search } from "../ui/parts";
import { Empty, Failure, Loading } from "../ui/states";
import { useWindow } from "../ui/window";
import { useContainer } from "./container";

export const MAX_LINES = 10_000;
const MAX_LINE_LENGTH = 10_000;
// eslint-disable-next-line no-control-regex -- terminal colours
const ESCAPES = /\x1b\[[\d;?]*[A-Za-z]|\r/g;

export interface Log {
    lines: string[];
    live: boolean;
    error?: Error;
}

/** The stream of a running container can also end, for instance when the kubelet restarts. It is then read again. */
export function followLog(path: string, running: boolean, keep: number, signal: AbortSignal, produce: (log: Log) => void) {
    const log: Log = { lines: [], live: false };
    const publish = throttled(signal, () =>
        produce({ ...log, lines: log.lines.slice(0, log.lines.at(-1) ? undefined : -1).slice(-keep) }),
    );
    const append = (text: string) => {
        if (!log.live) Object.assign(log, { lines: [], live: true, error: undefined });
        for (const line of ((log.lines.pop() ?? "") + text).replace(ESCAPES, "").split("\n"))
            log.lines.push(line.length > MAX_LINE_LENGTH ? `${line.slice(0, MAX_LINE_LENGTH)}…` : line);
        if (log.lines.length > 2 * keep) log.lines = log.lines.slice(-keep - 1);
        publish();
    };
    const end = (error?: Error) => {
        Object.assign(log, { live: false, error });
        publish();
        return !running;
    };
    return repeat(signal, 2000, () => stream(path, signal, append).then(() => end()), end);
}

const hueOf = (name: string) => new TextEncoder().encode(name.trim()).reduce((hue, byte) => ((hue + byte) * 137) % 360, 0);

/** The first `indent` characters of each line name its source. */
export function Lines({ log, indent = 0 }: { log?: Log; indent?: number }) {
    const search = useParams().q;
    // While the user has scrolled up, the lines stand still.
    const [frozen, setFrozen] = useState<string[]>();
    const all = frozen ?? log?.lines;
    const pattern = useMemo(() => search && new RegExp(`(${search.replace(/[^\w\s]/g, "\\$&")})`, "i"), [search]);
    const lines = useMemo(() => all?.filter((line) => !pattern || pattern.test(line)) ?? [], [all, pattern]);
    const { first, visible, style, onScroll } = useWindow(lines, 20);
    const box = useRef<HTMLDivElement>(null);
    useLayoutEffect(() => {
        if (!frozen) box.current?.scrollTo({ top: box.current.scrollHeight });
    }, [lines, frozen]);
    const scrolled = (event: { currentTarget: HTMLElement }) => {
        const { scrollHeight, scrollTop, clientHeight } = event.currentTarget;
        setFrozen(scrollHeight - scrollTop - clientHeight > 30 ? all : undefined);
        onScroll(event);
    };
    const marked = (text: string) =>
        pattern ? text.split(pattern).map((part, index) => (index % 2 ? <mark>{part}</mark> : part)) : text;
    if (!log || (log.error && !log.lines.length)) return <Loading error={log?.error} />;
    return (
        <>
            <Failure error={log.error} />
            <div class="log panel" role="log" aria-live="off" tabIndex={0} ref={box} onScroll={scrolled}>
                {!lines.length && <Empty>{search ? "No line matches." : "The log is empty."}</Empty>}
                <pre style={style}>
                    {visible.map((line, at) => (
                        <div key={first + at}>
                            {indent > 0 && (
                                <span class="source" style={{ "--hue": hueOf(line.slice(0, indent)) }}>
                                    {marked(line.slice(0, indent))}
                                </span>
                            )}
                            {marked(line.slice(indent))}
                        </div>
                    ))}
                </pre>
            </div>
            <div class="bar muted">
                <i class={`dot ${log.live && !frozen ? "good" : "plain"}`} />
                {frozen ? "Paused" : log.live ? "Live" : "Ended"} · {search && `${count(lines.length)} of `}
                {all?.length === MAX_LINES && "the last "}
                {count(all?.length ?? 0)} lines
                {frozen && (
                    <button class="bare link" onClick={() => setFrozen(undefined)}>
                        Go to the end
                    </button>
                )}
            </div>
        </>
    );
}

export const LogFilters = ({ children }: Children) => (
    <div class="bar filters">
        {children}
        <Search label="Search the log" />
        <ParamCheckbox name="timestamps">Timestamps</ParamCheckbox>
        <ParamCheckbox name="previous">Previous run</ParamCheckbox>
    </div>
);

function Followed({ path, running }: { path: string; running: boolean }) {
    const log = useProduced<Log>(
        useCallback((signal, produce) => followLog(path, running, MAX_LINES, signal, produce), [path, running]),
    );
    return <Lines log={log} />;
}

export function Logs({ object }: Subject) {
    const { previous, timestamps } = useParams();
    const { container, picker, status } = useContainer(object as Pod);
    const query = { container, follow: !previous, previous: !!previous, timestamps: !!timestamps, tailLines: MAX_LINES };
    const path = withQuery(`${objectPath(PODS, object.metadata)}/log`, query);
    return (
        <>
            <LogFilters>{picker}</LogFilters>
            {status ? (
                <Followed key={path + (status.containerID ?? "")} path={path} running={!previous && !!status.state?.running} />
            ) : (
                <Empty>The container has not started.</Empty>
            )}
        </>
    );
}
