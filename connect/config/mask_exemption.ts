/** Decides which connectors may read topics with masked fields. A sink cannot apply the masks. */

export const MASK_EXEMPTION_KEY = "takhin.mask.exempt.connectors";

/** A trailing `*` in the pattern matches a prefix. */
export function matchesName(pattern: string, name: string): boolean {
  return pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
}

export function isMaskExempt(
  config: { list(key: typeof MASK_EXEMPTION_KEY): readonly string[] },
  connector: string,
): boolean {
  return config.list(MASK_EXEMPTION_KEY).some((pattern) => matchesName(pattern, connector));
}

export function maskExemptionHint(connector: string): string {
  return `To let the connector export them unmasked, add ${connector} to ${MASK_EXEMPTION_KEY} ` +
    "on all brokers.";
}
