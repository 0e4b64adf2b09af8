// Data for components. A result is only ever returned for the arguments that it was read with.
import { useCallback, useLayoutEffect, useMemo, useState } from "preact/hooks";
import { follow, type List, type Source } from "./follow";
import { get, toError } from "./http";
import { repeat } from "./pace";
import type { KubeObject } from "./types";

const LOADING: List<never> = { items: [], columns: [], loading: true };

/** The last value that `start` has produced. It is started again when it changes, so pass it through useCallback. */
export function useProduced<T>(start: (signal: AbortSignal, produce: (value: T) => void) => unknown) {
    const [state, setState] = useState<{ start: unknown; value: T }>();
    useLayoutEffect(() => {
        const abort = new AbortController();
        start(abort.signal, (value) => {
            if (!abort.signal.aborted) setState({ start, value });
        });
        return () => abort.abort();
    }, [start]);
    return state?.start === start ? state.value : undefined;
}

export function useLists<T extends KubeObject>(sources: Source[]) {
    const key = JSON.stringify(sources);
    const stable = useMemo(() => JSON.parse(key) as Source[], [key]);
    const initial = useMemo(() => stable.map((): List<T> => LOADING), [stable]);
    const start = useCallback(
        (signal: AbortSignal, produce: (lists: List<T>[]) => void) => {
            let lists = initial;
            stable.forEach((source, index) =>
                follow(source, signal, (list) => produce((lists = lists.with(index, list as List<T>)))),
            );
        },
        [stable, initial],
    );
    return useProduced(start) ?? initial;
}

export const useList = <T extends KubeObject>(source: Source): List<T> => useLists<T>([source])[0] ?? LOADING;

/** After an error, `data` is the last good result. */
export interface Loaded<T> {
    data?: T;
    error?: Error;
}

/** Without `everyMs`, until the first success. */
export function useLoad<T>(load: (signal: AbortSignal) => Promise<T>, everyMs?: number): Loaded<T> {
    const start = useCallback(
        (signal: AbortSignal, produce: (result: Loaded<T>) => void) => {
            let data: T | undefined;
            const step = async () => {
                data = await load(signal);
                produce({ data });
                return !everyMs;
            };
            return repeat(signal, everyMs ?? 3000, step, (error) => produce({ data, error }));
        },
        [load, everyMs],
    );
    return useProduced(start) ?? {};
}

export function useGet<T>(path: string, everyMs?: number): Loaded<T> {
    const load = useCallback((signal: AbortSignal) => get<T>(path, { signal }), [path]);
    return useLoad(load, everyMs);
}

/** Something that the user starts. */
export function useTask() {
    const [state, setState] = useState<{ busy?: boolean; error?: Error }>({});
    const run = (task: () => Promise<unknown>) => {
        setState({ busy: true });
        task().then(
            () => setState({}),
            (error: unknown) => setState({ error: toError(error) }),
        );
    };
    return { ...state, run };
}
