/** The primitives of Avro's binary encoding. */
import { AvroInput } from "../../../../lib/avro/input.ts";
import { decodeUtf8 } from "../utf8.ts";

/** The maximum nesting of records. It is the same in both directions, so that whatever is read can be stored. */
export const DEPTH_MAX = 500;

export const invalidData = (reason: string): Error =>
  new RangeError(`Invalid Avro data: ${reason}`);

export class Input extends AvroInput {
  /** The number of records that are being read. */
  depth = 0;

  protected invalid(reason: string): Error {
    return invalidData(reason);
  }

  string(): string {
    return decodeUtf8(this.view(this.int()));
  }
}
