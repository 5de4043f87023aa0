import type { Codec } from "../api.d.ts";
import { codec as codecs } from "../../codecs/codecs.ts";
import { aggregateChanges, type Fold } from "../operators/aggregate.ts";
import { changeCodec } from "../operators/change_codec.ts";
import { regroup } from "../operators/regroup.ts";
import { aggregating, counting, folding, reducing, synchronous } from "./callbacks.ts";
import { checkedCodec, codecOr, requireValueCodec } from "./codec_tracking.ts";
import { type Flow, partitioned } from "./flow.ts";
import type { RepartitionNode } from "./graph.ts";
import { OldValueDemand, StoredTableBuilder, type TableFlow } from "./table.ts";

export function groupBy(
  table: TableFlow,
  name: string,
  selector: unknown,
  keyCodec: unknown,
  valueCodec: unknown,
): GroupedTableBuilder {
  const { graph } = table;
  const operator = graph.named("groupBy", name);
  const select = synchronous(operator, "selector", selector);
  const key = checkedCodec(operator, "key", keyCodec);
  const codecFix = "pass it as the fourth argument of groupBy()";
  const rows = requireValueCodec(operator, codecOr(operator, valueCodec, table.value), codecFix);
  const value = changeCodec(rows);
  const node: RepartitionNode = {
    kind: "repartition",
    name: operator,
    inputs: [table.port],
    givenName: name,
    topic: graph.topics.reserve(operator, name, "repartition"),
    key,
    value,
    codecFix,
    write: (sink) => regroup(select, sink),
  };
  table.origin.isMaterialized = true;
  table.oldValues.require();
  const changes = { graph, port: graph.add(node), key, value, keyChanges: [node] };
  return new GroupedTableBuilder(changes, rows);
}

/** Implements `GroupedTable`. */
export class GroupedTableBuilder {
  readonly #changes: Flow;
  readonly #rowCodec: Codec<unknown>;

  constructor(changes: Flow, rowCodec: Codec<unknown>) {
    this.#changes = changes;
    this.#rowCodec = rowCodec;
  }

  count(name: string): StoredTableBuilder {
    return this.#fold("count", name, codecs.int64, () => [counting(1), counting(-1)]);
  }

  reduce(name: string, add: unknown, subtract: unknown): StoredTableBuilder {
    return this.#fold("reduce", name, this.#rowCodec, (operator) => [
      reducing(operator, "adder", add),
      reducing(operator, "subtractor", subtract),
    ]);
  }

  aggregate(
    name: string,
    codec: unknown,
    initial: unknown,
    add: unknown,
    subtract: unknown,
  ): StoredTableBuilder {
    return this.#fold("aggregate", name, codec, (operator) => [
      aggregating(operator, initial, add),
      folding(operator, "subtractor", subtract),
    ]);
  }

  #fold(
    method: string,
    name: string,
    codec: unknown,
    folds: (operator: string) => [add: Fold, subtract: Fold],
  ): StoredTableBuilder {
    const { graph, key } = this.#changes;
    const operator = graph.named(method, name);
    const value = checkedCodec(operator, "value", codec);
    const [add, subtract] = folds(operator);
    const store = graph.addStore(operator, { name, key, value, contents: `table ${method}` });
    const oldValues = new OldValueDemand();
    const step = aggregateChanges(store, add, subtract, oldValues);
    const input = partitioned(operator, this.#changes);
    const port = graph.addSteps(operator, [[input, step]], { writes: [store] });
    return new StoredTableBuilder(graph, port, store, oldValues);
  }
}
