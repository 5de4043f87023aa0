import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { DOCUMENTED_METRICS } from "./metrics_reference.ts";

const FAMILIES = new URL("../../server/monitoring/families/", import.meta.url);

Deno.test("metrics reference: lists each family once", () => {
  const names = DOCUMENTED_METRICS.map(({ name }) => name);
  assertEquals(names, [...new Set(names)]);
});

Deno.test("metrics reference: includes every exported table of declarations", async () => {
  const missing: string[] = [];
  let tables = 0;
  for (const { name: file } of Deno.readDirSync(FAMILIES)) {
    if (file.endsWith("_test.ts")) continue;
    for (const [name, table] of Object.entries(await import(new URL(file, FAMILIES).href))) {
      if (!name.endsWith("_METRICS")) continue;
      tables++;
      const declared = Object.values(table as object);
      if (!declared.every((each) => DOCUMENTED_METRICS.includes(each))) missing.push(name);
    }
  }
  assert(tables > 10);
  assertEquals(missing, []);
});
