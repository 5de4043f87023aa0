/** Replaces names and addresses by numbers, the same ones everywhere, so that texts still fit together. */

export type NameKind = "topic" | "group" | "client" | "host" | "user";

const TEXT = /"((?:[^"\\\n]|\\.)*)"/.source;

/** Where names stand in JSON and in metrics. */
const PLACES: readonly (readonly [kind: NameKind, place: RegExp])[] = [
  ["topic", new RegExp(`"(?:topic|topicName)": ?${TEXT}`, "g")],
  ["topic", new RegExp(`"type":"TopicRecord","data":\\{"name":${TEXT}`, "g")],
  ["topic", new RegExp(`[{,]topic=${TEXT}`, "g")],
  ["group", new RegExp(`"(?:groupId|group|resourceName)": ?${TEXT}`, "g")],
  ["group", new RegExp(`[{,]consumergroup=${TEXT}`, "g")],
  [
    "client",
    new RegExp(`"(?:clientId|transactionalId|groupInstanceId|entityName)": ?${TEXT}`, "g"),
  ],
  ["host", new RegExp(`"(?:host|clientHost|rack|rackId)": ?"/?((?:[^"\\\\\n]|\\\\.)*)"`, "g")],
  ["user", new RegExp(`"(?:principal|owner|user)": ?"(?:User:)?((?:[^"\\\\\n]|\\\\.)*)"`, "g")],
];

/** These are nobody's names, or stand for all. */
const COMMON = /^(?:\*|\d*|localhost|__.*|kafka-cluster|ANONYMOUS|(?:\d+\.){3}\d+)$/;

/** IPv4 addresses, and IPv6 ones, whole or with `::`. */
const ADDRESS =
  /\b(?:\d{1,3}\.){3}\d{1,3}\b|(?<![\w:])(?:(?=[\da-f:]*::)[\da-f:]{3,39}|(?:[\da-f]{1,4}:){7}[\da-f]{1,4})(?![\w:])/gi;

/** These say nothing of anybody. */
const KEPT_ADDRESSES = /^(?:127\.0\.0\.1|0\.0\.0\.0|::1|::)$/;

/** What the name of a topic may consist of; so do most other names. */
const WORD = /[\w.-]+/g;
const ONE_WORD = /^[\w.-]+$/;

/** A partition's folder or name: a topic, a number, and what a folder on its way out has behind it. */
const PARTITION = /^(.+)(-\d+(?:\.\w+-(?:delete|stray|future))?)$/;

export class Anonymizer {
  private readonly words = new Map<string, string>();
  /** Names with other characters; the longest first. */
  private readonly others: (readonly [name: string, number: string])[] = [];
  private readonly counts = new Map<string, number>();

  /** Finds names in a text, by what stands before them. */
  learnFrom(text: string): void {
    for (const [kind, place] of PLACES) {
      for (const [, name] of text.matchAll(place)) this.learn(kind, [name]);
    }
  }

  learn(kind: NameKind, names: Iterable<string>): void {
    for (const name of names) {
      if (COMMON.test(name) || this.words.has(name)) continue;
      if (ONE_WORD.test(name)) this.words.set(name, this.next(kind));
      else if (this.others.every(([known]) => known !== name)) {
        this.others.push([name, this.next(kind)]);
        this.others.sort(([a], [b]) => b.length - a.length);
      }
    }
  }

  private next(kind: string): string {
    const count = (this.counts.get(kind) ?? 0) + 1;
    this.counts.set(kind, count);
    return `${kind}-${count}`;
  }

  private ofWord(word: string): string {
    const known = this.words.get(word);
    if (known !== undefined) return known;
    const [, topic = "", rest = ""] = PARTITION.exec(word) ?? [];
    const ofTopic = this.words.get(topic);
    if (ofTopic !== undefined) return ofTopic + rest;
    // The end of a sentence.
    return word.endsWith(".") ? `${this.ofWord(word.slice(0, -1))}.` : word;
  }

  private ofAddress(address: string): string {
    if (KEPT_ADDRESSES.test(address)) return address;
    let known = this.words.get(address);
    if (known === undefined) this.words.set(address, known = this.next("address"));
    return known;
  }

  /** The text without addresses, and without all names that are known by now. */
  text(text: string): string {
    const rest = this.others.reduce(
      (changed, [name, number]) => changed.replaceAll(name, number),
      text.replace(ADDRESS, (address) => this.ofAddress(address)),
    );
    return rest.replace(WORD, (word) => this.ofWord(word));
  }
}
