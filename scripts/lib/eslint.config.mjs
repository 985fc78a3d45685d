import js from "@eslint/js";

const globals = {
  AbortController: "readonly",
  AbortSignal: "readonly",
  console: "readonly",
  fetch: "readonly",
  process: "readonly",
};

// The type checker knows the browser's globals.
const page = { files: ["public/*.js", "server/tests/browser/layout/*.js"], rules: { "no-undef": "off" } };

export default [js.configs.recommended, { languageOptions: { globals } }, page];
