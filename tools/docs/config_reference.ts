/**
 * What the documentation says about config keys, generated from their declarations:
 * `docs/reference/configuration.md` (keys that Takhin acts on) and a part of `docs/reference/kafka-compatibility.md` (keys that it
 * takes without effect). `deno task docs` writes both.
 */
import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { CLIENT_METRICS_CONFIGS } from "../../config/client_metrics_configs.ts";
import { type ConfigKey, type ConfigKeys, REQUIRED } from "../../config/define.ts";
import { GROUP_CONFIGS } from "../../config/group_configs.ts";
import { TOPIC_CONFIGS } from "../../config/topic/topic_configs.ts";

type Entry = readonly [name: string, key: ConfigKey];

function sorted(keys: ConfigKeys): Entry[] {
  return Object.entries(keys).sort(([a], [b]) => a < b ? -1 : 1);
}

function cell(text: string): string {
  return text.replaceAll("|", "\\|");
}

function defaultOf({ default: value }: ConfigKey): string {
  if (value === null || value === REQUIRED) return "–";
  return value === "" ? "empty" : `\`${cell(value)}\``;
}

function table(entries: readonly Entry[]): string {
  const rows = entries.map(([name, key]) =>
    `| \`${name}\` | ${key.type} | ${defaultOf(key)} | ${key.update ?? "at start"} | ${
      cell(key.doc)
    } |`
  );
  return [
    "| Key | Type | Default | Altered | Meaning |",
    "| --- | --- | --- | --- | --- |",
    ...rows,
  ]
    .join("\n");
}

/** The tables of keys that do something. */
export function referenceText(): string {
  const used = (keys: ConfigKeys) => sorted(keys).filter(([, { unused }]) => unused === undefined);
  return [
    "## Broker keys",
    "",
    table(used(BROKER_CONFIGS)),
    "",
    "## Topic keys",
    "",
    table(used(TOPIC_CONFIGS).map(([name, key]) => [name, { ...key, update: "cluster-wide" }])),
  ].join("\n");
}

const KINDS: readonly (readonly [kind: string, keys: ConfigKeys])[] = [
  ["", BROKER_CONFIGS],
  [" (topic)", TOPIC_CONFIGS],
  [" (group)", GROUP_CONFIGS],
  [" (client metrics)", CLIENT_METRICS_CONFIGS],
];

/** Columns of a generated line of text. */
const LINE_WIDTH = 100;

interface Family {
  /** A key, or the beginning of several and `*`. */
  readonly name: string;
  readonly reason: string;
}

/** The reason that more than half of these keys have, if all are without effect. */
function sharedReason(keys: readonly ConfigKey[]): string | undefined {
  const counts = new Map<string, number>();
  for (const { unused } of keys) {
    if (unused === undefined) return undefined;
    counts.set(unused, (counts.get(unused) ?? 0) + 1);
  }
  return [...counts].find(([, count]) => count > keys.length / 2)?.[0];
}

/** The largest family of keys without effect that a key belongs to, or the key alone. */
function familyOf(name: string, reason: string, all: readonly Entry[]): Family {
  for (let dot = name.indexOf("."); dot > 0; dot = name.indexOf(".", dot + 1)) {
    const beginning = name.slice(0, dot + 1);
    const members = all.filter(([other]) => other.startsWith(beginning)).map(([, key]) => key);
    if (members.length === 1) break;
    const shared = sharedReason(members);
    if (shared !== undefined) return { name: `${beginning}*`, reason: shared };
  }
  return { name, reason };
}

/** An item of a list, in lines that a terminal shows whole. */
function item(words: readonly string[]): string {
  const lines: string[] = [];
  let line = "-";
  for (const word of words) {
    if (line.length + 1 + word.length > LINE_WIDTH) {
      lines.push(line);
      line = " ";
    }
    line += ` ${word}`;
  }
  return [...lines, line].join("\n");
}

const REJECTED = "Not implemented, so a value that would weaken security stops the start.";

/** The keys without effect, by reason: families where all keys of that beginning have none. */
export function unusedText(): string {
  const byReason = new Map<string, Set<string>>();
  for (const [kind, keys] of KINDS) {
    const all = sorted(keys);
    for (const [key, { unused, ifIgnored }] of all) {
      if (unused === undefined) continue;
      const { name, reason } = typeof ifIgnored === "function"
        ? { name: key, reason: REJECTED }
        : familyOf(key, unused, all);
      const names = byReason.get(reason) ?? new Set();
      byReason.set(reason, names.add(`\`${name}\`${kind}`));
    }
  }
  return [...byReason].sort(([a], [b]) => a < b ? -1 : 1)
    .map(([reason, names]) =>
      item(`**${reason.replace(/\.$/, ":")}** ${[...names].join(", ")}`.split(" "))
    )
    .join("\n");
}
