import { assertEquals } from "../lib/testing/assert.ts";
import { generate } from "./grpc.ts";

async function filesBelow(folder: string, prefix = ""): Promise<[string, string][]> {
  const files: [string, string][] = [];
  for await (const { name, isDirectory } of Deno.readDir(folder + prefix)) {
    const path = `${prefix}/${name}`;
    if (isDirectory) files.push(...await filesBelow(folder, path));
    else files.push([path, await Deno.readTextFile(folder + path)]);
  }
  return files.sort(([a], [b]) => a < b ? -1 : 1);
}

Deno.test("the code for gRPC is what its declarations say: if not, run `deno task grpc`", async () => {
  const folder = await Deno.makeTempDir({ prefix: "takhin_grpc_" });
  try {
    await generate(folder);
    const committed = new URL("../services/console/grpc/generated/", import.meta.url).pathname;
    assertEquals(await filesBelow(`${folder}/generated`), await filesBelow(committed));
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
