/** Starts a test node that has an object store in memory. */
import { systemClock } from "../../lib/async/clock.ts";
import { MemoryStore } from "../../lib/object_store/testing/memory_store.ts";
import { systemRandom } from "../../lib/random.ts";
import { type Configs, TestBroker } from "./test_broker.ts";

export const TIERED_TOPIC: Configs = { "remote.storage.enable": "true" };

export function startWithStore(configs: Configs): Promise<TestBroker> {
  const store = new MemoryStore(systemClock, systemRandom);
  return TestBroker.start({ ...configs, "remote.log.storage.system.enable": "true" }, {
    objectStore: (observe) => store.connect(observe),
  });
}
