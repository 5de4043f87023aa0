/** Rejects a sink whose fetches the node would deny because of field masking. */
import { parseConfig } from "../config/config_def.ts";
import { maskExemptionHint, matchesName } from "../config/mask_exemption.ts";
import { SINK_CONFIG } from "../tasks/config/connector_config.ts";
import type { ConfigCheck } from "./config_check.ts";

/** `masked` has topic names, and prefixes that end with `*`. */
export function checkMaskedTopics(check: ConfigCheck, masked: readonly string[]): void {
  if (masked.length === 0 || check.hasError("topics") || check.hasError("topics.regex")) return;
  const keys = { "topics": SINK_CONFIG.topics, "topics.regex": SINK_CONFIG["topics.regex"] };
  const { topics, "topics.regex": regex } = parseConfig(keys, check.resolved);
  const found = regex === null
    ? masked.find((pattern) => topics.some((topic) => matchesName(pattern, topic)))
    : masked.find((pattern) => pattern === "*" || regex.matches(pattern));
  if (found === undefined) return;
  check.addError(
    regex === null ? "topics" : "topics.regex",
    `${found === "*" ? "Every topic" : `Topic ${found}`} has masked fields (takhin.mask.fields). ` +
      maskExemptionHint(check.raw.name ?? "its name"),
  );
}
