/**
 * Decides which tasks must advance together in event time. With a backlog, independent tasks get hours apart within
 * milliseconds, and a window or a stream join behind a repartition topic then drops the records of all but the fastest.
 * So the tasks that write such a topic take their records in timestamp order, and its readers hold their other sources
 * back by a watermark. No task waits for a downstream task or for another instance, so there is no deadlock.
 */
import type { SourcePlan, SubtopologyPlan } from "../model/plan.ts";
import type { RunningTask } from "./running_task.ts";
import { UNKNOWN_TIMESTAMP } from "./watermark.ts";

export interface LocalTasks {
  readonly running: readonly RunningTask[];
  /** The IDs of the sub-topologies that have a task which is not running yet. */
  readonly restoring: ReadonlySet<string>;
}

/** A stream that the application both writes and reads: a repartition topic, or one that the user has declared. */
interface Link {
  readonly source: SourcePlan;
  readonly writer: SubtopologyPlan;
  readonly reader: SubtopologyPlan;
}

function linksOf(subtopologies: readonly SubtopologyPlan[]): Link[] {
  const writersOf = ({ topic }: SourcePlan) =>
    subtopologies.filter(({ sinks }) => sinks.some((sink) => sink.topic === topic));
  return subtopologies.flatMap((reader) =>
    reader.sources.filter(({ kind }) => kind !== "table")
      .flatMap((source) => writersOf(source).map((writer) => ({ source, writer, reader })))
  );
}

/** The result includes `first`. */
function downstreamOf(first: SubtopologyPlan, all: readonly Link[]): SubtopologyPlan[] {
  const found = new Set([first]);
  for (const subtopology of found) {
    for (const { writer, reader } of all) if (writer === subtopology) found.add(reader);
  }
  return [...found];
}

export class TimeOrder {
  /** The IDs of the sub-topologies whose tasks take their records in one timestamp order. */
  readonly merged = new Set<string>();
  /** The ID of the sub-topology that writes each topic with a watermark. */
  private readonly writers = new Map<string, string>();
  readonly watermarked: ReadonlySet<string>;

  constructor(subtopologies: readonly SubtopologyPlan[]) {
    const links = linksOf(subtopologies);
    for (const { source, writer, reader } of links) {
      const downstream = downstreamOf(reader, links);
      if (!downstream.some(({ stores }) => stores.some(({ kind }) => kind === "window"))) continue;
      this.merged.add(writer.id);
      // Any other topic can have several writers. In a cycle, a task would wait for its own output after every record.
      if (source.kind !== "repartition" || downstream.includes(writer)) continue;
      this.writers.set(source.topic, writer.id);
    }
    this.watermarked = new Set(this.writers.keys());
  }

  /** By topic, the lowest timestamp that is expected after the output which the tasks have emitted so far. */
  watermarks({ running, restoring }: LocalTasks): Map<string, number> {
    const lowestOf = (id: string) =>
      running.reduce(
        (min, task) => task.layout.subtopology.id === id ? Math.min(min, task.nextTimestamp) : min,
        restoring.has(id) ? UNKNOWN_TIMESTAMP : Infinity,
      );
    return new Map(Array.from(this.writers, ([topic, id]) => [topic, lowestOf(id)]));
  }
}
