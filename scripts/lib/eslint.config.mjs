import js from "@eslint/js";

const globals = { AbortSignal: "readonly", console: "readonly", fetch: "readonly", process: "readonly" };

export default [js.configs.recommended, { languageOptions: { globals } }];
