import js from "@eslint/js";
import hooks from "eslint-plugin-react-hooks";
import { defineConfig } from "eslint/config";
import ts from "typescript-eslint";

const MARKUP = "/^(dangerouslySetInnerHTML|innerHTML|outerHTML|insertAdjacentHTML|srcdoc)$/";

export default defineConfig(js.configs.recommended, ts.configs.strictTypeChecked, hooks.configs["recommended-latest"], {
    languageOptions: { parserOptions: { projectService: true } },
    rules: {
        "no-undef": "off", // tsc checks this
        "no-restricted-syntax": ["error", { selector: `[name=${MARKUP}]`, message: "Text from the cluster must stay text." }],
        "react-hooks/exhaustive-deps": "error",
        "@typescript-eslint/no-confusing-void-expression": ["error", { ignoreArrowShorthand: true }],
        "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true }],
        "@typescript-eslint/no-floating-promises": [
            "error",
            { allowForKnownSafeCalls: [{ from: "package", package: "node:test", name: "test" }] },
        ],
    },
});
