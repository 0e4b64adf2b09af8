// Requests and streams to `keelson dashboard`, with its token.
const TIMEOUT_MS = 60_000;

export const accept = (kind: string) => `application/json;as=${kind};v=v1;g=meta.k8s.io,application/json`;

/** Code 0: there was no response. */
export class ApiError extends Error {
    constructor(
        readonly code: number,
        readonly reason: string,
        message: string,
    ) {
        super(message);
    }
}

export const codeOf = (error: unknown) => (error instanceof ApiError ? error.code : undefined);
export const reasonOf = (error: unknown) => (error instanceof ApiError ? error.reason : undefined);
export const toError = (error: unknown) => (error instanceof Error ? error : new Error(String(error)));
const noResponse = () => new ApiError(0, "", "No response. Is keelson dashboard still running, and does the API server respond?");
const token = () => localStorage.getItem("token") ?? "";

function failure(code: number, body: string) {
    try {
        const status = JSON.parse(body) as { reason?: string; message?: string };
        return new ApiError(code, status.reason ?? "", status.message ?? body);
    } catch {
        return new ApiError(code, "", body || `HTTP status ${code}`);
    }
}

export type Query = Record<string, string | number | boolean | undefined>;

/** Leaves out parameters that are empty or false. */
export function withQuery(path: string, query: Query) {
    const pairs = Object.entries(query).flatMap(([name, value]) => (value ? `${name}=${encodeURIComponent(value)}` : []));
    return pairs.length ? `${path}?${pairs.join("&")}` : path;
}

interface Options {
    method?: string;
    body?: string;
    patch?: "merge" | "strategic-merge" | "json";
    accept?: string;
    signal?: AbortSignal;
    timeoutMs?: number;
}

export async function request(
    path: string,
    { method, body, patch = "merge", accept, signal, timeoutMs = TIMEOUT_MS }: Options = {},
) {
    const headers = new Headers({ Authorization: `Bearer ${token()}`, Accept: accept ?? "application/json" });
    if (body) headers.set("Content-Type", method === "PATCH" ? `application/${patch}-patch+json` : "application/json");
    const timeout = AbortSignal.timeout(timeoutMs);
    let response, text;
    try {
        response = await fetch(path, {
            method,
            body,
            headers,
            cache: "no-store",
            signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
        });
        text = await response.text();
    } catch {
        throw noResponse();
    }
    if (!response.ok) throw failure(response.status, text);
    const warnings = [...(response.headers.get("Warning") ?? "").matchAll(/"((?:[^"\\]|\\.)*)"/g)];
    return { text, warnings: warnings.map(([, quoted = ""]) => quoted.replace(/\\(.)/g, "$1")) };
}

export const get = async <T>(path: string, options?: Options) => JSON.parse((await request(path, options)).text) as T;
export const send = <T>(method: string, path: string, body: object) => get<T>(path, { method, body: JSON.stringify(body) });

export function openSocket(path: string, protocols: string[]) {
    const socket = new WebSocket(`ws://${location.host}${path}`, [...protocols, `keelson.token.${token()}`]);
    socket.binaryType = "arraybuffer";
    return socket;
}

/**
 * A long GET over a WebSocket, because a browser has only six HTTP connections for all tabs. The first text is "", when the
 * request has succeeded. If `onText` throws, the stream fails with that error.
 */
export function stream(path: string, signal: AbortSignal, onText: (text: string) => void, form?: "table" | "metadata") {
    return new Promise<void>((resolve, reject) => {
        signal.throwIfAborted();
        const socket = openSocket(path, ["keelson.stream", ...(form ? [`keelson.${form}`] : [])]);
        const decoder = new TextDecoder();
        const close = () => socket.close();
        let status = 0;
        let errorBody = "";
        signal.addEventListener("abort", close);
        socket.onmessage = ({ data }: MessageEvent<string | ArrayBuffer>) => {
            if (typeof data === "string") status = (JSON.parse(data) as { status: number }).status;
            const text = typeof data === "string" ? "" : decoder.decode(data, { stream: true });
            try {
                if (status === 200) onText(text);
                else errorBody += text;
            } catch (error) {
                reject(toError(error));
                close();
            }
        };
        socket.onclose = ({ code }) => {
            signal.removeEventListener("abort", close);
            if (status && status !== 200) reject(failure(status, errorBody));
            else if (code === 1000) resolve();
            else reject(new ApiError(0, "", "The connection was lost. Reconnecting…"));
        };
    });
}

/** Turns pieces of text into the JSON values on its lines. */
export function jsonLines(onValue: (value: unknown) => void) {
    let rest = "";
    return (text: string) => {
        const [first = "", ...others] = text.split("\n");
        const lines = [rest + first, ...others];
        rest = lines.pop() ?? "";
        for (const line of lines) if (line) onValue(JSON.parse(line));
    };
}
