// A shell in a container. The first byte of each WebSocket message is its channel.
import { FitAddon } from "@xterm/addon-fit";
import { Terminal as Xterm } from "@xterm/xterm";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { objectPath, PODS } from "../api/discovery";
import { openSocket, withQuery } from "../api/http";
import { right } from "../api/rights";
import type { Pod } from "../api/types";
import type { Subject } from "../object/ObjectPage";
import { Guarded } from "../ui/Guarded";
import { styleNonce } from "../ui/parts";
import { Empty } from "../ui/states";
import { useContainer } from "./container";

const [STDIN, STATUS, RESIZE] = [0, 3, 4];
const SHELL = ["sh", "-c", "export TERM=xterm-256color; command -v bash >/dev/null && exec bash; exec sh"];

/** xterm.js has no option for a nonce. It creates its style elements while it opens. */
function openWithNonce(terminal: Xterm, parent: HTMLElement) {
    const value = (tag: string) =>
        Object.assign(document.createElementNS("http://www.w3.org/1999/xhtml", tag), tag === "style" && { nonce: styleNonce() });
    Object.defineProperty(document, "createElement", { value, configurable: true });
    try {
        terminal.open(parent);
    } finally {
        Reflect.deleteProperty(document, "createElement");
    }
}

function attach(parent: HTMLElement, path: string, onState: (state: string) => void) {
    const { fontFamily, backgroundColor } = getComputedStyle(parent);
    // Links in a container's output do nothing.
    const linkHandler = { activate: () => undefined };
    const terminal = new Xterm({ fontFamily, fontSize: 13, scrollback: 5000, theme: { background: backgroundColor }, linkHandler });
    const fit = new FitAddon();
    terminal.loadAddon(fit);
    terminal.attachCustomKeyEventHandler((event) => !(event.shiftKey && event.key === "Tab"));
    openWithNonce(terminal, parent);

    const socket = openSocket(path, ["v5.channel.k8s.io", "v4.channel.k8s.io"]);
    const write = (channel: number, text: string) => {
        if (socket.readyState === WebSocket.OPEN) socket.send(new TextEncoder().encode(String.fromCharCode(channel) + text));
    };
    const resize = () => {
        fit.fit();
        write(RESIZE, JSON.stringify({ Width: terminal.cols, Height: terminal.rows }));
    };
    const observer = new ResizeObserver(resize);
    let ending = "The connection was refused.";
    terminal.onData((text) => write(STDIN, text));
    onState("Connecting…");
    socket.onopen = () => {
        ending = "The connection was lost.";
        observer.observe(parent);
        terminal.focus();
        onState("Connected. Shift+Tab leaves the terminal.");
    };
    socket.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => {
        const message = new Uint8Array(data);
        const payload = message.subarray(1);
        if (message[0] !== STATUS) terminal.write(payload);
        else if (payload.length)
            ending = (JSON.parse(new TextDecoder().decode(payload)) as { message?: string }).message ?? "The shell has exited.";
    };
    socket.onclose = () => onState(ending);
    return () => {
        socket.onclose = null;
        socket.close();
        observer.disconnect();
        terminal.dispose();
    };
}

function Session({ path }: { path: string }) {
    const parent = useRef<HTMLDivElement>(null);
    const [state, setState] = useState("");
    useLayoutEffect(() => (parent.current ? attach(parent.current, path, setState) : undefined), [path]);
    return (
        <>
            <div class="shell panel">
                <div ref={parent} />
            </div>
            <p class="muted" role="status">
                {state}
            </p>
        </>
    );
}

/** The shell starts on a click: following a link must not run anything. */
export function Terminal({ object }: Subject) {
    const { container, picker, status } = useContainer(object as Pod);
    const [session, setSession] = useState({ container: "", number: 0 });
    const running = status?.state?.running;
    const open = session.container === container;
    const needs = ["create", "get"].map((verb) => right(verb, "pods/exec", object.metadata));
    const connect = () => setSession({ container, number: session.number + 1 });
    const command = SHELL.map((word) => `&command=${encodeURIComponent(word)}`).join("");
    const path =
        withQuery(`${objectPath(PODS, object.metadata)}/exec`, { container, stdin: true, stdout: true, tty: true }) + command;
    return (
        <>
            <div class="bar filters">
                {picker}
                <Guarded needs={needs} class={open ? "" : "primary"} disabled={!running} onClick={connect}>
                    {open ? "New shell" : "Start a shell"}
                </Guarded>
            </div>
            {open ? (
                <Session key={session.number} path={path} />
            ) : (
                <Empty>{running ? "Runs bash or sh in the container." : "The container is not running."}</Empty>
            )}
        </>
    );
}
