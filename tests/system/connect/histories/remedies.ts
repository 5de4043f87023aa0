/** Follows the text of a remedy as an operator would. It knows nothing about problem codes. */
import { run } from "../../../../cli/testing/run.ts";
import { PostgresError } from "../../../../connect/connectors/postgres/connection.ts";
import { SerialQueue } from "../../../../lib/async/serial_queue.ts";
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import type { ConnectorConfig } from "../../../support/connect/connect_api.ts";
import type { Side } from "./guide.ts";
import type { Pipeline } from "./pipeline.ts";

const DUPLICATE_OBJECT = "42710";

/** A command captures this process's output, so only one may run at a time. */
const commands = new SerialQueue();

async function runCommand(pipeline: Pipeline, command: string): Promise<void> {
  const { node } = pipeline.servers;
  const args = command.match(/'[^']*'|\S+/g)!.slice(1)
    .map((word) => word === "SOURCE" ? pipeline.connector("source") : word.replaceAll("'", ""));
  pipeline.transcript.push(command);
  const address = args[0] === "connector"
    ? ["--http", node.httpUrl]
    : ["-b", node.node.broker.bootstrapServers];
  const { code, err } = await commands.run(() => run(...args, ...address));
  assertEquals(code, 0, `${command}: ${err}`);
}

/** A task that fails before its snapshot still lists the problem, whose statement has already run. */
async function runSql(pipeline: Pipeline, side: Side, sql: string): Promise<void> {
  const isRepeated = pipeline.transcript.some((line) => line.endsWith(`SQL: ${sql}`));
  try {
    await pipeline.execute(side, sql);
  } catch (error) {
    if (!(isRepeated && error instanceof PostgresError && error.code === DUPLICATE_OBJECT)) {
      throw error;
    }
  }
}

async function setConfig(pipeline: Pipeline, side: Side, setting: string): Promise<void> {
  const [key, value] = setting.split(/=(.*)/);
  const config = await pipeline.call<ConnectorConfig>(side, "GET", "config");
  await pipeline.call(side, "PUT", "config", { ...config, [key]: value });
}

/** Runs the steps in backticks, up to the first alternative. `reporter` has the problem. */
export async function applyRemedy(
  pipeline: Pipeline,
  reporter: Side,
  remedy: string,
): Promise<void> {
  const parts = remedy.split(/Alternatively|Otherwise/)[0].split("`");
  assert(parts.length > 1, `the remedy has no step to run: ${remedy}`);
  for (let i = 1; i < parts.length; i += 2) {
    const [before, step, after] = parts.slice(i - 1);
    const named = /^ [io]n the (source|target|sink)/.exec(after) ??
      /(source|target) database[^.]*$/.exec(before);
    const side = named === null ? reporter : named[1] === "source" ? "source" : "sink";
    if (step.startsWith("takhin ")) await runCommand(pipeline, step);
    else if (/^[a-z.]+=/.test(step)) await setConfig(pipeline, side, step);
    else await runSql(pipeline, side, step);
  }
}
