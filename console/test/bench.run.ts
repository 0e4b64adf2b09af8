// The browser's part of bench/console: one round, printed as JSON. The argument is the number of pods.
import fs from "node:fs";
import { sum } from "../src/model/format";
import { launch, startDashboard, STEP_MS } from "./tools";

/** Milliseconds from the start of navigation to the frame after the element has appeared. */
async function appearance(selector: string) {
    while (!document.querySelector(selector)) await new Promise(requestAnimationFrame);
    await new Promise(requestAnimationFrame);
    return performance.now();
}

/** Three rows in each frame. */
async function scroll(table: Element) {
    const intervals = [];
    let last = await new Promise(requestAnimationFrame);
    while (intervals.length < 300) {
        table.scrollTop += 108;
        const now = await new Promise(requestAnimationFrame);
        intervals.push(now - last);
        last = now;
    }
    return intervals.sort((a, b) => a - b);
}

async function main(pods: number) {
    const dashboard = await startDashboard();
    const browser = await launch();
    try {
        const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
        await page.goto(`${dashboard.origin}/icon.svg`);
        await page.evaluate((token) => localStorage.setItem("token", token), dashboard.token);
        const session = await browser.newBrowserCDPSession();
        const cpuMs = async () =>
            1000 * sum((await session.send("SystemInfo.getProcessInfo")).processInfo.map(({ cpuTime }) => cpuTime));
        const atStart = await cpuMs();
        await page.goto(`${dashboard.origin}/#/r/pods`, { waitUntil: "commit" });
        setTimeout(() => void browser.close(), STEP_MS).unref();
        const [first, all] = await Promise.all(
            [".rows a", `[aria-rowcount="${pods + 1}"]`].map((selector) => page.evaluate(appearance, selector)),
        );
        const loaded = await cpuMs();
        const frames = await page.locator(".table").evaluate(scroll);
        const peak = /VmHWM:\s*(\d+)/.exec(fs.readFileSync(`/proc/${dashboard.pid}/status`, "utf8"))?.[1];
        console.log(
            JSON.stringify({
                "first rows, ms": first,
                "all rows, ms": all,
                "frame, median, ms": frames[150],
                "frame, 99th percentile, ms": frames[296],
                "browser CPU, all rows, ms": loaded - atStart,
                "browser CPU per frame, ms": ((await cpuMs()) - loaded) / frames.length,
                "peak RSS of the command, MB": (Number(peak) * 1024) / 1e6,
            }),
        );
    } finally {
        await browser.close();
        await dashboard.stop();
    }
}

void main(Number(process.argv[2]));
