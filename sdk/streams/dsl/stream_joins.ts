/** The joins of a stream: with a table, a global table or another stream. */
import type { JoinWindow } from "../api.d.ts";
import { describe } from "../../codecs/describe.ts";
import type { StorePlan } from "../model/plan.ts";
import { lookupJoin } from "../operators/lookup_join.ts";
import { storeLookup } from "../operators/tables.ts";
import { parseJoinWindow } from "../windows/definitions.ts";
import { createStreamJoin, type JoinSideSpec } from "../windows/stream_join.ts";
import { synchronous } from "./callbacks.ts";
import { requireSameKeyFormat } from "./codec_tracking.ts";
import { type Flow, partitioned, storedCodec } from "./flow.ts";
import { GlobalTableHandle } from "./sources.ts";
import { StreamBuilder } from "./stream.ts";
import { type JoinType, TableBuilder, type TableFlow } from "./table.ts";

/** Selects the join by the arguments of `Stream.join`, `leftJoin` or `outerJoin`. */
export function joinStream(flow: Flow, type: JoinType, args: readonly unknown[]): Flow {
  const [first, second, third, fourth] = args;
  if (typeof first === "string" && second instanceof StreamBuilder && args.length === 4) {
    // `parseJoinWindow` validates the window.
    return joinStreams(flow, type, first, second.flow, third as JoinWindow, fourth);
  }
  if (type !== "outerJoin" && first instanceof TableBuilder && args.length === 2) {
    return joinTable(flow, type, first.flow, second);
  }
  if (type !== "outerJoin" && first instanceof GlobalTableHandle && args.length === 3) {
    return joinGlobalTable(flow, type, first, second, third);
  }
  const lookups = type === "outerJoin"
    ? ""
    : "(table, joiner), (globalTable, selector, joiner) or ";
  throw new TypeError(
    `Invalid arguments for ${type}() of a stream (${args.map(describeArgument).join(", ")}): ` +
      `pass ${lookups}(name, stream, { within, grace }, joiner)`,
  );
}

export function describeArgument(value: unknown): string {
  if (value instanceof StreamBuilder) return "a stream";
  if (value instanceof TableBuilder) return "a table";
  return value instanceof GlobalTableHandle ? "a global table" : describe(value);
}

function joinTable(flow: Flow, type: JoinType, table: TableFlow, joiner: unknown): Flow {
  const { graph } = flow;
  const operator = graph.unnamed(type);
  graph.requireOwn(operator, table.graph);
  requireSameKeyFormat(operator, flow.key, table.key);
  table.origin.isMaterialized = true;
  const isLeftJoin = type === "leftJoin";
  const step = lookupJoin({
    table: table.lookup,
    selector: undefined,
    joiner: synchronous(operator, "joiner", joiner),
    isLeftJoin,
  });
  const port = graph.addSteps(operator, [[partitioned(operator, flow), step]], {
    reads: table.stores,
    acceptsNullKeys: isLeftJoin,
  });
  return { ...flow, port, value: { lostAt: operator }, keyChanges: [] };
}

function joinGlobalTable(
  flow: Flow,
  type: JoinType,
  table: GlobalTableHandle,
  selector: unknown,
  joiner: unknown,
): Flow {
  const { graph } = flow;
  const operator = graph.unnamed(type);
  graph.requireOwn(operator, table.graph);
  const isLeftJoin = type === "leftJoin";
  const step = lookupJoin({
    table: storeLookup(table.store, "global"),
    selector: synchronous(operator, "selector", selector),
    joiner: synchronous(operator, "joiner", joiner),
    isLeftJoin,
  });
  const port = graph.addSteps(operator, [[flow.port, step]], { acceptsNullKeys: isLeftJoin });
  return { ...flow, port, value: { lostAt: operator } };
}

function joinStreams(
  leftFlow: Flow,
  type: JoinType,
  name: string,
  rightFlow: Flow,
  joinWindow: JoinWindow,
  joiner: unknown,
): Flow {
  const { graph, key } = leftFlow;
  const operator = graph.named(type, name);
  graph.requireOwn(operator, rightFlow.graph);
  requireSameKeyFormat(operator, key, rightFlow.key);
  const window = parseJoinWindow(joinWindow);
  const call = synchronous(operator, "joiner", joiner);
  const inputs = [partitioned(operator, leftFlow), partitioned(operator, rightFlow)];
  const codecs = { left: storedCodec(operator, leftFlow), right: storedCodec(operator, rightFlow) };
  const { beforeMs, afterMs, graceMs } = window;
  const writes: StorePlan[] = [];
  const addStore = (side: "left" | "right", suffix: string): StorePlan => {
    const store = graph.addStore(operator, {
      name: `${name}-${suffix}`,
      key,
      value: codecs[side],
      kind: "window",
      contents: `stream ${type} (${suffix})`,
      settings: [`before ${beforeMs} ms`, `after ${afterMs} ms`, `grace ${graceMs} ms`],
    });
    writes.push(store);
    return store;
  };
  const addSide = (side: "left" | "right", isOuter: boolean): JoinSideSpec => ({
    store: addStore(side, side),
    unmatched: isOuter ? addStore(side, `${side}-unmatched`) : undefined,
  });
  const left = addSide("left", type !== "join");
  const right = addSide("right", type === "outerJoin");
  const port = graph.add({
    kind: "operator",
    name: operator,
    inputs,
    writes,
    closingOutput: type === "join" ? undefined : 0,
    acceptsNullKeys: type !== "join",
    create: (context, outputs) =>
      createStreamJoin({ window, left, right, joiner: call }, context, outputs),
  });
  return { graph, port, key, value: { lostAt: operator }, keyChanges: [] };
}
