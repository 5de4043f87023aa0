/**
 * Replaces names and addresses with numbered aliases. Aliases are consistent, so files can still be
 * correlated.
 */
import { printable } from "../../lib/text/printable.ts";
import { isConfigName, type NameKind, namesIn } from "./names.ts";

/** Wildcards, numbers and well-known names, which identify no one. */
const COMMON =
  /^(?:[^\p{L}\p{So}]{0,5}|true|false|null|\(hidden\)|takhin|localhost|kafka-cluster|ANONYMOUS|(?:\d+\.){3}\d+(?::\d+)?|__(?:consumer_offsets|transaction_state|share_group_state|cluster_metadata|takhin_connect_[a-z]+))$/u;

/** Matches IPv4 addresses, and IPv6 addresses in full or `::` form. */
const ADDRESS =
  /\b(?:\d{1,3}\.){3}\d{1,3}\b|(?<![\w:])(?:(?=[\da-f:]*::)[\da-f:]{3,46}|(?:[\da-f]{1,4}:){7}[\da-f]{1,4}(?::\d{1,5}:?)?)(?![\w:])/gi;

/** Loopback and wildcard addresses, which identify no one. */
const LOCAL_ADDRESSES = /^(?:127\.0\.0\.1|0\.0\.0\.0|::1|::)$/;

/**
 * A name starts and ends at a token, so it is also found in a derived name such as `connect-NAME`.
 * An escape sequence is not part of the word after it.
 */
const TOKEN = /\\[nrt\\]|%[\dA-F]{2}|[a-zA-Z\d]+|[^]/y;

/** A quoted word that may be the name of a config, or a metric's name and its description. */
const VOCABULARY = /(?<=")([a-z][\w.-]+)(?=")|^(?:# (?:HELP|TYPE) .*|[a-z]+_\w+(?=\{| \S+$))/my;

function matchAt(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

/** The forms of a name in JSON, in JSON within a string, in the log, and in a URL. */
function spellingsOf(name: string): Set<string> {
  const escape = (text: string) => JSON.stringify(text).slice(1, -1);
  const forms = [name, escape(name), escape(escape(name))];
  return new Set([...forms, ...forms.map(printable), encodeURIComponent(name.toWellFormed())]);
}

export class Anonymizer {
  /** By spelling. */
  private readonly aliases = new Map<string, string>();
  /** The lengths of the spellings that start with each token, longest first. */
  private readonly lengths = new Map<string, number[]>();
  private readonly counts = new Map<string, number>();

  learnFrom(text: string): void {
    for (const [kind, name] of namesIn(text)) this.learn(kind, [name]);
  }

  learn(kind: NameKind, names: Iterable<string>): void {
    for (const name of names) {
      if (this.aliases.has(name) || COMMON.test(name)) continue;
      if (kind === "text" && /^[\d-]+$/.test(name)) continue;
      const alias = this.next(kind);
      for (const spelling of spellingsOf(name)) {
        this.aliases.set(spelling, alias);
        const [token] = matchAt(TOKEN, spelling, 0)!;
        const lengths = new Set(this.lengths.get(token)).add(spelling.length);
        this.lengths.set(token, [...lengths].sort((a, b) => b - a));
      }
    }
  }

  private next(kind: string): string {
    const count = (this.counts.get(kind) ?? 0) + 1;
    this.counts.set(kind, count);
    return `${kind}-${count}`;
  }

  private addressAlias(address: string): string {
    if (LOCAL_ADDRESSES.test(address)) return address;
    let alias = this.aliases.get(address);
    if (alias === undefined) this.aliases.set(address, alias = this.next("address"));
    return alias;
  }

  /** Returns the longest name that starts with the token at `at`, and does not end within a word. */
  private nameAt(text: string, at: number, token: string): string | undefined {
    for (const length of this.lengths.get(token) ?? []) {
      const name = text.slice(at, at + length);
      const edge = text.slice(at + length - 1, at + length + 1);
      if (this.aliases.has(name) && !/[a-z\d]{2}/i.test(edge)) return name;
    }
  }

  /** An alias within a well-known word would garble the word, and reveal the name. */
  private vocabularyAt(text: string, at: number): string | undefined {
    const [word, quoted] = matchAt(VOCABULARY, text, at) ?? [];
    if (word === undefined || this.aliases.has(word)) return;
    return quoted === undefined || isConfigName(quoted) ? word : undefined;
  }

  /** Replaces all addresses and all names learned so far. */
  text(text: string): string {
    const chunks: string[] = [];
    let copied = 0;
    for (let at = 0; at < text.length;) {
      const [token] = matchAt(TOKEN, text, at)!;
      const word = this.vocabularyAt(text, at);
      const name = word === undefined ? this.nameAt(text, at, token) : undefined;
      if (name !== undefined) {
        chunks.push(text.slice(copied, at), this.aliases.get(name)!);
        copied = at + name.length;
      }
      at += (word ?? name ?? token).length;
    }
    chunks.push(text.slice(copied));
    return chunks.join("").replace(ADDRESS, (address) => this.addressAlias(address));
  }
}
