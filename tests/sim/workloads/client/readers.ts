/** Applications that consume the input at least once, exactly once with transactions, or without a group. */
import type {
  ConsumerOptions,
  ConsumerRecord,
  TopicPartition,
} from "../../../../sdk/client/api.d.ts";
import { Consumer } from "../../../../sdk/client/consumer/consumer.ts";
import { RecordError } from "../../../../sdk/client/errors.ts";
import { GROUP, InjectedError, INPUT, type Instance, OUTPUT } from "./application.ts";
import { createProducer, transact, TRANSACTION_TIMEOUT_MS } from "./writers.ts";

export const MODES = ["for await", "run", "runBatches"] as const;

/** A slow handler can outlast the session of a KIP-848 member. */
const HANDLER_MS_MAX = [20, 20, 200, 1500];

const LONG_HANDLER_MS = 55_000;
const HANDLER_TIMEOUT_MS = 15_000;

type Handler = (records: ConsumerRecord[]) => Promise<void>;

/** One consumer. It checks that deliveries agree with the rebalance callbacks. */
class Reader {
  readonly consumer: Consumer;
  /** The state of each assigned partition. A new assignment starts with a new object. */
  readonly assigned = new Map<number, { isBusy: boolean; last?: ConsumerRecord }>();

  constructor(private readonly instance: Instance, options: Partial<ConsumerOptions>) {
    const { sim, protocol, recreatesTopic, stall } = instance.world;
    this.consumer = new Consumer({
      ...instance.options,
      topics: [INPUT],
      ...options,
      ...options.group && { protocol },
      ...stall.kind === "handler timeout" && { handlerTimeout: HANDLER_TIMEOUT_MS },
      logger: stall.observe(instance.application, () => this.consumer.status()),
      onError: (error) => {
        if (stall.is("failing handler")) return "retry";
        if (!(error.cause instanceof InjectedError) || sim.chance(10)) throw error;
        if (sim.chance(70)) return "retry";
        this.resumeLater(error);
        return "pause";
      },
      onPositionLost: (lost) => {
        const event = `lost its position: ${JSON.stringify(lost)}`;
        instance.log(event);
        if (!recreatesTopic) sim.fail(`${instance.name} ${event}`);
        delete this.assigned.get(lost.partition)?.last;
      },
      onAssigned: async (partitions) => {
        instance.log(`is assigned ${partitions.map(({ partition }) => partition)}`);
        if (instance.injects("slow callback", 20)) await instance.sleep(sim.between(1, 300));
        for (const { partition } of partitions) this.assigned.set(partition, { isBusy: false });
      },
      onRevoked: (partitions, isLost) => {
        sim.count(isLost ? "partitions lost" : "partitions revoked");
        instance.log(
          `${isLost ? "loses" : "revokes"} ${partitions.map(({ partition }) => partition)}`,
        );
        for (const { partition } of partitions) this.assigned.delete(partition);
      },
    });
  }

  resumeLater({ topic, partition }: TopicPartition): void {
    const { instance, instance: { world: { sim } } } = this;
    sim.watch(
      instance.sleep(sim.between(1, 300)).then(() => this.consumer.resume([{ topic, partition }])),
    );
  }

  private async deliver(records: ConsumerRecord[], handler: Handler): Promise<void> {
    const { instance, instance: { name, world: { sim } } } = this;
    const [{ partition }] = records;
    instance.log(`receives ${partition}@${records.map(({ offset }) => offset)}`);
    const state = this.assigned.get(partition);
    if (state === undefined) return sim.fail(`${name} received unassigned partition ${partition}`);
    if (state.isBusy) sim.fail(`${name} runs two handlers for partition ${partition}`);
    state.isBusy = true;
    try {
      await handler(records);
    } finally {
      state.isBusy = false;
    }
  }

