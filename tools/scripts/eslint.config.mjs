import js from "@eslint/js";
import globals from "globals";

const pages = ["internal/console/web/*.js"];

export default [
  js.configs.recommended,
  { ignores: pages, languageOptions: { globals: globals.node } },
  { files: pages, languageOptions: { sourceType: "script", globals: globals.browser } },
];
