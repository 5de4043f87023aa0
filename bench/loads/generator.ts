/** Runs the built-in load generator (`generator/`) as a child process. */
import { outputOf } from "../../tests/support/processes/run.ts";
import { ProgramError, PROJECT, spawn } from "../../tests/support/processes/spawn.ts";
import { lastMatch } from "../programs.ts";
import type {
  ConsumeResult,
  ConsumeSpec,
  EndToEndResult,
  EndToEndSpec,
  IdleSpec,
  ProbeSpec,
  ProduceResult,
  ProduceSpec,
  Spec,
} from "./generator/spec.ts";

/** Added to the duration of the workload to get the generator's timeout. */
const TIMEOUT_MARGIN_MS = 300_000;

const command = (spec: Spec): string[] => [
  Deno.execPath(),
  "run",
  "--v8-flags=--max-semi-space-size=8",
  "--allow-all",
  `${PROJECT}bench/loads/generator/main.ts`,
  JSON.stringify(spec),
];

async function generate(spec: EndToEndSpec | ProduceSpec | ConsumeSpec): Promise<unknown> {
  const warmupSeconds = "warmupSeconds" in spec ? spec.warmupSeconds : 0;
  const timeoutMs = (warmupSeconds + spec.seconds) * 1000 + TIMEOUT_MARGIN_MS;
  const output = await outputOf(command(spec), { timeoutMs });
  // The output can also contain warnings from the runtime.
  return JSON.parse(lastMatch("the load generator", output, /^\{.*\}$/gm)[0]);
}

/** Like the functions below, throws `ProgramError` if a request fails. */
export const endToEnd = (spec: Omit<EndToEndSpec, "mode">): Promise<EndToEndResult> =>
  generate({ mode: "endToEnd", ...spec }) as Promise<EndToEndResult>;

export const produceClosedLoop = (spec: Omit<ProduceSpec, "mode">): Promise<ProduceResult> =>
  generate({ mode: "produce", ...spec }) as Promise<ProduceResult>;

export const consumeFromStart = (spec: Omit<ConsumeSpec, "mode">): Promise<ConsumeResult> =>
  generate({ mode: "consume", ...spec }) as Promise<ConsumeResult>;

/** Starts a generator that runs until its stdin is closed. */
export function spawnGenerator(spec: IdleSpec | ProbeSpec): Deno.ChildProcess {
  return spawn(command(spec), { stdin: "piped", stderr: "inherit" });
}

/** Calls `use` while the specified number of idle connections is open. */
export async function withIdleConnections<T>(
  spec: Omit<IdleSpec, "mode">,
  use: () => Promise<T>,
): Promise<T> {
  const process = spawnGenerator({ mode: "idle", ...spec });
  const output = process.stdout.getReader();
  try {
    const { value } = await output.read();
    if (value === undefined) {
      throw new ProgramError("the load generator exited before it opened all connections");
    }
    return await use();
  } finally {
    await output.cancel();
    await process.stdin.close();
    await process.status;
  }
}
