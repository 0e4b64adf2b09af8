import "@xterm/xterm/css/xterm.css";
import "uplot/dist/uPlot.min.css";
import "./style/base.css";
import "./style/parts.css";
import "./style/pages.css";
import { render } from "preact";
import { App } from "./App";
import { Params, readRoute } from "./route";
import { mayDiscard } from "./unsaved";

// The state of the history's entries that have been shown. A new entry has none.
const VISITED = true;
let shown = { ...readRoute(), address: location.href };
let session = "";

/** A change of the address cannot be prevented, only undone. */
function stay() {
    if (history.state === VISITED) {
        history.pushState(VISITED, "", shown.address);
    } else {
        history.replaceState(VISITED, "", shown.address);
        history.back();
    }
}

function show() {
    const next = readRoute();
    if ((next.path !== shown.path || next.params.tab !== shown.params.tab) && !mayDiscard()) {
        stay();
        return;
    }
    // The token leaves the address, so that it is in no shared link.
    const token = /^#token=(\w+)$/.exec(location.hash)?.[1];
    if (token) localStorage.setItem("token", (session = token));
    if (token ?? history.state !== VISITED) history.replaceState(VISITED, "", token && "#/");
    const { parts, params } = (shown = { ...readRoute(), address: location.href });
    const app = (
        <Params.Provider value={params}>
            <App key={session} parts={parts} />
        </Params.Provider>
    );
    render(app, document.getElementById("app") ?? document.body);
}

addEventListener("hashchange", show);
show();
