/** How long legitimate clients of a secured node wait while other clients overload it. */
import { freePort } from "../../tests/support/processes/ports.ts";
import { outputOf } from "../../tests/support/processes/run.ts";
import { ProgramError, PROJECT } from "../../tests/support/processes/spawn.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { batchOfSize, produceBatch } from "../../tests/support/wire_records.ts";
import { createTopic } from "../../tests/support/test_broker.ts";
import { WireClient } from "../../tests/support/wire_client.ts";
import { requireNoError } from "../../client/cluster.ts";
import { awaitWithTimeout, systemClock } from "../../lib/async/clock.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { CreateAcls } from "../../protocol/messages/30_create_acls.ts";
import { Broker } from "../brokers/broker.ts";
import { memoryUsage } from "../brokers/process_usage.ts";
import { takhin } from "../brokers/takhin.ts";
import { MIB } from "../parts/part.ts";
import { atMost, type Figure, Results, TAKHIN } from "../results.ts";
import { CASES } from "./cases.ts";
import {
  authenticate,
  basicAuthorization,
  connectAs,
  connectTls,
  HOST,
  LARGE_TOPIC,
  LARGE_TOPIC_CONFIGS,
  nodeConfigs,
  type Ports,
  SECRET_BYTES,
  SECRET_FILE,
} from "./target.ts";

const TOPIC = "probe";
const REQUEST_BYTES = 200_000;

const PRODUCE_INTERVAL_MS = 25;
const OTHER_INTERVAL_MS = 200;

/** The probes continue after the load has exited, while the node closes its connections. */
const COOLDOWN_MS = 300;

/** A case or a probe that takes longer ends the run. */
const TIMEOUT_MS = 60_000;

const WAIT = atMost(250);
const NONE = atMost(0);

/** Kafka's codes for: allow WRITE on the topic with this literal name. */
const WRITE_ACL = { resourceType: 2, resourcePatternType: 3, operation: 4, permissionType: 3 };

/** Repeats `attempt` until `load` has settled. Returns the duration of the longest one. */
async function longestMs(
  load: Promise<unknown>,
  intervalMs: number,
  attempt: () => Promise<void>,
): Promise<number> {
  let isDone = false;
  load.then(() => isDone = true, () => isDone = true);
  let longest = 0;
  for (; !isDone; await sleep(intervalMs)) {
    const startMs = performance.now();
    if (await awaitWithTimeout(systemClock, TIMEOUT_MS, attempt()) === null) {
      throw new ProgramError(`the node did not respond within ${TIMEOUT_MS} ms`);
    }
    longest = Math.max(longest, performance.now() - startMs);
  }
  return longest;
}

class OverloadRun {
  private readonly batch = batchOfSize(REQUEST_BYTES);
  private httpFailures = 0;

  constructor(
    private readonly ports: Ports,
    private readonly producer: WireClient,
    private readonly results: Results,
  ) {}

  /** Also prints the figure, because a run takes over a minute. */
  record(figure: Figure, value: number): void {
    console.error(`${figure.name}: ${value.toFixed(0)} ${figure.unit}`);
    this.results.record({ digits: 0, ...figure }, TAKHIN, value);
  }

  async produce(): Promise<void> {
    const { errorCode } = await produceBatch(this.producer, TOPIC, this.batch);
    requireNoError(errorCode, null);
  }

  async post(): Promise<void> {
    try {
      const response = await fetch(`http://${HOST}:${this.ports.http}/api/v1/topics?dryRun=true`, {
        method: "POST",
        headers: {
          "authorization": basicAuthorization("admin"),
          "content-type": "application/json",
        },
        body: JSON.stringify({ name: "other" }),
      });
      const text = await response.text();
      if (!response.ok) throw new Error(`${response.status} ${text}`);
    } catch (error) {
      if (this.httpFailures++ === 0) console.error(`the administrator's POST failed: ${error}`);
    }
  }

  private async connect(): Promise<void> {
    using client = WireClient.over(await connectTls(this.ports.tls));
    await authenticate(client, "producer");
  }

