/** Metadata record 29, UnregisterController. */
import { type Decoded, int32, message } from "../schema/schema.ts";

export const UnregisterControllerRecord = message("UnregisterControllerRecord", {
  versions: "0",
  flexible: "0+",
}, {
  controllerId: int32("0+"),
});

export type UnregisterControllerRecord = Decoded<typeof UnregisterControllerRecord>;
