import { ClusterClient } from "../../../../client/cluster.ts";
import { assertEquals, assertMatch } from "../../../../lib/testing/assert.ts";
import { until } from "../../../../lib/testing/wait.ts";
import {
  openTransaction,
  ORPHAN,
  startProducer,
  UNVERIFIED,
} from "../../../../tests/support/open_transactions.ts";
import { TemporaryDirectory } from "../../../../tests/support/temporary_directory.ts";
import { TestCluster } from "../../../../tests/support/test_cluster.ts";
import { addTopic } from "../../../../tests/support/topics.ts";
import { CONSOLE } from "../../mount.ts";
import { ConsoleNode } from "../testing/console_node.ts";

Deno.test("hanging transactions: a viewer finds them, and an admin's abort is audited", async () => {
  await using directory = await TemporaryDirectory.create();
  const log = directory.join("audit.log");
  await using api = await ConsoleNode.start({ ...UNVERIFIED, "takhin.audit.log": log });
  using client = api.client();
  await addTopic(client, "t");
  await openTransaction(client, "hanging", ORPHAN, "t");
  await openTransaction(client, "live", await startProducer(client, "pay"), "t");
  const find = async () =>
    (await api.request("GET", "/hanging-transactions", undefined, "view")).body;
  const abort = async (rest: string, role?: "write") =>
    (await api.request("DELETE", `/hanging-transactions/t/${rest}`, undefined, role)).status;
  assertEquals([await abort("0/0", "write"), await abort("0/0?dryRun=true")], [403, 200]);
  assertEquals([await abort("0/1"), await abort("1/0"), await abort("0/x")], [409, 404, 400]);
  const { hanging } = await find();
  assertEquals([hanging.length, hanging[0].startOffset, hanging[0].producerId], [1, "0", "777777"]);
  assertEquals([await abort("0/0"), await abort("0/1?force=true")], [200, 200]);
  assertEquals(await find(), { hanging: [], unknown: [], unchecked: [] });
  const audited = () => Deno.readTextFileSync(log).match(/"AbortTransaction".*\n/g) ?? [];
  await until(() => audited().length === 2);
  assertMatch(
    audited().join(""),
    /"startOffset":0,"force":false.*\n.*"startOffset":1,"force":true/,
  );
});

Deno.test("hanging transactions: the console aborts one whose leader is another node", async () => {
  const options = { httpAddress: "127.0.0.1:0", mounts: [{ ...CONSOLE, http2: undefined }] };
  await using cluster = await TestCluster.start(3, () => UNVERIFIED, options);
  using client = new ClusterClient(cluster.clientOptions);
  await addTopic(client, "t", { replicas: [[2, 3]] });
  await openTransaction(client, "hanging", ORPHAN, "t");
  await openTransaction(client, "live", await startProducer(client, "pay"), "t");
  const url = `${cluster.nodes[0].broker!.httpUrl}/api/v1/hanging-transactions`;
  const find = async () => (await (await fetch(url)).json()).hanging.length;
  assertEquals(await find(), 1);
  const response = await fetch(`${url}/t/0/0`, { method: "DELETE" });
  assertEquals(response.status, 200, await response.text());
  assertEquals(await find(), 0);
});
