/** Bundle parts for the host and the configuration. They are available even if the node is down. */
import { cpus, loadavg, release, totalmem, uptime } from "node:os";
import { BrokerConfig, brokerConfigKey } from "../../config/broker_config.ts";
import { readProcFile } from "../../lib/os/proc_file.ts";
import { hideUrlCredentials } from "../../lib/text/url_credentials.ts";
import { COMMIT } from "../../lib/commit.ts";
import { VERSION } from "../../lib/version.ts";
import { originText, type RawConfig } from "../config/sources.ts";
import type { Part } from "./bundle.ts";

const BYTES_MAX = 1024 * 1024;

/** None of these files contains user names, command lines or environment variables. */
const FILES = [
  ...["/proc/meminfo", "/proc/loadavg", "/proc/self/mountinfo", "/proc/self/limits"],
  ...["/proc/self/cgroup", "/proc/pressure/cpu", "/proc/pressure/io", "/proc/pressure/memory"],
  ...["memory.max", "memory.current", "memory.events", "cpu.max", "cpu.stat", "io.max"].map((
    name,
  ) => `/sys/fs/cgroup/${name}`),
];

/**
 * Yields each configured key with its origin. The values of passwords and unknown keys are hidden.
 */
function* configLines(rawConfig: RawConfig): Generator<string> {
  const values = new Map(Array.from(rawConfig, ([name, { value }]) => [name, value]));
  const config = new BrokerConfig(values);
  for (const [name, { origin }] of rawConfig) {
    const key = brokerConfigKey(name);
    const isPublic = key !== undefined && key.type !== "password";
    const text = isPublic ? config.value(name) : "(hidden)";
    const value = text && hideUrlCredentials(text);
    yield `${JSON.stringify({ name, value, from: originText(origin) })}\n`;
  }
}

export function machineParts(rawConfig: RawConfig): Part[] {
  return [
    { name: "config.jsonl", bytesMax: BYTES_MAX, collect: () => configLines(rawConfig) },
    {
      name: "machine.txt",
      bytesMax: BYTES_MAX,
      *collect() {
        const [processor] = cpus();
        const info = {
          takhin: VERSION,
          commit: COMMIT,
          deno: Deno.version.deno,
          target: Deno.build.target,
          release: release(),
          processors: cpus().length,
          processor: processor?.model,
          memoryBytes: totalmem(),
          uptimeSeconds: Math.round(uptime()),
          load: loadavg(),
        };
        yield `${JSON.stringify(info, null, 2)}\n`;
        for (const path of FILES) {
          const text = readProcFile(path);
          if (text !== null) yield `\n== ${path}\n${text}`;
        }
      },
    },
  ];
}
