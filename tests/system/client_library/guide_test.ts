/** Runs the documented examples of `takhin/client`. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { Admin, Consumer } from "../../../sdk/client/mod.ts";
import { codeBlocks } from "../../support/guides/code_blocks.ts";
import { mustRun } from "../../support/processes/run.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { TestBroker } from "../../support/test_broker.ts";

const ROOT = new URL("../../../", import.meta.url);

function programOf(page: string): string {
  const blocks = Deno.readTextFileSync(new URL(page, ROOT)).matchAll(/^```[jt]s\n([^]*?)^```/gm);
  return Array.from(blocks, ([, source]) => source).join("\n");
}

async function outputOf(source: string): Promise<string> {
  await using directory = await TemporaryDirectory.create();
  const file = directory.join("example.ts");
  await Deno.writeTextFile(file, source);
  const deno = [Deno.execPath(), "run", "--quiet", "--allow-all", "--config=deno.json"];
  return new TextDecoder().decode(await mustRun([...deno, file]));
}

Deno.test("the client guide has the effects that it describes", async () => {
  await using node = await TestBroker.start({
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
  });
  const { bootstrapServers } = node.broker;
  // The process must also exit with a client that is not closed.
  const source = codeBlocks("docs/develop/client.md", "ts").join("\n")
    .replace("localhost:9092", bootstrapServers)
    .replace(
      "await using admin",
      "const admin",
    );
  assertEquals(await outputOf(source), "pizza\nsalad\ntea\nlag: 3\n");
  await using admin = new Admin({ bootstrapServers });
  assertEquals((await admin.listOffsets("orders-dead", "latest"))[0].offset, 1);
  for (const group of ["billing", "printer"]) {
    assertEquals((await admin.groupOffsets(group)).flatMap(({ offset }) => offset || []), [3]);
  }
  const receipts = [];
  for await (const { value } of new Consumer({ bootstrapServers, topics: ["receipts"] })) {
    receipts.push(value);
    if (value === "tea") break;
  }
  assertEquals(receipts, ["pizza", "salad", "tea"]);
});

Deno.test("both READMEs have the same example, which prints its record", async () => {
  const [english, chinese] = ["README.md", "README.zh-CN.md"].map((page) =>
    programOf(page).replace(/ \/\/ .*/g, "")
  );
  assertEquals(chinese, english);
  assertEquals(
    await outputOf(english.replace('"takhin"', `"${new URL("mod.ts", ROOT)}"`)),
    "hello\n",
  );
});
