/**
 * Writes a struct as a JSON object. Consecutive records repeat many values, such as most of a change
 * event's `source`, so each run of unchanged fields is copied from the previous struct.
 */
import type { Struct, Value } from "../../data/value.ts";
import type { ValueWriter } from "../value_writer.ts";

const [OBJECT_START, OBJECT_END] = new TextEncoder().encode("{}");

export interface FieldWriter {
  /** The name and colon, after a comma unless it is the first field. */
  readonly label: Uint8Array;
  readonly write: ValueWriter;
}

interface PreviousStruct {
  readonly values: Value[];
  /** The position of each field's label in the slab, and then of the closing brace. */
  readonly starts: number[];
}

/** No field's value is equal to it. */
const NO_VALUE: Value = [];

/** A plugin could change an object's contents, and 0 is equal to -0, which has another text. */
function equalityImpliesSameText(value: Value): boolean {
  return value === null || (typeof value !== "object" && value !== 0);
}

export function structWriter(fields: readonly FieldWriter[]): ValueWriter<Struct> {
  const count = fields.length;
  const create = (): PreviousStruct => ({
    values: fields.map(() => NO_VALUE),
    starts: new Array(count + 1).fill(0),
  });
  return (output, { values }) => {
    output.byte(OBJECT_START);
    const slab = output.bytes;
    const { values: previous, starts } = output.slabState(create);
    for (let i = 0; i < count; i++) {
      let end = i;
      while (end < count && values[end] === previous[end]) end++;
      if (end > i) {
        const shift = output.position - starts[i];
        output.repeat(slab, starts[i], starts[end]);
        while (i < end) starts[i++] += shift;
        if (i === count) break;
      }
      starts[i] = output.position;
      previous[i] = equalityImpliesSameText(values[i]) ? values[i] : NO_VALUE;
      output.raw(fields[i].label);
      fields[i].write(output, values[i]);
    }
    starts[count] = output.position;
    output.byte(OBJECT_END);
  };
}
