/** Moves the updates of a table to the groups of their old and new values, through a repartition topic. */
import { bytesEqual } from "../../../lib/bytes.ts";
import { type CodecUse, message } from "../model/plan.ts";
import type { Change } from "./change_codec.ts";
import type { Step, UserFunction } from "./stateless.ts";

/** Its input must carry old values. An update within a group is one record, so no intermediate result is visible. */
export function regroup(selector: UserFunction, sink: CodecUse): Step {
  return (context) => {
    const keyCodec = context.codecs(sink).key;
    const isSameGroup = (a: unknown, b: unknown): boolean =>
      bytesEqual(keyCodec.encode(a), keyCodec.encode(b));
    return ({ key, value, oldValue, timestamp, headers }) => {
      const emit = (group: unknown, change: Change): void =>
        context.emit(sink, message(group, change, timestamp, headers));
      const to = value === null ? null : selector(value, key) ?? null;
      const from = oldValue === null ? null : selector(oldValue, key) ?? null;
      if (from !== null && to !== null && isSameGroup(from, to)) {
        return emit(to, { added: value, removed: oldValue });
      }
      if (from !== null) emit(from, { added: null, removed: oldValue });
      if (to !== null) emit(to, { added: value, removed: null });
    };
  };
}
