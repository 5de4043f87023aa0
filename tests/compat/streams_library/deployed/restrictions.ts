/** Decides how far each step of a partitioned application must equal the test driver, which has one partition. */
import { planTopology } from "../../../../sdk/streams/dsl/planner.ts";
import { StreamBuilder } from "../../../../sdk/streams/dsl/stream.ts";
import type { TopologyPlan } from "../../../../sdk/streams/model/plan.ts";
import { OrderPlan } from "../../../../sdk/streams/time/order_plan.ts";
import { type Step, topicsWritten } from "../oracle/case.ts";
import { Builder } from "../oracle/interpreter.ts";

/**
 * Why a step's records may have another order than in the test driver. They are compared as a multiset, and a step
 * that depends on their order is removed.
 *
 * - `unstamped`: they changed their key without a window or a join downstream, so no order is promised.
 * - `tied`: one input record, or one closing time, has results in several tasks, which have the same order time.
 *   This includes unmatched records, whose position in the test driver depends on the other keys.
 * - `local`: windows on an input topic close by the stream time of each partition, as in Kafka Streams.
 * - `racing`: the order depends on timing, so `start()` must warn of a window or a join downstream.
 */
export type Disorder = "unstamped" | "tied" | "local" | "racing";

export interface Traits {
  readonly disorder?: Disorder;
  /** The input topics, and the topics from which the step's own task reads their records. */
  readonly origins: readonly string[];
  readonly sources: readonly string[];
  /** Whether one input record can have several results, and whether those can be in different tasks. */
  readonly fansOut: boolean;
  readonly isScattered: boolean;
  /** The last step that emitted some of the records when its windows closed. */
  readonly closedBy?: string;
  /** Whether the last windows can stay open, because stream time is per partition, as in Kafka Streams. */
  readonly mayStayOpen: boolean;
  /** Whether some records are unmatched ones, which the test driver emits up to one window after they are due. */
  readonly hasUnmatched: boolean;
}

const STATELESS = "to filter map flatMap mapAsync peek merge keyBy globalJoin".split(" ");
const FANNING_OUT = "flatMap groupBy streamJoin windowAggregate".split(" ");

export function planOf(applicationId: string, steps: readonly Step[]): TopologyPlan {
  const results = [...new Builder(applicationId, steps).results.values()];
  return planTopology(results.find((each) => each instanceof StreamBuilder)!.flow.graph);
}

export class Restrictions {
  readonly traits = new Map<string, Traits>();
  /** The first step that cannot be compared. Later steps have no traits. */
  readonly violation: { readonly step: Step; readonly reason: Disorder } | undefined;
  readonly plan: TopologyPlan;
  readonly order: OrderPlan;

  /** Set `hasTies` if records of one input partition can have the same order time. */
  constructor(private readonly steps: readonly Step[], private readonly hasTies: boolean) {
    this.plan = planOf("app", steps);
    this.order = new OrderPlan(this.plan.subtopologies);
    for (const step of steps) {
      const input = this.inputOf(step);
      if (input.disorder !== undefined && !this.toleratesDisorder(step, input)) {
        this.violation = { step, reason: input.disorder };
        return;
      }
      this.traits.set(step.id, this.repartitioned(step, this.outputOf(step, input)));
    }
  }

  private inputOf(step: Step): Traits {
    const topic = "topic" in step && step.op !== "to" ? [step.topic] : [];
    const writers = this.steps.filter((each) => each.op === "to" && each.topic === topic[0]);
    const from = step.op === "globalJoin" ? step.from.slice(0, 1) : step.from;
    const parents = [...from, ...writers.map(({ id }) => id)].map((id) => this.traits.get(id)!);
    const any = (name: keyof Traits) => parents.some((parent) => parent[name]);
    const sources = writers.length > 0
      ? topic
      : [...new Set(parents.flatMap((each) => each.sources)), ...topic];
    const [left, right] = parents;
    const isDiamond = right?.origins.some((each) => left.origins.includes(each)) ?? false;
    const disorders = parents.map(({ disorder }) => disorder);
    if (isDiamond && sources.length > 1) disorders.push("tied");
    // A declared topic has no stamps. A task learns only later that another task's record has closed its windows.
    const isReread = topicsWritten(this.steps).includes(topic[0]);
    if (isReread || this.spansRounds(sources)) disorders.push("racing");
    if (right && any("closedBy")) {
      disorders.push(
        any("mayStayOpen") ? "local" : left.closedBy === right.closedBy ? "tied" : "racing",
      );
    }
    return {
      disorder: (["racing", "local", "unstamped", "tied"] as const).find((each) =>
        disorders.includes(each)
      ),
      origins: [...parents.flatMap(({ origins }) => origins), ...topic],
      sources,
      fansOut: this.hasTies || any("fansOut") || isDiamond || FANNING_OUT.includes(step.op),
      isScattered: any("isScattered") || (isDiamond && sources.length > 1),
      closedBy: left?.closedBy ?? right?.closedBy,
      mayStayOpen: any("mayStayOpen"),
      hasUnmatched: any("hasUnmatched"),
    };
  }

  /** A task that feeds its own repartition topic cannot wait for it. */
  private spansRounds(topics: readonly string[]): boolean {
    const sources = this.plan.subtopologies.flatMap(({ sources }) => sources)
      .filter(({ topic }) => topics.includes(topic));
    return new Set(sources.map((source) => this.order.roundOf(source))).size > 1;
  }

  private toleratesDisorder(
    step: Step,
    { disorder, closedBy, hasUnmatched, mayStayOpen }: Traits,
  ): boolean {
    if (STATELESS.includes(step.op) || step.op === "stream" || step.op === "final") return true;
    if (step.op === "windowAggregate") {
      return step.kind === "count" && disorder === "tied" && !(hasUnmatched && mayStayOpen);
    }
    return step.op === "streamJoin" && closedBy === undefined &&
      step.from.every((id) => this.traits.get(id)!.disorder !== "racing");
  }

  private outputOf(step: Step, input: Traits): Traits {
    const isOuter = step.op === "streamJoin" && step.kind !== "join";
    if (step.op !== "final" && !isOuter) return input;
    const closedBy = isOuter ? step.id : step.from[0];
    const isShared = [...this.order.windows.values()].flat().some(({ node }) =>
      node.name.includes(`"${closedBy}"`)
    );
    return {
      ...input,
      disorder: input.disorder ?? (isOuter ? "tied" : undefined),
      isScattered: true,
      closedBy,
      mayStayOpen: input.mayStayOpen || !isShared,
      hasUnmatched: input.hasUnmatched || isOuter,
    };
  }

  private repartitioned({ id, op }: Step, traits: Traits): Traits {
    const topic = `app-${id}-repartition`;
    if (this.order.topics.has(topic)) {
      const disorder = traits.disorder ?? (traits.isScattered ? "tied" : undefined);
      return { ...traits, disorder, sources: [topic], isScattered: traits.fansOut };
    }
    if (op !== "keyBy" && op !== "groupBy" && op !== "process") return traits;
    return { ...traits, disorder: traits.disorder ?? "unstamped" };
  }
}
