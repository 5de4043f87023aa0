/** An entry of a segment's transaction index, after its version prefix. */
import { int64, message } from "../schema/schema.ts";

export const AbortedTxn = message("AbortedTxn", { versions: "0", flexible: "none" }, {
  producerId: int64("0+"),
  firstOffset: int64("0+"),
  lastOffset: int64("0+"),
  lastStableOffset: int64("0+"),
});
