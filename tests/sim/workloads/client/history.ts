/** One history of `takhin/client` applications on a cluster with faults. */
import { committedOffsets, partitionName } from "../../../../client/admin/group_offsets.ts";
import { inNextIteration } from "../../../../lib/async/clock.ts";
import type { Patch } from "../../../../lib/testing/patches.ts";
import { ClientConnection } from "../../../../peers/connection.ts";
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { JoinGroup } from "../../../../protocol/messages/11_join_group.ts";
import { ApiVersions } from "../../../../protocol/messages/18_api_versions.ts";
import type { Decoded } from "../../../../protocol/schema/schema.ts";
import { Admin } from "../../../../sdk/client/admin/admin.ts";
import { Producer } from "../../../../sdk/client/producer/producer.ts";
import { clientFactory } from "../../../../sdk/runtime/clients.ts";
import { Consumer } from "../../clients/consumer.ts";
import type { PreparedCluster } from "../../clusters/prepared_cluster.ts";
import { SimulatedCluster } from "../../clusters/simulated_cluster.ts";
import { CLIENT_PORT } from "../../core/machine.ts";
import { allOf, overrideMethod } from "../../core/overrides.ts";
import { type EventCounts, runHistory, Simulation } from "../../core/simulation.ts";
import { FaultInjector, type FaultKind } from "../../faults/fault_injector.ts";
import { Application, GROUP, INPUT, Instance, OUTPUT, type World } from "./application.ts";
import {
  BOOTSTRAP_SERVERS,
  ClientProcess,
  isInClientProcess,
  simulatedRuntime,
} from "./client_process.ts";
import { Ledger, type Logs } from "./ledger.ts";
import { auditRecords, copyRecords, readRecords } from "./readers.ts";
import { RequestFaults } from "./request_faults.ts";
import { REPORT_MS_MAX, Stall, type StallKind, STALLS } from "./stalls.ts";
import { writeRecords, writeTransactions } from "./writers.ts";

/** Consecutive seeds cycle through the workloads, the group protocols and the transaction versions. */
const WORKLOADS = [
  "group",
  "pipeline",
  "group with re-creation",
  "pipeline with re-creation",
] as const;

type Workload = typeof WORKLOADS[number];

export interface Variant {
  readonly workload: Workload;
  readonly protocol: World["protocol"];
  readonly transactionVersion: 1 | 2;
  readonly stall: StallKind | null;
}

/** A stall makes a history several times as expensive, so only three of seven seeds have one. */
function stallOf(seed: number): StallKind | null {
  return seed % 7 % 2 === 1 ? STALLS[(seed - 1) % STALLS.length] : null;
}

export const CLIENT_FAULTS = [
  "client killed",
  "client paused",
  "client isolated",
  "client restarted",
] as const;

const BROKER_FAULTS: readonly FaultKind[] = [
  "kill",
  "kill",
  "killAll",
  "losePower",
  "restart",
  "hang",
  "isolate",
  "breakConnections",
  "deposeLeader",
  "deposeLeader",
];

/** Clients can still reach a deposed leader of these partitions. */
const DEPOSED = [INPUT, "__consumer_offsets", "__transaction_state"].map((topic) => ({
  topic,
  partition: 0,
}));

/** This replaces the client's 45 seconds, so that sessions expire within short histories. */
const CLASSIC_SESSION_MS = 4000;

const CONFIG = {
  "auto.create.topics.enable": "false",
  "group.initial.rebalance.delay.ms": "100",
  "group.min.session.timeout.ms": `${CLASSIC_SESSION_MS}`,
};

/** The time that the applications have to finish after the last fault. */
const RECOVERY_MS_MAX = 60_000;
const HISTORY_MS_MAX = 300_000;
const POLL_MS = 200;

/** The network address of the admin client. The applications have the following ones. */
const OPERATOR = 200;

