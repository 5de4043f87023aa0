import { assertEquals } from "../../../lib/testing/assert.ts";
import { ConsoleNode } from "./testing/console_node.ts";

const MANUAL = new URL("../../../docs/develop/admin-api.md", import.meta.url);
const ADDRESS = "http://127.0.0.1:8080";

/** Returns whether curl is installed and supports `--json`, which was added in 7.82. */
function hasCurl(): boolean {
  try {
    const { stdout } = new Deno.Command("curl", { args: ["--help", "all"] }).outputSync();
    return new TextDecoder().decode(stdout).includes("--json");
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

Deno.test({
  name: "docs/develop/admin-api.md: the REST examples succeed when run in order",
  ignore: !hasCurl(),
  async fn() {
    await using api = await ConsoleNode.start();
    // The gRPC examples need grpcurl, and one of them never exits.
    const [text] = (await Deno.readTextFile(MANUAL)).split("\n## gRPC API\n");
    const examples = [...text.matchAll(/^```sh\n([^]*?)^```$/gm)].map(([, code]) => code).join(
      "\n",
    );
    const script = examples
      .replaceAll(ADDRESS, api.node.broker.httpUrl!)
      .replaceAll(/^curl /gm, "curl --silent --show-error --write-out '\\n%{http_code}\\n' ");
    const { success, stdout, stderr } = await new Deno.Command("sh", { args: ["-ec", script] })
      .output();
    assertEquals([success, new TextDecoder().decode(stderr)], [true, ""]);
    const lines = new TextDecoder().decode(stdout).split("\n");
    const failed = lines.filter((line, i) => /^[45]\d\d$/.test(lines[i + 1] ?? "") && line !== "");
    assertEquals(failed, []);
    assertEquals(
      lines.filter((line) => /^20[01]$/.test(line)).length,
      script.match(/^curl /gm)!.length,
    );
    const { results } = JSON.parse(lines.findLast((line) => line.startsWith("{"))!);
    assertEquals(results.map(({ status }: { status: number }) => status), [200, 200, 200]);
  },
});
