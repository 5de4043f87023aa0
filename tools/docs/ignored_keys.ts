/** Generates the list of ignored config keys in `docs/reference/kafka-compatibility.md`. */
import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { CLIENT_METRICS_CONFIGS } from "../../config/client_metrics_config.ts";
import type { ConfigKey, ConfigKeys } from "../../config/define.ts";
import { GROUP_CONFIGS } from "../../config/group_configs.ts";
import { TOPIC_CONFIGS } from "../../config/topic/topic_configs.ts";

const RESOURCES: readonly (readonly [suffix: string, keys: ConfigKeys])[] = [
  ["", BROKER_CONFIGS],
  [" (topic)", TOPIC_CONFIGS],
  [" (group)", GROUP_CONFIGS],
  [" (client metrics)", CLIENT_METRICS_CONFIGS],
];

const LINE_WIDTH = 100;

const SECURITY_REASON =
  "Not implemented; the node does not start if the value would weaken security.";

interface KeyPattern {
  /** A key, or a prefix followed by `*`. */
  readonly name: string;
  readonly reason: string;
}

function compareByKey([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : 1;
}

/** Returns the reason that most of the keys share, or undefined if any key is implemented. */
function sharedReason(keys: readonly ConfigKey[]): string | undefined {
  const counts = new Map<string, number>();
  for (const { unused } of keys) {
    if (unused === undefined) return undefined;
    counts.set(unused, (counts.get(unused) ?? 0) + 1);
  }
  return [...counts].find(([, count]) => count > keys.length / 2)?.[0];
}

/** Returns the shortest prefix of a key under which all keys are ignored, or else the key. */
function patternOf(name: string, reason: string, keys: ConfigKeys): KeyPattern {
  for (let dot = name.indexOf("."); dot > 0; dot = name.indexOf(".", dot + 1)) {
    const prefix = name.slice(0, dot + 1);
    const matches = Object.keys(keys).filter((other) => other.startsWith(prefix));
    if (matches.length === 1) break;
    const shared = sharedReason(matches.map((other) => keys[other]));
    if (shared !== undefined) return { name: `${prefix}*`, reason: shared };
  }
  return { name, reason };
}

/** Formats a list item, wrapped at `LINE_WIDTH`. */
function listItem(text: string): string {
  const lines: string[] = [];
  let line = "-";
  for (const word of text.split(" ")) {
    if (line.length + 1 + word.length > LINE_WIDTH) {
      lines.push(line);
      line = " ";
    }
    line += ` ${word}`;
  }
  return [...lines, line].join("\n");
}

/** Lists the keys that have no effect, grouped by reason. */
export function ignoredKeysList(): string {
  const byReason = new Map<string, Set<string>>();
  for (const [suffix, keys] of RESOURCES) {
    for (const [key, { unused, ifIgnored }] of Object.entries(keys).sort(compareByKey)) {
      if (unused === undefined) continue;
      const { name, reason } = typeof ifIgnored === "function"
        ? { name: key, reason: SECURITY_REASON }
        : patternOf(key, unused, keys);
      const names = byReason.get(reason) ?? new Set();
      byReason.set(reason, names.add(`\`${name}\`${suffix}`));
    }
  }
  return [...byReason].sort(compareByKey)
    .map(([reason, names]) =>
      listItem(`**${reason.replace(/\.$/, ":")}** ${[...names].join(", ")}`)
    )
    .join("\n");
}
