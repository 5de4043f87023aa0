/** Builds the programs that run the clients. */
import { joinPath } from "../../lib/fs/files.ts";
import { mustRun } from "../../tests/support/processes/run.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import type { Kafka } from "../brokers/kafka.ts";
import { compileWithRdkafka } from "../loads/rdkafka.ts";
import type { Client } from "./topics.ts";

/** The load is light, so the JVM's optimizing compiler would only take CPU time from the nodes. */
const JVM_OPTIONS = ["-Xmx128M", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];

export interface ClientPrograms {
  /** The command of each client's paced load. */
  readonly producers: Readonly<Record<Client, readonly string[]>>;
  /** The path of `partition_consumer`. */
  readonly consumer: string;
}

const sourceOf = (name: string): string => joinPath(PROJECT, `bench/faults/${name}`);

/** Builds `paced_load.c` in a directory, and returns its command. */
export async function compilePacedLoad(directory: string): Promise<string[]> {
  return [await compileWithRdkafka(sourceOf("paced_load.c"), { directory })];
}

async function compileJavaLoad(directory: string, { classPath }: Kafka): Promise<string[]> {
  await mustRun([
    "javac",
    "-proc:none",
    "-cp",
    classPath,
    "-d",
    directory,
    sourceOf("PacedLoad.java"),
  ]);
  const logging = "-Dlog4j2.level=WARN";
  return ["java", ...JVM_OPTIONS, logging, "-cp", `${directory}:${classPath}`, "PacedLoad"];
}

export async function compileClients(directory: string, kafka: Kafka): Promise<ClientPrograms> {
  return {
    producers: {
      librdkafka: await compilePacedLoad(directory),
      Java: await compileJavaLoad(directory, kafka),
    },
    consumer: await compileWithRdkafka(sourceOf("partition_consumer.c"), { directory }),
  };
}