/** Records the applications' commits, shortens their sessions, and can hide transaction version 2. */
function interceptRequests({ sim, input }: World, hidesFeatures: boolean): Patch {
  return overrideMethod(
    ClientConnection.prototype,
    (self) => self.request,
    (request) =>
      async function (api, version, body, ...rest) {
        if (!isInClientProcess()) return request.call(this, api, version, body, ...rest);
        const sentMs = sim.nowMs;
        if (api.key === JoinGroup.key) {
          Object.assign(body, {
            sessionTimeoutMs: CLASSIC_SESSION_MS,
          });
        }
        const response = await request.call(this, api, version, body, ...rest);
        if (api.key === ApiVersions.key && hidesFeatures) {
          Object.assign(response, {
            finalizedFeatures: [],
          });
        }
        if (api.key !== OffsetCommit.key) return response;
        const sent = (body as unknown as Decoded<typeof OffsetCommit.request>).topics;
        const { topics } = response as unknown as Decoded<typeof OffsetCommit.response>;
        for (
          const { partitionIndex: partition, committedOffset: offset } of sent[0]?.partitions ?? []
        ) {
          const result = topics[0].partitions.find((each) => each.partitionIndex === partition);
          sim.log(`commit of ${partition}@${offset}: error code ${result?.errorCode}`);
          if (result?.errorCode === 0) input.commits.push({ partition, offset, sentMs });
        }
        return response;
      },
  );
}

