import { assertEquals } from "../../lib/testing/assert.ts";
import { startAtEarliest } from "../../tests/support/share_groups.ts";
import { ProxyNode } from "./testing/proxy_node.ts";

const DOCUMENT = Deno.readTextFileSync(
  new URL("../../docs/develop/rest-proxy.md", import.meta.url),
);
const EXAMPLES = [...DOCUMENT.matchAll(/```sh\n([\s\S]*?)```/g)].map(([, code]) => code);

async function run(code: string): Promise<string> {
  const { code: status, stdout, stderr } = await new Deno.Command("bash", {
    args: ["-euo", "pipefail", "-c", code.replaceAll("curl ", "curl -sS --fail-with-body ")],
  }).output();
  const [out, errors] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  assertEquals([status, errors], [0, ""], `${code}\n${out}`);
  return out;
}

Deno.test("docs/develop/rest-proxy.md: the examples produce, consume and report lag as documented", async () => {
  await using proxy = await ProxyNode.start();
  const address = proxy.url.replace("http://", "");
  const [write, stream, read, receive, manage] = EXAMPLES.map((each) =>
    each.replaceAll("127.0.0.1:8082", address)
  );
  assertEquals(JSON.parse(await run(write)).error_code, 200);
  const codes = (await run(stream)).trimEnd().split("\r\n").map((each) =>
    JSON.parse(each).error_code
  );
  assertEquals(codes, [200, 200, 200]);
  const records = JSON.parse(/\[.*\]/.exec(await run(read))![0]);
  assertEquals(records.map(({ value }: { value: { id: number } }) => value.id), [1, 2, 3, 4]);
  await startAtEarliest(await proxy.node.connect(), "packing");
  assertEquals((await run(receive)).match(/"error_code":\w+/g), Array(2).fill('"error_code":null'));
  assertEquals(/"lag":\d+/.exec(await run(manage))?.[0], '"lag":0');
});
