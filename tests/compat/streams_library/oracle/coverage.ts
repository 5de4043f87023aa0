/** Counts what the cases exercise, to show that equal outcomes are not just empty ones. */
import { type Case, descendants, type Results, type Step, topicsRead } from "./case.ts";

export interface FeatureCount {
  cases: number;
  /** The cases with records in a topic that only steps downstream of the feature write to. */
  withOutput: number;
}

export class Coverage {
  readonly features = new Map<string, FeatureCount>();
  private cases = 0;
  private withOutput = 0;
  private records = 0;

  add({ steps }: Case, { topics }: Results): void {
    const records = Object.values(topics).reduce((sum, rows) => sum + rows.length, 0);
    this.cases++;
    this.records += records;
    if (records > 0) this.withOutput++;
    const found = new Map<string, boolean>();
    for (const step of steps) {
      const downstream = descendants(steps, step.id);
      const hasOutput = Object.entries(topics).some(([topic, rows]) =>
        rows.length > 0 && writersOf(steps, topic).every(({ id }) => downstream.has(id))
      );
      for (const name of featuresOf(step, steps)) found.set(name, found.get(name) || hasOutput);
    }
    for (const [name, hasOutput] of found) {
      const count = this.features.get(name) ?? { cases: 0, withOutput: 0 };
      this.features.set(name, count);
      count.cases++;
      if (hasOutput) count.withOutput++;
    }
  }

  summary(): string {
    const share = percent(this.withOutput, this.cases);
    return `${this.cases} cases, ${share} with output, ${this.records} output records`;
  }

  table(): string[] {
    return [...this.features].sort(([a], [b]) => a.localeCompare(b)).map((
      [name, { cases, withOutput }],
    ) => `${name.padEnd(36)}${`${cases}`.padStart(6)} cases, ${percent(withOutput, cases)}`);
  }
}

const percent = (part: number, total: number) => `${Math.round(100 * part / total)}%`;

function writersOf(steps: readonly Step[], topic: string): Step[] {
  return steps.filter((step) => step.op === "to" && step.topic === topic);
}

function featuresOf(step: Step, steps: readonly Step[]): string[] {
  const variants = variantsOf(step, steps).map((variant) => `${step.op} ${variant}`);
  const hasFanOut = steps.filter(({ from }) => from.includes(step.id)).length > 1;
  return [step.op, ...variants, ...hasFanOut ? ["fan-out"] : []];
}

function variantsOf(step: Step, steps: readonly Step[]): string[] {
  const variants: (string | boolean)[] = [
    "kind" in step && step.kind,
    "windows" in step && step.windows.type,
    "materialized" in step && step.materialized && "materialized",
    "eventTime" in step && step.eventTime && "with event time",
    "tombstones" in step && step.tombstones && "with tombstones",
    "fn" in step && step.fn === "sometimesNull" && "returning null",
    "before" in step && step.before !== step.after && "asymmetric",
    step.from.length === 2 && step.from[0] === step.from[1] && "with itself",
    step.op === "to" && topicsRead(steps).includes(step.topic) && "a source topic",
  ];
  if (step.op === "process") {
    variants.push(step.processor.type, ...step.processor.timers.map(({ clock }) => clock));
  }
  return variants.filter((variant) => typeof variant === "string");
}