class History {
  private readonly sim: Simulation;
  private readonly operator: ClientProcess;
  private readonly applications: Application[] = [];
  private readonly observer = clientFactory({ bootstrapServers: BOOTSTRAP_SERVERS }, "operator")();
  private partitions = 2;

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly world: World,
    private readonly workload: Workload,
  ) {
    this.sim = world.sim;
    this.operator = new ClientProcess(world.network, "operator", OPERATOR);
  }

  async run(): Promise<void> {
    const { cluster, sim, world, workload, applications } = this;
    // `cluster.start` would also check the brokers' invariants, which other workloads cover.
    for (const machine of cluster.machines) {
      Object.assign(machine.config, CONFIG);
      machine.start();
    }
    await cluster.untilHealthy();
    const read = workload.startsWith("pipeline") ? copyRecords : readRecords;
    const programs = {
      writer: writeRecords,
      transactor: writeTransactions,
      one: read,
      two: read,
      auditor: auditRecords,
    };
    for (const [name, program] of Object.entries(programs)) {
      applications.push(new Application(world, name, OPERATOR + 1 + applications.length, program));
    }
    if (world.hasFaults) {
      world.requestFaults.percent = sim.pick([0.5, 2, 5]);
      await sim.sleep(sim.between(0, 1000));
      await Promise.all([this.disturbClients(), this.disturbCluster()]);
    }
    sim.log("the faults end");
    world.hasFaults = false;
    world.requestFaults.percent = 0;
    await this.stopWriters(applications.slice(0, 2));
    if (world.stall.kind !== null) await this.stall(world.stall.kind);
    const logs = await this.readLogs(INPUT, this.partitions);
    world.input.checkWrites(logs);
    world.input.checkReads(logs);
    await this.untilConsumed(logs);
    await this.until("all consumers are healthy", () => world.stall.isHealthy);
    if (world.stall.kind !== "no fault" && sim.chance(30)) {
      sim.log("the consumers close without a network");
      for (const { instance } of applications) world.network.isolated.add(instance.machine);
    }
    await Promise.all(applications.map((each) => each.stop()));
    world.input.checkReads(logs);
    if (workload.startsWith("pipeline")) return await this.checkCopies(logs);
    const missed = logs.flat().find(({ value }) => !world.input.processedMs.has(value));
    if (missed !== undefined) {
      sim.fail(`${missed.value} at offset ${missed.offset} was never processed`);
    }
  }

  /** Writes to every partition during a long fault. The consumers must get there, or report why not. */
  private async stall(kind: StallKind): Promise<void> {
    const { sim, world, world: { network, requestFaults, stall } } = this;
    // Only the connections of an `Instance` have request faults.
    const writer = kind === "dropped connections"
      ? new Instance(world, "idler", 0, OPERATOR)
      : this.operator;
    const producer = writer.enter(() =>
      new Producer({ bootstrapServers: BOOTSTRAP_SERVERS, timeout: "5s" })
    );
    await writer.enter(() => this.writeToAll(producer, "before"));
    await this.untilConsumed(await this.readLogs(INPUT, this.partitions));
    await sim.sleep(sim.between(1000, 3000));
    await this.startStall(kind);
    await writer.enter(() => this.writeToAll(producer, "during").then(() => producer.close()));
    const deadlineMs = sim.nowMs + REPORT_MS_MAX;
    const logs = await this.readLogs(INPUT, this.partitions);
    if (kind === "no fault") await sim.sleep(REPORT_MS_MAX);
    const goal = `makes progress or reports the cause (${kind})`;
    await this.until(
      `the auditor ${goal}`,
      () => stall.isReportedBy("auditor") || this.isAudited(logs),
      deadlineMs,
    );
    await this.until(
      `the group ${goal}`,
      () => stall.isReportedBy("one") || stall.isReportedBy("two") || this.isCommitted(logs),
      deadlineMs,
    );
    sim.log("the stall ends");
    stall.isActive = false;
    requestFaults.refusedHost = null;
    network.heal();
  }

  private async startStall(kind: StallKind): Promise<void> {
    const { sim, world: { network, requestFaults, stall } } = this;
    const { topics } = await this.operator.enter(() => this.observer.metadata([INPUT]));
    const { leaderId } = sim.pick(topics[0].partitions);
    sim.count(kind);
    sim.log(`the stall starts: ${kind}`);
    stall.isActive = true;
    if (kind === "dropped connections") requestFaults.dropConnections();
    else if (kind === "refused leader") requestFaults.refusedHost = `10.0.0.${leaderId}`;
    else if (kind === "unreachable leader") {
      for (const { instance } of this.applications) {
        network.block(instance.machine, leaderId, CLIENT_PORT);
      }
    }
  }

  private async writeToAll(producer: Producer, name: string): Promise<void> {
    for (let partition = 0; partition < this.partitions; partition++) {
      const value = `${name}/${partition}`;
      const write = this.world.input.startWrite(name, [value], false);
      await producer.send(INPUT, { partition, value }).then(
        () => write.outcome = "acknowledged",
        (error) => this.sim.fail(`an idle producer failed on a healthy cluster: ${error}`),
      );
    }
  }

  private administer<T>(call: (admin: Admin) => Promise<T>): Promise<T> {
    return this.operator.enter(async () => {
      await using admin = new Admin({ bootstrapServers: BOOTSTRAP_SERVERS });
      return await call(admin);
    });
  }

  private async disturbClients(): Promise<void> {
    const { sim, world: { network, protocol, requestFaults, stall } } = this;
    for (let remaining = sim.between(2, 6); remaining > 0; remaining--) {
      const application = sim.pick(this.applications);
      const { instance } = application;
      const fault = sim.pick(CLIENT_FAULTS);
      const durationMs = sim.between(1, sim.pick([300, protocol === "classic" ? 6000 : 2500]));
      sim.count(fault);
      instance.log(fault);
      if (stall.kind === "dropped connections" && sim.chance(20)) requestFaults.dropConnections();
      if (fault === "client killed") application.kill();
      else if (fault === "client restarted") application.terminate();
      else if (fault === "client paused") {
        instance.pauses++;
        instance.process.hang();
        await sim.sleep(durationMs);
        instance.process.resume();
      } else {
        network.isolated.add(instance.machine);
        if (sim.chance(40)) application.terminate();
        await sim.sleep(durationMs);
        network.isolated.delete(instance.machine);
      }
      await sim.sleep(sim.between(1, 700));
    }
  }

  private async disturbCluster(): Promise<void> {
    const { cluster, sim, world } = this;
    const injector = new FaultInjector(cluster, DEPOSED, BROKER_FAULTS);
    await injector.run(sim.between(0, 2));
    await cluster.heal();
    if (world.recreatesTopic) {
      await sim.sleep(sim.between(1, 1500));
      const partitions = this.partitions = sim.between(1, 3);
      await this.administer(async (admin) => {
        await admin.deleteTopic(INPUT);
        await admin.createTopic(INPUT, { partitions });
      });
      await cluster.untilHealthy();
      world.input.createdMs = sim.nowMs;
      sim.count("topic re-created");
    } else if (sim.chance(50)) {
      await this.administer((admin) => admin.createPartitions(INPUT, ++this.partitions));
      sim.count("partition added");
    }
    sim.log(`the input has ${this.partitions} partitions`);
    await sim.sleep(sim.between(1, 1000));
    await injector.run(sim.between(0, 2));
    await cluster.heal();
  }

  private async until(
    goal: string,
    holds: () => boolean | Promise<boolean>,
    deadlineMs = this.sim.nowMs + RECOVERY_MS_MAX,
  ): Promise<void> {
    const { sim } = this;
    while (!await holds()) {
      if (sim.nowMs > deadlineMs) sim.fail(`stalled after the faults, waiting until ${goal}`);
      await sim.sleep(POLL_MS);
    }
  }

  private async stopWriters(writers: readonly Application[]): Promise<void> {
    const { sim, world: { input, requestFaults } } = this;
    const first = input.writes.length;
    await Promise.all(writers.map(async (writer) => {
      await this.until(
        `${writer.instance.application} writes again`,
        () =>
          input.writes.slice(first).some(({ producer, outcome }) =>
            producer === writer.instance.name && outcome === "acknowledged"
          ),
      );
      await writer.stop();
    }));
    await sim.sleep(Math.max(0, requestFaults.drainedMs - sim.nowMs) + POLL_MS);
  }

  /** Reads with the simulator's own consumer, which shares no code with the client under test. */
  private readLogs(topic: string, partitions: number): Promise<Logs> {
    return Promise.all(Array.from({ length: partitions }, async (_, partition) => {
      const client = this.cluster.createClient();
      const consumer = new Consumer(client, { topic, partition }, true);
      await consumer.readUntil(await new Consumer(client, { topic, partition }, false).endOffset());
      return consumer.records;
    }));
  }

  private async isCommitted(logs: Logs): Promise<boolean> {
    const committed = await this.operator.enter(() => committedOffsets(this.observer, GROUP));
    return logs.every((log, i) =>
      (committed.get(partitionName(INPUT, i))?.offset ?? 0) > (log.at(-1)?.offset ?? -1)
    );
  }

  private isAudited(logs: Logs): boolean {
    return logs.every((log, i) => log.every(({ value }) => this.world.isAudited(i, value)));
  }

  private async untilConsumed(logs: Logs): Promise<void> {
    const lastOffsets = logs.map((log) => log.at(-1)?.offset ?? -1);
    await this.until(`the commits pass offsets ${lastOffsets}`, () => this.isCommitted(logs));
    await this.until("the auditor has read all records", () => this.isAudited(logs));
  }

  private async checkCopies(input: Logs): Promise<void> {
    const output = await this.readLogs(OUTPUT, 1);
    this.world.output.checkWrites(output);
    const all = output[0].map(({ value }) => value.split(" ")[0]);
    const isCurrent = (value: string) => !this.world.input.predatesTopic(value);
    const copies = all.filter(isCurrent);
    const logs = input.map((log) => log.filter(({ value }) => isCurrent(value)));
    const fail = (problem: string) => this.sim.fail(`the output is not exact: ${problem}`);
    for (const { value } of input.flat()) if (!all.includes(value)) fail(`it lacks ${value}`);
    for (const log of logs) {
      const expected = new Set(log.map(({ value }) => value));
      const actual = copies.filter((value) => expected.has(value));
      const i = log.findIndex(({ value }, i) => actual[i] !== value);
      if (i >= 0) fail(`got ${actual[i]} instead of ${log[i].value}`);
    }
    const { length } = logs.flat();
    if (copies.length !== length) fail(`${copies.length} copies of ${length} records`);
  }
}

