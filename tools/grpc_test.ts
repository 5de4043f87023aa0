import { fileURLToPath } from "node:url";
import { assertEquals } from "../lib/testing/assert.ts";
import { generate } from "./grpc.ts";

async function readTree(directory: string, prefix = ""): Promise<[string, string][]> {
  const files: [string, string][] = [];
  for await (const { name, isDirectory } of Deno.readDir(directory + prefix)) {
    const path = `${prefix}/${name}`;
    if (isDirectory) files.push(...await readTree(directory, path));
    else files.push([path, await Deno.readTextFile(directory + path)]);
  }
  return files.sort(([a], [b]) => a < b ? -1 : 1);
}

Deno.test("the generated gRPC code matches the .proto files (if not, run `deno task grpc`)", async () => {
  const directory = await Deno.makeTempDir({ prefix: "takhin_grpc_" });
  try {
    await generate(directory);
    const committed = fileURLToPath(
      new URL("../services/console/grpc/generated/", import.meta.url),
    );
    assertEquals(await readTree(`${directory}/generated`), await readTree(committed));
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});
