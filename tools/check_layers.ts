/** Checks the repository against the architecture rules in `layers/rules.ts`. Part of `deno task check`. */
import { readSourceFiles } from "./layers/import_graph.ts";
import { findViolations } from "./layers/violations.ts";

const files = readSourceFiles(new URL("../", import.meta.url));
const violations = findViolations(files);
for (const violation of violations) console.error(violation);
if (violations.length > 0) Deno.exit(1);
console.log(`Checked the layers of ${files.length} files`);
