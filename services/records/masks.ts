/** The rules of `takhin.mask.fields` that apply to a topic or to one record. */
import { isExceptionText, originTopics } from "../../client/dead_letters.ts";
import { appliesToTopic, type Mask } from "../../config/mask_fields.ts";
import type { Record } from "../../protocol/records/read.ts";
import { JsonMasker } from "./json_masker.ts";

export { MASK } from "./json_masker.ts";

/** Maximum number of cached rule sets for dead letters. */
const DERIVED_MAX = 64;

export class Masks {
  private readonly rules: readonly Mask[];
  private readonly derived = new Map<string, Masks>();
  readonly masker: JsonMasker;

  /** `all` are the caller's rules for every topic. `origins` are the topics that a dead letter came from. */
  constructor(
    private readonly all: readonly Mask[],
    private readonly topic: string,
    origins: readonly string[] = [],
  ) {
    const topics = [topic, ...origins];
    this.rules = all.filter((mask) => topics.some((each) => appliesToTopic(mask, each)));
    this.masker = new JsonMasker(this.rules.map(({ field }) => field));
  }

  get isEmpty(): boolean {
    return this.rules.length === 0;
  }

  /** The rules for one record. A dead letter also has the rules of the topic that it came from. */
  forRecord({ headers }: Pick<Record, "headers">): Masks {
    if (this.rules.length === this.all.length) return this;
    const origins = originTopics(headers);
    if (origins.length === 0) return this;
    const key = this.all.map((mask) => Number(origins.some((each) => appliesToTopic(mask, each))))
      .join("");
    let masks = this.derived.get(key);
    if (masks === undefined) {
      if (this.derived.size >= DERIVED_MAX) this.derived.clear();
      this.derived.set(key, masks = new Masks(this.all, this.topic, origins));
    }
    return masks;
  }

  /** Whether the whole value of a header is masked. */
  masksHeader(name: string): boolean {
    if (this.isEmpty) return false;
    return isExceptionText(name) || this.rules.some(({ field }) => field === name);
  }

  /** Whether every field that is masked here is masked in `target` too. */
  alsoApplyTo(target: string): boolean {
    // An inherited rule does not count, because the caller may be able to remove it from the target.
    const targetFields = this.all.filter(({ topic, field }) =>
      appliesToTopic({ topic, field }, target)
    )
      .map(({ field }) => JSON.stringify(field));
    return this.rules.every(({ field }) => targetFields.includes(JSON.stringify(field)));
  }
}
