/** The options that an application and the test driver share. */
import type { ProcessingOptions } from "../api.d.ts";
import { toMilliseconds } from "../../runtime/duration.ts";
import { TopologyError } from "../model/errors.ts";
import type { TopologyPlan } from "../model/plan.ts";
import { show } from "./records.ts";

export const PROCESSING_OPTIONS = ["deadLetters", "maxFutureTime", "onDropped"] as const;

export interface ProcessingSettings {
  readonly deadLetters: string | undefined;
  readonly futureMsMax: number;
  readonly onDropped: ProcessingOptions["onDropped"];
}

export function parseProcessingOptions(
  { deadLetters, maxFutureTime, onDropped }: ProcessingOptions,
  plan: TopologyPlan,
): ProcessingSettings {
  if (deadLetters !== undefined) checkDeadLetters(deadLetters, plan);
  if (onDropped !== undefined && typeof onDropped !== "function") {
    throw new TypeError(`Invalid onDropped ${show(onDropped)}: use a function`);
  }
  const futureMsMax = maxFutureTime === undefined
    ? Infinity
    : toMilliseconds("maxFutureTime", maxFutureTime);
  return { deadLetters, futureMsMax, onDropped };
}

function checkDeadLetters(topic: string, { subtopologies, globalTables }: TopologyPlan): void {
  if (typeof topic !== "string" || !/^(?!\.\.?$)[\w.-]{1,249}$/.test(topic)) {
    throw new TypeError(
      `Invalid deadLetters ${show(topic)}: use a topic name of up to 249 letters, digits, ` +
        '".", "_" and "-"',
    );
  }
  const uses = [
    ...subtopologies.flatMap(({ sources, sinks, stores }) => [...sources, ...sinks, ...stores]),
    ...globalTables.map(({ source }) => source),
  ];
  // A dead letter could circulate forever, or corrupt a topic whose consumers expect another format.
  if (uses.some((use) => use.topic === topic)) {
    throw new TopologyError(
      `Invalid deadLetters "${topic}": the topology reads or writes this topic, so use another one`,
    );
  }
}
