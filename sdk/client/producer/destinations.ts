/** Caches the validation of topic arguments and the binding of their codecs. */
import { bindCodec } from "../../codecs/binding.ts";
import { messageOf } from "../../runtime/thrown.ts";
import { ClientError, detailsOf } from "../errors.ts";
import { type AnyTopic, topicOf } from "../topics.ts";
import { RecordEncoder } from "./record_encoder.ts";

const CACHED_TOPICS_MAX = 10_000;

/** One topic can have several record types, each with its codecs. */
const CODEC_PAIRS_MAX = 16;

export class Destination {
  /** Null until `bind` resolves. */
  encoder: RecordEncoder | null = null;
  private binding: Promise<RecordEncoder> | null = null;

  constructor(readonly topic: AnyTopic, readonly isPlain: boolean) {
    const { name, key, value } = topic;
    if (!key.bind && !value.bind) this.encoder = new RecordEncoder(name, key, value);
  }

  /** Throws `CODEC_FAILED`. The next call then tries again. */
  bind(): Promise<RecordEncoder> {
    const { topic, topic: { name } } = this;
    const bind = (part: "key" | "value") =>
      bindCodec(topic[part], { topic: name, part, use: "sink" });
    return this.binding ??= Promise.all([bind("key"), bind("value")]).then(
      ([key, value]) => this.encoder = new RecordEncoder(name, key, value),
      (cause) => {
        this.binding = null;
        throw new ClientError("CODEC_FAILED", messageOf(cause), detailsOf("failed", true, cause));
      },
    );
  }

  /** Keeps a binding that never settles from blocking later calls. */
  abandonBinding(): void {
    this.binding = null;
  }
}

export class Destinations {
  private readonly byName = new Map<string, Destination[]>();

  /** Throws `TypeError` if the argument is not a topic. */
  of(argument: unknown): Destination {
    const given = argument as AnyTopic;
    const isPlain = typeof argument === "string";
    const known = this.byName.get(isPlain ? argument : given?.name) ?? [];
    for (const each of known) {
      const { key, value } = each.topic;
      if (isPlain ? each.isPlain : key === given.key && value === given.value) return each;
    }
    const created = new Destination(topicOf(argument), isPlain);
    if (this.byName.size >= CACHED_TOPICS_MAX) this.byName.clear();
    this.byName.set(created.topic.name, [created, ...known].slice(0, CODEC_PAIRS_MAX));
    return created;
  }
}
