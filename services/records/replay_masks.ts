/** Applies a caller's field masks to a dead-letter replay. */
import type { ReplayMasks } from "../../client/replay/dead_letter_replay.ts";
import { ReadDeniedError } from "../host.ts";
import type { Masks } from "./masks.ts";
import { headerJson } from "./record_view.ts";

function unmaskedTarget(topic: string): string {
  return `Cannot replay to ${topic}: it does not mask the same fields (takhin.mask.fields). Choose ` +
    "a topic that does, or use a role that takhin.mask.exempt.role exempts.";
}

export function replayMasks(masks: Masks): ReplayMasks {
  return {
    requireTarget(topic) {
      if (!masks.alsoApplyTo(topic)) throw new ReadDeniedError(unmaskedTarget(topic));
    },
    checkTarget: (record, topic) =>
      masks.forRecord(record).alsoApplyTo(topic) ? null : unmaskedTarget(topic),
    headerText(record, name, value) {
      const options = {
        format: "text",
        bytesMax: Infinity,
        masks: masks.forRecord(record),
      } as const;
      const rendered = headerJson(name, value, options)!;
      return rendered.masked ? null : rendered.data;
    },
  };
}
