/** Compares the broker's CPU time on Google Cloud Storage and Azure with that on S3. */
import { EMULATORS } from "../../tests/support/emulators/emulators.ts";
import { startRelays } from "../../tests/support/emulators/isolated_server.ts";
import type { StoreServer } from "../../tests/support/emulators/store_server.ts";
import { freePort, HOST } from "../../tests/support/processes/ports.ts";
import type { Broker } from "../brokers/broker.ts";
import { cpuSeconds } from "../brokers/process_usage.ts";
import { GIB, inRounds, MIB, scaled } from "../parts/part.ts";
import { relativeTo, type Results, TAKHIN } from "../results.ts";
import { BASELINE, type Setup } from "./setup.ts";
import { consumeAll, evict, fill, type Payload, PAYLOADS } from "./topics.ts";

const LOG_BYTES = 256 * MIB;
const TARGET = { ...relativeTo("S3", "below", 1.25), text: "at most 1.25 x S3" };

const S3 = "S3";

/** Returns the CPU seconds per GiB of each operation. Its topic is new, so no read is cached. */
async function measureCpu(
  broker: Broker,
  topic: string,
  payload: Payload,
  bytes: number,
): Promise<Record<string, number>> {
  await broker.createTopic(topic);
  const atStart = cpuSeconds(broker.pid);
  await fill(broker, topic, payload, bytes);
  await evict(broker, topic);
  const afterUpload = cpuSeconds(broker.pid);
  const consumed = await consumeAll(broker, topic);
  const afterRead = cpuSeconds(broker.pid);
  await broker.deleteTopic(topic);
  return {
    "produce with the upload": (afterUpload - atStart) * GIB / consumed.bytes,
    "read": (afterRead - afterUpload) * GIB / consumed.bytes,
  };
}

function startBroker(setup: Setup, name: string, server: StoreServer): Promise<Broker> {
  // The broker inherits the environment.
  for (const [variable, value] of Object.entries(server.env)) Deno.env.set(variable, value);
  const configs = { ...setup.tieredConfigs(server.endpoint), "takhin.remote.url": server.url };
  return setup.start(name, configs);
}

export async function measureClouds(setup: Setup, results: Results): Promise<void> {
  const { context, directory } = setup;
  await using servers = new AsyncDisposableStack();
  // The relays change the sizes of the broker's socket reads, so MinIO must be behind them too.
  const port = freePort();
  servers.use(await startRelays(port, Number(new URL(setup.server.endpoint).port)));
  const brokers = [await setup.start(S3, setup.tieredConfigs(`http://${HOST}:${port}`))];
  for (const { name, skipReason, start } of Object.values(EMULATORS)) {
    if (skipReason !== null) results.remark(`${name} was not measured: ${skipReason}.`);
    else {brokers.push(
        await startBroker(setup, name, servers.use(await start({ parent: directory }))),
      );}
  }
  const clouds = brokers.slice(1).map(({ name }) => name);
  results.remark(
    "Clouds: the broker's CPU time with fake-gcs-server or Azurite. The baseline uses MinIO.",
  );
  const bytes = scaled(context, LOG_BYTES);
  for (const payload of PAYLOADS) {
    await inRounds({ ...context, warmupRounds: 1 }, brokers, async (broker, round, isMeasured) => {
      const costs = await measureCpu(broker, `${payload.name}-${round}`, payload, bytes);
      if (!isMeasured) return;
      const isBaseline = broker.name === S3;
      for (const cloud of isBaseline ? clouds : [broker.name]) {
        for (const [operation, seconds] of Object.entries(costs)) {
          const name = `${cloud}, ${payload.name}, ${operation}, broker CPU`;
          const figure = { name, unit: "s/GiB", digits: 2, target: TARGET };
          results.record(figure, isBaseline ? BASELINE : TAKHIN, seconds);
        }
      }
    });
  }
  for (const broker of brokers) await broker.stop();
}
