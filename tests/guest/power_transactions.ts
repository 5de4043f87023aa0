/** Power cuts of a single node while Java and librdkafka move records in transactions. */
import { committedOffsets, partitionName } from "../../client/admin/group_offsets.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { takhinClient } from "../compat/clients/security.ts";
import { install } from "../compat/install/mod.ts";
import { PROCESSOR_KINDS } from "../compat/transactions/kinds.ts";
import { PARTITIONS, Pipeline } from "../compat/transactions/pipeline.ts";
import { freePort, HOST } from "../support/processes/ports.ts";
import { sleep } from "../support/sleep.ts";
import { GUEST_TIMEOUT_MS } from "./guest.ts";
import type { Operator } from "./operator.ts";

const CUTS = 10;
const CLIENTS = ["java", "confluent-kafka"];
/** One client keeps moving records while the other waits for its old session to expire. */
const INPUT_RECORDS = 500_000;
const RECORDS_PER_CUT_MIN = 200;

/** Spreads the cuts over the steps of a transaction. */
const CUT_DELAY_MS_MAX = 1000;

/** A transaction stays open across a reboot, so that a producer that survives it can commit. */
const TRANSACTION_TIMEOUT_MS = 600_000;

const WAIT = { timeoutMs: GUEST_TIMEOUT_MS };

/** Returns the committed offset of each input partition. */
async function positionsOf({ group, input }: Pipeline, port: number): Promise<number[]> {
  using client = takhinClient(`${HOST}:${port}`, undefined);
  const committed = await committedOffsets(client, group);
  return Array.from(
    { length: PARTITIONS },
    (_, partition) => committed.get(partitionName(input, partition))?.offset ?? 0,
  );
}

/** Waits because the coordinator writes the markers of the last commits after the restart. */
async function requireAcknowledged(pipeline: Pipeline, port: number): Promise<void> {
  const { moved } = pipeline.counts;
  await waitUntil(async () => {
    const positions = await positionsOf(pipeline, port).catch(() => []); // It may still be loading.
    return positions.reduce((sum, offset) => sum + offset, 0) >= moved;
  }, `the offsets of ${pipeline.group} include all ${moved} acknowledged records`);
}

async function moveMore(pipelines: readonly Pipeline[]): Promise<void> {
  await Promise.all(pipelines.map((pipeline) => {
    const target = pipeline.counts.moved + RECORDS_PER_CUT_MIN;
    assert(target < INPUT_RECORDS, `${pipeline.name} has no input left`);
    const hasMoved = () => {
      pipeline.throwIfFailed();
      return pipeline.counts.moved >= target;
    };
    return waitUntil(hasMoved, `${pipeline.name} moves records`, WAIT);
  }));
}

/** Stops the processors before the end of their input, and checks the output up to their offsets. */
async function stopAndCheck(pipeline: Pipeline, port: number): Promise<string> {
  pipeline.sizes = [];
  await pipeline.finish();
  await requireAcknowledged(pipeline, port);
  pipeline.sizes = await positionsOf(pipeline, port);
  return `${pipeline.name}: ${await pipeline.checkExactlyOnce()}`;
}

export async function cutDuringTransactions(operator: Operator): Promise<string> {
  const { guest } = operator;
  await install(() => {});
  const port = freePort();
  // The offsets are checked on a second port, before the clients can repeat what was lost.
  const checkPort = freePort();
  await operator.configure(
    `listeners=PLAINTEXT://127.0.0.1:9092,HOST://127.0.0.1:${port},CHECK://127.0.0.1:${checkPort}\n` +
      "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT,CHECK:PLAINTEXT\n" +
      "group.min.session.timeout.ms=3000",
  );
  await operator.shell("sudo systemctl restart takhin");
  await guest.forward(port, port);
  await using stack = new AsyncDisposableStack();
  const pipelines = PROCESSOR_KINDS[2].filter(({ name }) => CLIENTS.includes(name)).map((kind) => {
    // With KIP-848, a static member's replacement fails until the old session has expired.
    const single = {
      ...kind,
      count: 1,
      hasStatic: false,
      transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
    };
    const bootstrap = () => `${HOST}:${port}`;
    return stack.use(new Pipeline(single, 2, INPUT_RECORDS, bootstrap, guest.directory.path));
  });
  for (const pipeline of pipelines) {
    for (const topic of [pipeline.input, pipeline.output]) {
      await operator.shell(`takhin topic create ${topic} --partitions ${PARTITIONS}`);
    }
    await pipeline.fill();
  }
  for (const pipeline of pipelines) pipeline.start();
  for (let cut = 0; cut < CUTS; cut++) {
    await moveMore(pipelines);
    await sleep(CUT_DELAY_MS_MAX * cut / CUTS);
    await guest.cutPower();
    await guest.boot();
    await operator.waitUntilActive();
    await operator.assertHealthy();
    await guest.forward(checkPort, checkPort);
    for (const pipeline of pipelines) await requireAcknowledged(pipeline, checkPort);
    await guest.forward(port, port);
  }
  await moveMore(pipelines);
  const summaries = await Promise.all(pipelines.map((each) => stopAndCheck(each, checkPort)));
  await operator.assertHealthy();
  assertEquals(
    await guest.shell("journalctl --unit takhin --output cat | grep -i 'level.:.error' || true"),
    "",
  );
  return summaries.join("; ");
}
