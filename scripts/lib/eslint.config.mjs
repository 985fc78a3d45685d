import js from "@eslint/js";

const globals = {
  AbortController: "readonly",
  AbortSignal: "readonly",
  console: "readonly",
  fetch: "readonly",
  process: "readonly",
};

export default [js.configs.recommended, { languageOptions: { globals } }];