  async run(handler: Handler): Promise<void> {
    const { consumer, instance, instance: { stopping: { signal }, world: { sim } } } = this;
    const mode = sim.pick(MODES);
    const concurrency = sim.between(1, 3);
    const deliver: Handler = (records) => this.deliver(records, handler);
    const options = sim.chance(50) ? { signal } : {};
    if (!options.signal) {
      signal.addEventListener("abort", () => sim.watch(instance.close(consumer)));
    }
    sim.count(mode);
    instance.log(`uses ${mode}`);
    try {
      if (mode === "for await") {
        for await (const record of consumer.records(options)) await deliver([record]);
      } else if (mode === "run") {
        await consumer.run((record) => deliver([record]), { ...options, concurrency });
      } else {await consumer.runBatches(deliver, {
          ...options,
          concurrency,
          size: sim.between(1, 10),
        });}
      if (!signal.aborted) sim.fail(`${instance.name} stopped consuming without an error`);
    } catch (error) {
      const cause = error instanceof RecordError ? error.cause : error;
      instance.outcomeOf("consume", cause);
      const { stall, stall: { kind } } = instance.world;
      if (cause instanceof InjectedError) stall.onError(instance.application, "InjectedError");
      if (cause instanceof InjectedError || signal.aborted) return;
      if (kind === "slow transactions" && String(cause).includes("transactionTimeout")) return;
      if (kind === "handler timeout" && String(cause).includes("handlerTimeout")) return;
      // Only the first connection has a deadline.
      if (String(error).includes("Connecting timed out")) return;
      sim.fail(`${instance.name} did not survive a fault: ${error}`);
    }
  }
}

async function disturb(instance: Instance): Promise<void> {
  const { sim, stall } = instance.world;
  while (stall.is("hung handler", "handler timeout")) await instance.sleep(100);
  if (stall.is("failing handler")) throw new InjectedError();
  if (stall.is("handler below a minute")) {
    await instance.sleep(LONG_HANDLER_MS);
    stall.isActive = false;
  }
  if (instance.injects("slow handler", 10)) {
    await instance.sleep(sim.between(1, sim.pick(HANDLER_MS_MAX)));
  }
  if (instance.injects("throwing handler", 3)) throw new InjectedError();
}

export async function readRecords(instance: Instance): Promise<void> {
  const { sim, input } = instance.world;
  const reader = new Reader(instance, { group: GROUP });
  const { consumer } = reader;
  await reader.run(async (records) => {
    const [{ topic, partition, offset }] = records;
    const state = reader.assigned.get(partition)!;
    await disturb(instance);
    for (const record of records) {
      const to = record.value!;
      if (!input.processedMs.has(to)) input.processedMs.set(to, sim.nowMs);
      if (state.last) input.steps.push({ consumer: instance.name, from: state.last.value!, to });
      state.last = record;
    }
    if (instance.injects("manual commit", 8)) {
      await consumer.commit(sim.pick([undefined, ...records])).catch((error) =>
        instance.outcomeOf("commit", error)
      );
    } else if (!consumer.assignment.some((each) => each.partition === partition)) return;
    else if (instance.injects("paused partition", 3)) {
      consumer.pause([{ topic, partition }]);
      reader.resumeLater({ topic, partition });
    } else if (!instance.world.recreatesTopic && instance.injects("seek", 3)) {
      delete state.last;
      await consumer.seek({ topic, partition }, Math.max(0, offset - sim.between(0, 5)))
        .catch((error) => instance.outcomeOf("seek", error));
    }
  });
}

/** Reads all partitions without a group, or one by manual assignment. */
export async function auditRecords(instance: Instance): Promise<void> {
  const { world, name: consumer } = instance;
  const isManual = world.sim.chance(50);
  const reader = new Reader(
    instance,
    isManual ? { partitions: [{ topic: INPUT, partition: 0 }] } : {},
  );
  const seen = new Set<string>();
  world.isAudited = (partition, value) => seen.has(value) || (isManual && partition > 0);
  await reader.run(async (records) => {
    const state = reader.assigned.get(records[0].partition)!;
    await disturb(instance);
    for (const record of records) {
      seen.add(record.value!);
      if (state.last) {
        world.input.steps.push({ consumer, from: state.last.value!, to: record.value! });
      }
      state.last = record;
    }
  });
}

/** Copies the input to the output. A copy's value is the original, a space, and the ID of the attempt. */
export async function copyRecords(instance: Instance): Promise<void> {
  const producer = createProducer(instance, true);
  let attempts = 0;
  await new Reader(instance, { group: GROUP, autoCommit: false }).run(async (consumed) => {
    await disturb(instance);
    if (instance.world.stall.is("slow transactions")) {
      return producer.transaction(async (transaction) => {
        await transaction.send(OUTPUT, { value: "expired" });
        await instance.sleep(2 * TRANSACTION_TIMEOUT_MS);
      }, { consumed });
    }
    const copies = consumed.map(({ value }) => ({
      value: `${value} ${instance.name}#${attempts++}`,
    }));
    if (await transact(instance, producer, copies, consumed)) return;
    await instance.sleep(1);
    // The records must be delivered again, even if the handler ignores the failure (KAFKA-17582).
    if (instance.world.sim.chance(30)) throw new InjectedError();
  });
  await instance.close(producer);
}
