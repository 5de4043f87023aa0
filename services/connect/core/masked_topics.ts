/** Lists the topics that a sink must not read because of field masking. */
import { appliesToTopic, masksForRole } from "../../../config/mask_fields.ts";
import { withCopies } from "../../../config/topic/mask_sources.ts";
import { isMaskExempt } from "../../../connect/config/mask_exemption.ts";
import type { ConnectContext } from "./context.ts";

/** Returns the existing topics, which `topics.regex` may match, and the names and prefixes of the rules. */
export function maskedTopics({ host, caller }: ConnectContext, connector: string): string[] {
  const masks = withCopies(masksForRole(host.config, caller.role), () => host.maskSources);
  if (masks.length === 0 || isMaskExempt(host.config, connector)) return [];
  const existing = host.topics.keys()
    .filter((topic) => masks.some((mask) => appliesToTopic(mask, topic)))
    .filter(host.describeFilter(caller, "TOPIC"));
  return [...existing, ...masks.map(({ topic }) => topic ?? "*")];
}
