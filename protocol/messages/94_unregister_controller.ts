/** API 94, UnregisterController. */
import { api, type Decoded, type Draft, int16, int32, message, string } from "../schema/schema.ts";

export const UnregisterControllerRequest = message("UnregisterControllerRequest", {
  versions: "0",
  flexible: "0+",
}, {
  controllerId: int32("0+"),
});

export const UnregisterControllerResponse = message("UnregisterControllerResponse", {
  versions: "0",
  flexible: "0+",
}, {
  throttleTimeMs: int32("0+"),
  errorCode: int16("0+"),
  errorMessage: string("0+", { nullable: "0+" }),
});

export const UnregisterController = api(
  94,
  UnregisterControllerRequest,
  UnregisterControllerResponse,
  [
    "broker",
    "controller",
  ],
);

export type UnregisterControllerRequest = Decoded<typeof UnregisterControllerRequest>;
export type UnregisterControllerResponse = Draft<typeof UnregisterControllerResponse>;
