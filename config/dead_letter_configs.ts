/** The config names, and the group and topic configs, of share groups' dead-letter topics (KIP-1191). */
import { boolean, type ConfigKeys, string } from "./define.ts";

export const DEAD_LETTER_TOPIC = "errors.deadletterqueue.topic.name";
export const DEAD_LETTER_COPY = "errors.deadletterqueue.copy.record.enable";
export const DEAD_LETTER_OWNER = "takhin.deadletterqueue.owner";
export const DEAD_LETTER_CONSENT = "errors.deadletterqueue.group.enable";
export const DEAD_LETTER_PREFIX = "errors.deadletterqueue.topic.name.prefix";
export const DEAD_LETTER_AUTO_CREATE = "errors.deadletterqueue.auto.create.topics.enable";

/** Returns why a topic cannot be a dead-letter topic, or null if its name is acceptable. */
export function deadLetterNameProblem(name: string, prefix: string): string | null {
  if (!/^(?!\.\.?$)[\w.-]{1,249}$/.test(name)) {
    return "a topic name has 1 to 249 letters, digits, periods, underscores and hyphens";
  }
  if (name.startsWith("__")) return "the name of a dead-letter topic must not start with __";
  if (name.startsWith(prefix)) return null;
  return `the name of a dead-letter topic must start with "${prefix}" (${DEAD_LETTER_PREFIX})`;
}

export const DEAD_LETTER_GROUP_CONFIGS = {
  [DEAD_LETTER_TOPIC]: string("", {
    doc: "Topic that receives the records that the share group rejects, or fails to process " +
      "within the delivery count limit. If empty, these records are skipped.",
  }),
  [DEAD_LETTER_COPY]: boolean(false, {
    doc: "Whether a dead letter includes the key, value and headers of the original record, and " +
      "not only its topic, partition and offset.",
  }),
  [DEAD_LETTER_OWNER]: string("", {
    doc:
      "Principal and address of the client that last set the group's dead-letter configs. Each " +
      "dead letter is authorized for it. The controller sets this value.",
    internal: true,
  }),
} as const satisfies ConfigKeys;

export const DEAD_LETTER_TOPIC_CONFIGS = {
  [DEAD_LETTER_CONSENT]: boolean(false, {
    doc: "Whether share groups may use this topic as their dead-letter topic.",
  }),
} as const satisfies ConfigKeys;
