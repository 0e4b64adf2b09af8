// Repeating, limiting and batching work.
import { toError } from "./http";

export const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Runs `step` with pauses until it returns true or `signal` is aborted. A hidden tab makes only the first attempt. */
export async function repeat(signal: AbortSignal, pauseMs: number, step: () => Promise<boolean>, onError: (error: Error) => void) {
    do {
        try {
            if (await step()) return;
        } catch (error) {
            if (!signal.aborted) onError(toError(error));
        }
        do await sleep(pauseMs);
        while (document.hidden && !signal.aborted);
    } while (!signal.aborted);
}

/** Two at a time, to leave connections for other requests. */
export async function mapPaced<T, R>(items: T[], work: (item: T) => Promise<R>) {
    const results: R[] = [];
    const queue = items.entries();
    const worker = async () => {
        for (const [index, item] of queue) results[index] = await work(item);
    };
    await Promise.all([worker(), worker()]);
    return results;
}

/** The result calls `action` soon, at most five times a second, and not after the abort. */
export function throttled(signal: AbortSignal, action: () => void) {
    let due = false;
    let next = 0;
    const run = () => {
        due = false;
        next = performance.now() + 200;
        if (!signal.aborted) action();
    };
    return () => {
        if (!due) setTimeout(run, next - performance.now());
        due = true;
    };
}
