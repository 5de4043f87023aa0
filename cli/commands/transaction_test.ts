import type { ClusterClient } from "../../client/cluster.ts";
import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { readCommitted } from "../../tests/support/committed_records.ts";
import { PairNode } from "../../tests/support/mirror/mirror_pair.ts";
import {
  openTransaction,
  ORPHAN,
  startProducer,
  UNVERIFIED,
} from "../../tests/support/open_transactions.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { addTopic, produceToLeader } from "../../tests/support/topics.ts";
import { batchOf } from "../../tests/support/wire_records.ts";
import { run, runWith } from "../testing/run.ts";

const ABORT = "abort --topic t --partition 0 --start-offset";

function checker(...shared: string[]) {
  return async (line: string, expectedCode: number, output: RegExp): Promise<void> => {
    const { code, out, err } = await run("transaction", ...line.split(" "), ...shared);
    assertMatch(out + err, output);
    assertEquals(code, expectedCode, line);
  };
}

/** Opens a hanging transaction at offset 0 of t-0, and a live one at offset 1. */
async function openBoth(client: ClusterClient): Promise<void> {
  await addTopic(client, "t");
  await openTransaction(client, "hanging", ORPHAN, "t");
  await openTransaction(client, "live", await startProducer(client, "pay"), "t");
}

Deno.test("transaction: aborting a hanging and a live transaction unblocks read_committed consumers", async () => {
  await using node = await PairNode.start(UNVERIFIED);
  const check = checker("-b", node.address);
  await check("list", 0, /^$/);
  await check("find-hanging", 0, /^No hanging/);
  await openBoth(node.client);
  await produceToLeader(node.client, "t", 0, batchOf(["plain"]));
  await check("list", 0, /\npay +Ongoing +1 /);
  await check("describe pay", 0, /600000 +t \(0\)/);
  await check("describe other", 1, /TRANSACTIONAL_ID_NOT_FOUND: other/);
  await check("find-hanging -t other", 1, /UNKNOWN_TOPIC/);
  await check("find-hanging -t t -p 1", 1, /has no partition 1/);
  await check("find-hanging", 0, /STATUS\nt +0 +0 +777777 +- +hanging\n$/);
  await check(`${ABORT} 1`, 1, /"pay".*not provably hanging.*by its transactional ID/);
  await check(`${ABORT} 1 --force --dry-run`, 0, /Would abort[^]*can break atomicity/);
  await check(`${ABORT} 2 --force`, 1, /No open transaction starts at offset 2/);
  await check(`${ABORT} 0 --json`, 0, /^\{"topic":"t".*"aborted":true\}\n$/);
  await check("abort pay", 0, /^Aborted the transaction of pay in t \(0\)/);
  await check("abort pay", 1, /no open transaction/);
  const { records } = await readCommitted(node.client, "t", 0, 0);
  assertEquals(records.map(({ value }) => atob(value!)), ["plain"]);
});

Deno.test("transaction abort: invalid arguments and a declined confirmation abort nothing", async () => {
  await using node = await PairNode.start(UNVERIFIED);
  const check = checker("-b", node.address);
  await openBoth(node.client);
  for (
    const line of ["abort", "abort pay --force", "abort -t t -p 0", `${ABORT} -1`, `${ABORT} 0 pay`]
  ) {
    await check(line, 2, /--start-offset/);
  }
  await check("find-hanging -p 0", 2, /requires --topic/);
  const { isTerminal, read } = Deno.stdin;
  Object.assign(Deno.stdin, { isTerminal: () => true, read: () => Promise.resolve(null) });
  try {
    const args = ["transaction", "abort", "pay", "-b", node.address];
    assertMatch((await runWith({ isTerminal: true }, ...args)).err, /\[y\/N\].*canceled/);
    assertEquals((await runWith({ isTerminal: true }, ...args, "--yes")).code, 0);
  } finally {
    Object.assign(Deno.stdin, { isTerminal, read });
  }
});

Deno.test("transaction: the status is unknown while ACLs can hide a transaction's owner", async () => {
  await using secured = await SecuredBroker.start(UNVERIFIED);
  using client = secured.node.broker.serviceHost.internalClient("test");
  await openBoth(client);
  await using directory = await TemporaryDirectory.create();
  const file = directory.join("alice.properties");
  await Deno.writeTextFile(
    file,
    "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=" +
      'org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="alice-secret";',
  );
  const check = checker("-b", `127.0.0.1:${secured.node.port}`, "--command-config", file);
  await check("find-hanging", 1, /Failed to check __consumer_offsets: TOPIC_AUTHORIZATION_FAILED/);
  await check("describe pay", 1, /TRANSACTIONAL_ID_AUTHORIZATION_FAILED/);
  const cluster = { type: "CLUSTER", name: "kafka-cluster", operation: "DESCRIBE" } as const;
  const ids = { type: "TRANSACTIONAL_ID", name: "*", operation: "DESCRIBE" } as const;
  for (const acl of [{}, { operation: "DESCRIBE_CONFIGS" }, { name: "*" }, cluster] as const) {
    await secured.allow(acl);
    await check("find-hanging", 1, /unknown\n.*unknown\n.*ACLs may hide/);
  }
  await secured.allow(ids);
  await check("find-hanging", 0, /STATUS\n.*hanging\n$/);
  await check(`${ABORT} 0`, 1, /CLUSTER_AUTHORIZATION_FAILED/);
  await secured.allow({ ...cluster, operation: "ALTER" });
  await check(`${ABORT} 0`, 0, /Aborted/);
  await secured.allow({ ...ids, name: "pa", pattern: "PREFIXED", permission: "DENY" });
  await check(`${ABORT} 1`, 1, /ACLs may hide/);
});
