import { assertEquals } from "../../lib/testing/assert.ts";
import { differences } from "./differences.ts";
import { recordedFacts } from "./facts.ts";

const FACTS = await recordedFacts();

Deno.test("schemas, errors, features and configs match those of the recorded Kafka release", () => {
  assertEquals(differences(FACTS), []);
});

Deno.test("differences() reports additions, removals, changes, field order and unread subjects", () => {
  const messages = FACTS.messages.map((message) => {
    if (message.name !== "TopicRecord") return message;
    const added = { name: "Owner", type: "string", versions: "1+" };
    return { ...message, fields: [...message.fields!.toReversed(), added] };
  });
  const { NOT_CONTROLLER: _, ...errors } = FACTS.errors;
  const features = { ...FACTS.features, "new.version": 1 };
  const key = "topic retention.ms";
  const configs = { ...FACTS.configs, [key]: { ...FACTS.configs[key], range: "[0,...,9]" } };
  const unreadable = ["group configs"];
  assertEquals(differences({ ...FACTS, messages, errors, features, configs, unreadable }), [
    "Schemas:",
    "  ~ TopicRecord: field order name,topicId -> topicId,name",
    '  + TopicRecord.owner: type="string" versions="1+"',
    "Errors:",
    "  - NOT_CONTROLLER",
    "Features:",
    "  + new.version: max=1",
    "Configs:",
    "  ~ topic retention.ms: min -1 -> 0",
    "  ~ topic retention.ms: max unset -> 9",
    "Not found in this release: group configs. If the class has moved, add it to Facts.java.",
  ]);
});