/** Returns the event log. Throws `InvariantViolationError` if an invariant is violated. */
export async function simulateClients(
  seed: number,
  prepared: PreparedCluster,
  counts: EventCounts,
  {
    stall = stallOf(seed),
    workload = stall === "slow transactions"
      ? "pipeline"
      : WORKLOADS[(seed - 1) % WORKLOADS.length],
    protocol = (seed + Math.floor(seed / STALLS.length)) % 3 === 0 ? "classic" : "consumer",
    transactionVersion = seed % 5 < 2 ? 1 : 2,
  }: Partial<Variant> = {},
): Promise<string> {
  const sim = new Simulation(seed, counts, prepared.endMs);
  const cluster = new SimulatedCluster(sim, prepared);
  const world: World = {
    sim,
    network: cluster.network,
    requestFaults: new RequestFaults(sim),
    stall: new Stall(sim, stall),
    input: new Ledger(sim),
    output: new Ledger(sim),
    protocol,
    recreatesTopic: workload.endsWith("re-creation"),
    hasFaults: stall !== "no fault",
    isAudited: () => false,
  };
  const variant =
    `${workload}, ${protocol} protocol, transaction version ${transactionVersion}, stall: ${stall}`;
  const undo = allOf(simulatedRuntime(sim), interceptRequests(world, transactionVersion === 1))();
  try {
    const history = new History(cluster, world, workload).run();
    return await runHistory(
      sim,
      `CLIENT_SEED=${seed} CLIENT_RUNS=1 (${variant})`,
      history,
      HISTORY_MS_MAX,
    );
  } finally {
    cluster.abandon();
    // Pending continuations must not see the real clock and network.
    await new Promise<void>(inNextIteration);
    undo();
  }
}
