/** Starts Takhin or Apache Kafka from the same configuration file. */
import { existsSync } from "node:fs";
import { joinPath } from "../../../lib/fs/files.ts";
import {
  formatStorage,
  javaCommand,
  KAFKA_MAIN,
  KAFKA_READY,
  releaseJavaCommand,
} from "./kafka.ts";
import type { NodeSite } from "./node_site.ts";
import { HOST } from "./ports.ts";
import { RunningProgram } from "./running_program.ts";
import type { SpawnOptions } from "./spawn.ts";
import { TAKHIN_READY, takhinInvocation } from "./takhin.ts";

const KAFKA_HEAP_MIB = 1024;

export class RunningNode extends RunningProgram {
  readonly host: string = HOST;

  constructor(name: string, readonly site: NodeSite, command: string[], options?: SpawnOptions) {
    super(name, command, { ...options, logPath: `${site.config}.log` });
  }

  get port(): number {
    return this.site.port;
  }

  /** `HOST:PORT` for clients. */
  get bootstrap(): string {
    return `${HOST}:${this.port}`;
  }
}

export function startTakhin(
  site: NodeSite,
  environment?: Readonly<Record<string, string>>,
  wrapper?: readonly string[],
): Promise<RunningNode> {
  const invocation = takhinInvocation(["start", "--config", site.config], { environment, wrapper });
  return new RunningNode("Takhin", site, ...invocation).ready(new RegExp(TAKHIN_READY));
}

/** An unformatted log directory is first formatted with `formatOptions`. */
export async function startKafka(
  site: NodeSite,
  formatOptions: readonly string[] = [],
  sharing?: readonly string[],
): Promise<RunningNode> {
  if (!existsSync(joinPath(site.logDirs[0], "meta.properties"))) {
    await formatStorage(site.config, site.clusterId, formatOptions);
  }
  const command = [...javaCommand(KAFKA_HEAP_MIB, "info", sharing), KAFKA_MAIN, site.config];
  return await new RunningNode("Apache Kafka", site, command).ready(KAFKA_READY);
}

/** Like `startKafka`, for a KRaft release that `installKafkaRelease` has installed. */
export async function startKafkaRelease(
  version: string,
  site: NodeSite,
  formatOptions: readonly string[] = [],
): Promise<RunningNode> {
  const java = releaseJavaCommand(version, KAFKA_HEAP_MIB, "info");
  if (!existsSync(joinPath(site.logDirs[0], "meta.properties"))) {
    await formatStorage(site.config, site.clusterId, formatOptions, java);
  }
  const command = [...java, KAFKA_MAIN, site.config];
  return await new RunningNode(`Apache Kafka ${version}`, site, command).ready(KAFKA_READY);
}
