/** Applications that produce the input, with and without transactions. */
import type { ConsumerRecord, ProducerRecord } from "../../../../sdk/client/api.d.ts";
import { Producer } from "../../../../sdk/client/producer/producer.ts";
import { InjectedError, INPUT, type Instance, OUTPUT } from "./application.ts";

export const TRANSACTION_TIMEOUT_MS = 2000;
const KEYS = 20;

/** This exceeds the default `max.message.bytes`, unless it is compressed. */
const OVERSIZED = new Uint8Array(1_100_000);

export function createProducer(instance: Instance, isTransactional: boolean): Producer {
  const { sim } = instance.world;
  return new Producer({
    ...instance.options,
    linger: sim.pick([0, 0, 20]),
    ...sim.chance(30) && { bufferBytes: 1024 },
    ...isTransactional &&
      { transactionalId: instance.application, transactionTimeout: TRANSACTION_TIMEOUT_MS },
  });
}

function recordsOf(instance: Instance, call: number): ProducerRecord[] {
  const { sim } = instance.world;
  return Array.from({ length: sim.between(1, 4) }, (_, i) => ({
    key: sim.chance(80) ? `${sim.between(1, KEYS)}` : null,
    value: `${instance.name}/${call}/${i}`,
    ...instance.injects("oversized record", 0.3) && { headers: { padding: OVERSIZED } },
  }));
}

function signalOf(instance: Instance): AbortSignal | undefined {
  const delayMs = instance.world.sim.between(0, 40);
  return instance.injects("aborted call", 6) ? instance.abortAfter(delayMs) : undefined;
}

/** Writers slow down over time, because a large backlog makes a history expensive. */
function think(instance: Instance): Promise<void> {
  const { sim } = instance.world;
  return instance.sleep(sim.between(1, sim.pick([5, 400 + (sim.nowMs >> 2)])));
}

/** Sends without waiting for earlier calls. */
export async function writeRecords(instance: Instance): Promise<void> {
  const { sim, input } = instance.world;
  const producer = createProducer(instance, false);
  const calls: Promise<unknown>[] = [];
  for (let call = 0; !instance.stopping.signal.aborted; call++) {
    const records = recordsOf(instance, call);
    const write = input.startWrite(instance.name, records.map(({ value }) => value!), false);
    const options = { signal: signalOf(instance) };
    const sent = records.length === 1
      ? producer.send(INPUT, records[0], options).then((position) => [position])
      : producer.send(INPUT, records, options);
    calls.push(sim.watch(sent.then((positions) => {
      write.outcome = "acknowledged";
      write.positions = positions;
    }, (error) => write.outcome = instance.outcomeOf("send", error))));
    if (sim.chance(70)) await think(instance);
  }
  await instance.close(producer);
  await Promise.all(calls);
}

/** Writes to the output if there are consumed records, and otherwise to the input. Returns whether it committed. */
export async function transact(
  instance: Instance,
  producer: Producer,
  records: readonly ProducerRecord[],
  consumed?: readonly ConsumerRecord[],
): Promise<boolean> {
  const { sim, input, output } = instance.world;
  const [topic, ledger] = consumed ? [OUTPUT, output] : [INPUT, input];
  const write = ledger.startWrite(instance.name, records.map(({ value }) => value!), true);
  try {
    await producer.transaction(async (transaction) => {
      for (const record of records) {
        await transaction.send(topic, record);
        if (instance.injects("slow transaction", 30)) await instance.sleep(sim.between(1, 60));
      }
      if (instance.injects("expired transaction", 1)) {
        await instance.sleep(TRANSACTION_TIMEOUT_MS + 200);
      }
      if (instance.injects("aborted transaction", 15)) throw new InjectedError();
    }, { consumed, signal: signalOf(instance) });
    write.outcome = "acknowledged";
  } catch (error) {
    write.outcome = instance.outcomeOf("transaction", error);
    // A late InitProducerId request fences its own sender, or a later instance.
    if ((error as { code?: string }).code === "PRODUCER_FENCED") instance.stopping.abort();
  }
  instance.log(`transaction ${write.outcome}: ${write.values}`);
  return write.outcome === "acknowledged";
}

export async function writeTransactions(instance: Instance): Promise<void> {
  const producer = createProducer(instance, true);
  for (let call = 0; !instance.stopping.signal.aborted; call++) {
    await transact(instance, producer, recordsOf(instance, call));
    await think(instance);
  }
  await instance.close(producer);
}
