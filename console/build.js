// Writes the page and the licences of the bundled libraries to build/console, and the tests to build/console-test.
import { build } from "esbuild";
import fs from "node:fs";

const OUT = "../build/console";

/** @param {string} folder */
function notice(folder) {
    /** @type {unknown} */
    const manifest = JSON.parse(fs.readFileSync(`${folder}/package.json`, "utf8"));
    const { name, version, license } = /** @type {{name: string, version: string, license: string}} */ (manifest);
    const file = fs.readdirSync(folder).find((entry) => /^licen[cs]e/i.test(entry));
    if (!file) throw new Error(`${name} has no licence file`);
    return `== ${name} ${version} (${license})\n\n${fs.readFileSync(`${folder}/${file}`, "utf8").trim()}\n`;
}

fs.rmSync(OUT, { recursive: true, force: true });
const { metafile } = await build({
    entryPoints: ["src/main.tsx", "src/index.html", "src/icon.svg"],
    loader: { ".html": "copy", ".svg": "copy" },
    outdir: OUT,
    bundle: true,
    splitting: true,
    minify: true,
    format: "esm",
    target: "es2022",
    metafile: true,
});
const libraries = new Set(
    Object.keys(metafile.inputs).flatMap((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []),
);
fs.writeFileSync(`${OUT}/LICENSES.txt`, [...libraries].sort().map(notice).join("\n"));

await build({
    entryPoints: ["test/*.run.ts"],
    outdir: `${OUT}-test`,
    outExtension: { ".js": ".cjs" },
    bundle: true,
    platform: "node",
    packages: "external",
    sourcemap: "inline",
});
