/** Returns the hidden broker config key with which a node's report is requested (ADR 23). */
export function reportKey(kind: string): string {
  return `takhin.report.${kind}`;
}