  async measure(index: number, secretDirectory: string): Promise<void> {
    const { name } = CASES[index];
    const program = [
      Deno.execPath(),
      "run",
      "--allow-all",
      joinPath(PROJECT, "bench/overload/load.ts"),
    ];
    const load = outputOf(
      [...program, String(index), JSON.stringify(this.ports), secretDirectory],
      {
        timeoutMs: TIMEOUT_MS,
      },
    ).finally(() => sleep(COOLDOWN_MS));
    this.httpFailures = 0;
    const [count, produceMs, connectMs] = await Promise.all([
      load,
      longestMs(load, PRODUCE_INTERVAL_MS, () => this.produce()),
      longestMs(load, OTHER_INTERVAL_MS, () => this.connect()),
      longestMs(load, OTHER_INTERVAL_MS, () => this.post()),
    ]);
    console.error(`${name}: ${count.trim()} requests or connections`);
    this.record({ name: `${name}: longest produce`, unit: "ms", target: WAIT }, produceMs);
    this.record({ name: `${name}: longest new connection`, unit: "ms" }, connectMs);
    const failures = { name: `${name}: failed HTTP requests`, unit: "requests", target: NONE };
    this.record(failures, this.httpFailures);
  }
}

/** `only` selects the cases whose name contains it. */
export async function overloadResults(directory: string, only: string): Promise<Results> {
  const results = new Results(
    "Overload",
    "One run of one node with SASL and an authorizer. While another process on this machine runs each case, " +
      `an authenticated producer sends a 200 KB request every ${PRODUCE_INTERVAL_MS} ms. Every ` +
      `${OTHER_INTERVAL_MS} ms, a new client connects with TLS and SASL, and an administrator sends an HTTP ` +
      "POST. Silent, trickling and stalling Kafka connections announce a request of 500,000 bytes.",
  );
  const ports = {
    plaintext: freePort(),
    sasl: freePort(),
    tls: freePort(),
    controller: freePort(),
    http: freePort(),
    https: freePort(),
    grpc: freePort(),
  };
  // The path must be short, so that 2,000 references to it fit in a connector config.
  const secretDirectory = await Deno.makeTempDir();
  await using _cleanup = {
    [Symbol.asyncDispose]: () => Deno.remove(secretDirectory, { recursive: true }),
  };
  await Deno.writeTextFile(joinPath(secretDirectory, SECRET_FILE), "s".repeat(SECRET_BYTES));
  const kind = takhin(TAKHIN, PROJECT, () => nodeConfigs(ports, secretDirectory));
  const node = await Broker.start(kind, directory, ports.plaintext);
  try {
    using admin = await connectAs("admin", ports);
    await createTopic(admin, TOPIC);
    await createTopic(admin, LARGE_TOPIC, { configs: LARGE_TOPIC_CONFIGS });
    const acl = { ...WRITE_ACL, resourceName: TOPIC, principal: "User:producer", host: "*" };
    await admin.request(CreateAcls, 3, { creations: [acl] });
    using producer = await connectAs("producer", ports);
    const overload = new OverloadRun(ports, producer, results);
    // The first requests load code, which is not what this measures.
    await overload.post();
    await overload.produce();
    for (const [index, { name, peakMibMax }] of CASES.entries()) {
      if (!name.includes(only)) continue;
      // This resets the peak (`proc_pid_clear_refs(5)`).
      if (peakMibMax !== undefined) await Deno.writeTextFile(`/proc/${node.pid}/clear_refs`, "5");
      await overload.measure(index, secretDirectory);
      if (peakMibMax === undefined) continue;
      const peak = { name: `${name}: peak memory`, unit: "MiB", target: atMost(peakMibMax) };
      overload.record(peak, memoryUsage(node.pid).residentBytesMax / MIB);
    }
    const memory = { name: "final resident memory of the node", unit: "MiB" };
    overload.record(memory, memoryUsage(node.pid).residentBytes / MIB);
  } finally {
    await node.kill();
  }
  return results;
}
