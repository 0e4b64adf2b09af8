import "@xterm/xterm/css/xterm.css";
import "uplot/dist/uPlot.min.css";
import "./style/base.css";
import "./style/parts.css";
import "./style/pages.css";
import { render } from "preact";
import { App } from "./App";
import { Params, readRoute } from "./route";

function show() {
    // The token leaves the address, so that it is in no shared link.
    const token = /^#token=(\w+)$/.exec(location.hash)?.[1];
    if (token) {
        localStorage.setItem("token", token);
        history.replaceState(null, "", "#/");
    }
    const { parts, params } = readRoute();
    const app = (
        <Params.Provider value={params}>
            <App key={localStorage.getItem("token")} parts={parts} />
        </Params.Provider>
    );
    render(app, document.getElementById("app") ?? document.body);
}

addEventListener("hashchange", show);
show();
