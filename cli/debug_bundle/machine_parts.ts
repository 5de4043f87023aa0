/** The machine and the configuration: there whether the node answers or not. */
import { cpus, loadavg, release, totalmem, uptime } from "node:os";
import { BrokerConfig, brokerConfigKey } from "../../config/broker_config.ts";
import { readProcFile } from "../../lib/os/proc_file.ts";
import { VERSION } from "../../lib/version.ts";
import { type GivenConfig, originText } from "../config/sources.ts";
import type { Part } from "./bundle.ts";

const BYTES_MAX = 1024 * 1024;

/** Of these, none names a user, a command or a variable. */
const FILES = [
  ...["/proc/meminfo", "/proc/loadavg", "/proc/self/mountinfo", "/proc/self/limits"],
  ...["/proc/self/cgroup", "/proc/pressure/cpu", "/proc/pressure/io", "/proc/pressure/memory"],
  ...["memory.max", "memory.current", "memory.events", "cpu.max", "cpu.stat", "io.max"].map((
    name,
  ) => `/sys/fs/cgroup/${name}`),
];

/** Keys that are declared and no passwords, with where their values come from; of others the name. */
function* configLines(given: GivenConfig): Generator<string> {
  const values = new Map(Array.from(given, ([name, { value }]) => [name, value]));
  const config = new BrokerConfig(values);
  for (const [name, { origin }] of given) {
    const key = brokerConfigKey(name);
    const isOpen = key !== undefined && key.type !== "password";
    const value = isOpen ? config.value(name) : "(hidden)";
    yield `${JSON.stringify({ name, value, from: originText(origin) })}\n`;
  }
}

export function machineParts(given: GivenConfig): Part[] {
  return [
    { name: "config.jsonl", bytesMax: BYTES_MAX, collect: () => configLines(given) },
    {
      name: "machine.txt",
      bytesMax: BYTES_MAX,
      *collect() {
        const [processor] = cpus();
        const facts = {
          takhin: VERSION,
          deno: Deno.version.deno,
          target: Deno.build.target,
          release: release(),
          processors: cpus().length,
          processor: processor?.model,
          memoryBytes: totalmem(),
          uptimeSeconds: Math.round(uptime()),
          load: loadavg(),
        };
        yield `${JSON.stringify(facts, null, 2)}\n`;
        for (const path of FILES) {
          const text = readProcFile(path);
          if (text !== null) yield `\n== ${path}\n${text}`;
        }
      },
    },
  ];
}
