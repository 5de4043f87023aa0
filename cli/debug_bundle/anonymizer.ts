/**
 * Replaces names and addresses with numbered aliases. Aliases are consistent, so files can still be
 * correlated.
 */

export type NameKind = "topic" | "group" | "client" | "host" | "user";

const TEXT = /"((?:[^"\\\n]|\\.)*)"/.source;

/** Patterns that locate names in JSON and metrics. */
const NAME_PATTERNS: readonly (readonly [kind: NameKind, pattern: RegExp])[] = [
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

/** Wildcards and well-known names, which identify no one. */
const COMMON = /^(?:\*|\d*|localhost|__.*|kafka-cluster|ANONYMOUS|(?:\d+\.){3}\d+)$/;

/** Matches IPv4 addresses, and IPv6 addresses in full or `::` form. */
const ADDRESS =
  /\b(?:\d{1,3}\.){3}\d{1,3}\b|(?<![\w:])(?:(?=[\da-f:]*::)[\da-f:]{3,39}|(?:[\da-f]{1,4}:){7}[\da-f]{1,4})(?![\w:])/gi;

/** Loopback and wildcard addresses, which identify no one. */
const LOCAL_ADDRESSES = /^(?:127\.0\.0\.1|0\.0\.0\.0|::1|::)$/;

/** The legal characters of a topic name. Most other names use them too. */
const WORD = /[\w.-]+/g;
const ONE_WORD = /^[\w.-]+$/;

/**
 * Matches a partition or its directory: topic, index, and an optional delete, stray or future
 * suffix.
 */
const PARTITION = /^(.+)(-\d+(?:\.\w+-(?:delete|stray|future))?)$/;

export class Anonymizer {
  private readonly words = new Map<string, string>();
  /** Names that contain other characters, longest first. */
  private readonly phrases: (readonly [name: string, alias: string])[] = [];
  private readonly counts = new Map<string, number>();

  /** Registers the names in a text, recognizing them by the preceding field name. */
  learnFrom(text: string): void {
    for (const [kind, pattern] of NAME_PATTERNS) {
      for (const [, name] of text.matchAll(pattern)) this.learn(kind, [name]);
    }
  }

  learn(kind: NameKind, names: Iterable<string>): void {
    for (const name of names) {
      if (COMMON.test(name) || this.words.has(name)) continue;
      if (ONE_WORD.test(name)) this.words.set(name, this.next(kind));
      else if (this.phrases.every(([phrase]) => phrase !== name)) {
        this.phrases.push([name, this.next(kind)]);
        this.phrases.sort(([a], [b]) => b.length - a.length);
      }
    }
  }

  private next(kind: string): string {
    const count = (this.counts.get(kind) ?? 0) + 1;
    this.counts.set(kind, count);
    return `${kind}-${count}`;
  }

  private wordAlias(word: string): string {
    const alias = this.words.get(word);
    if (alias !== undefined) return alias;
    const [, topic = "", rest = ""] = PARTITION.exec(word) ?? [];
    const topicAlias = this.words.get(topic);
    if (topicAlias !== undefined) return topicAlias + rest;
    // The period may end a sentence.
    return word.endsWith(".") ? `${this.wordAlias(word.slice(0, -1))}.` : word;
  }

  private addressAlias(address: string): string {
    if (LOCAL_ADDRESSES.test(address)) return address;
    let alias = this.words.get(address);
    if (alias === undefined) this.words.set(address, alias = this.next("address"));
    return alias;
  }

  /** Replaces all addresses and all names learned so far. */
  text(text: string): string {
    const rest = this.phrases.reduce(
      (changed, [name, alias]) => changed.replaceAll(name, alias),
      text.replace(ADDRESS, (address) => this.addressAlias(address)),
    );
    return rest.replace(WORD, (word) => this.wordAlias(word));
  }
}
