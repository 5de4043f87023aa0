import { TOPIC_NAME_LENGTH_MAX, topicNameProblem } from "../../../protocol/topic_name.ts";
import { describe } from "../../codecs/describe.ts";
import { TopologyError } from "../model/errors.ts";

/** Throws `TypeError` unless `name` can be part of a topic name. */
export function requireName(subject: string, name: unknown): asserts name is string {
  const problem = typeof name === "string" ? topicNameProblem(name) : `it is ${describe(name)}`;
  if (problem === null) return;
  throw new TypeError(
    `Invalid ${subject}: ${problem}. Use a string of letters, digits, ".", "_" and "-"`,
  );
}

interface Use {
  readonly topic: string;
  readonly operator: string;
  readonly isInternal: boolean;
}

/** The topics that a topology uses. Each internal topic has one user. */
export class TopicNames {
  readonly #applicationId: string;
  /** Kafka cannot have two topics whose names differ only in "." and "_", so these share an entry. */
  readonly #uses = new Map<string, Use>();

  constructor(applicationId: string) {
    this.#applicationId = applicationId;
    this.#addInternal(`${applicationId}-topology`, "the application's stored definitions");
  }

  internalName(name: string, suffix: "changelog" | "repartition"): string {
    return `${this.#applicationId}-${name}-${suffix}`;
  }

  /** Reserves an internal topic and returns its name. */
  reserve(operator: string, name: string, suffix: "changelog" | "repartition"): string {
    const topic = this.internalName(name, suffix);
    this.#addInternal(topic, operator);
    return topic;
  }

  /** Registers a source topic or an output topic. */
  use(operator: string, topic: string): void {
    requireName("topic name", topic);
    this.#add({ topic, operator, isInternal: false });
  }

  #addInternal(topic: string, operator: string): void {
    if (topic.length > TOPIC_NAME_LENGTH_MAX) {
      throw new TopologyError(
        `The topic "${topic}" of ${operator} has ${topic.length} characters, and the limit is ` +
          `${TOPIC_NAME_LENGTH_MAX}: use a shorter name or application ID`,
      );
    }
    this.#add({ topic, operator, isInternal: true });
  }

  #add(use: Use): void {
    const id = use.topic.replaceAll(".", "_");
    const earlier = this.#uses.get(id);
    if (earlier === undefined) {
      this.#uses.set(id, use);
    } else if (earlier.topic !== use.topic) {
      throw new TopologyError(
        `The topic "${use.topic}" of ${use.operator} collides with "${earlier.topic}" of ` +
          `${earlier.operator}, because Kafka treats "." and "_" as equal: rename one of them`,
      );
    } else if (earlier.isInternal || use.isInternal) {
      throw new TopologyError(
        `Both ${earlier.operator} and ${use.operator} use the internal topic "${use.topic}": ` +
          "give one of them another name",
      );
    }
  }
}
