/** Replaces `import.meta.url` in CommonJS. An ES module bundle has no `__filename`, so the main script is used. */
import { existsSync, realpathSync } from "node:fs";
import process from "node:process";
import { pathToFileURL } from "node:url";

function moduleUrl() {
  if (typeof __filename === "string") return pathToFileURL(__filename).href;
  const script = process.argv[1] ?? "main.js";
  return pathToFileURL(existsSync(script) ? realpathSync(script) : script).href;
}

const url = /* @__PURE__ */ moduleUrl();

export { url as "import.meta.url" };
