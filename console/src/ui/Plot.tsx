import { useLayoutEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { clock } from "../model/format";

// These colours suit both themes.
const AXIS = { stroke: "#76849a", grid: { stroke: "#76849a28", width: 1 }, ticks: { show: false }, font: "11px sans-serif" };
const HEIGHT = 150;

interface Props {
    times: number[];
    values: number[];
    format: (value: number) => string;
    /** Possible steps of the vertical axis, ascending. */
    steps: number[];
}

export function Plot({ times, values, format, steps }: Props) {
    const parent = useRef<HTMLDivElement>(null);
    const plot = useRef<uPlot>();
    useLayoutEffect(() => {
        const element = parent.current;
        if (!element) return;
        const options: uPlot.Options = {
            width: element.clientWidth,
            height: HEIGHT,
            legend: { show: false },
            cursor: { show: false },
            scales: {
                x: { range: ({ data: [x] }) => [x[0] ?? 0, Math.max(x.at(-1) ?? 0, (x[0] ?? 0) + 60)] },
                y: { range: (_plot, _min, max) => [0, Math.max(max * 1.2, 2 * (steps[0] ?? 1))] },
            },
            axes: [
                { ...AXIS, size: 26, space: 80, values: (_, ticks) => ticks.map((tick) => clock(tick * 1000)) },
                {
                    ...AXIS,
                    size: 62,
                    incrs: steps,
                    values: (_, ticks) => ticks.map(format),
                },
            ],
            series: [{}, { stroke: "#3987e5", fill: "#3987e520", width: 2 }],
        };
        const chart = (plot.current = new uPlot(options, [[], []], element));
        const observer = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: HEIGHT }));
        observer.observe(element);
        return () => {
            observer.disconnect();
            chart.destroy();
        };
    }, [format, steps]);
    useLayoutEffect(() => plot.current?.setData([times, values]), [times, values]);
    return <div class="plot" ref={parent} />;
}
