/** Compares the alerts of a Prometheus with the expectations of scenarios. */
import { eventually } from "../../../lib/testing/wait.ts";
import { sleep } from "../../support/sleep.ts";
import { requireTrue } from "../report.ts";
import type { Alert, Labels, Period, Prometheus } from "./prometheus.ts";
import { POLL } from "./rig.ts";
import type { Expectation } from "./scenario.ts";

/** The traces of a division by zero, a failed template, or a label that the alert lacks. */
const BROKEN_TEXT = /\b(?:Inf|NaN)\b|<no value>|<error|%!|^ | {2}| [.,](?: |$)/;

export function matches(alert: Labels, patterns: readonly Labels[] = []): boolean {
  return patterns.some((pattern) =>
    Object.entries(pattern).every(([name, value]) => alert[name] === value)
  );
}

export function describe(alerts: readonly Labels[]): string {
  return alerts.map(({ __name__: _, alertstate: _state, alertname, ...labels }) =>
    `${alertname}{${Object.entries(labels).map((label) => label.join("="))}}`
  ).join(", ");
}

/** Returns each name once, with its severity. */
export function summarize(alerts: readonly Labels[]): string {
  const names = new Set(alerts.map(({ alertname, severity }) => `${alertname} (${severity})`));
  return [...names].join(", ") || "none";
}

function waitForAlerts(prometheus: Prometheus, what: string, isDone: (all: Alert[]) => boolean) {
  return eventually(what, async (observe) => {
    const alerts = await prometheus.alerts();
    if (isDone(alerts)) return alerts;
    observe(describe(alerts.map(({ labels, state }) => ({ ...labels, state }))));
    await sleep(POLL.intervalMs);
  }, POLL.timeoutMs);
}

export async function waitUntilFiring(prometheus: Prometheus, expected: readonly Labels[]) {
  const alerts = await waitForAlerts(prometheus, describe(expected), (alerts) => {
    const firing = alerts.filter(({ state }) => state === "firing");
    return expected.every((pattern) => firing.some(({ labels }) => matches(labels, [pattern])));
  });
  for (const text of alerts.flatMap(({ annotations }) => Object.values(annotations))) {
    requireTrue(!BROKEN_TEXT.test(text), `an alert has the text "${text}"`);
  }
}

/** Waits until no matching alert is firing or pending. */
export async function waitUntilClear(prometheus: Prometheus, patterns: readonly Labels[]) {
  const isClear = (alerts: Alert[]) => !alerts.some(({ labels }) => matches(labels, patterns));
  await waitForAlerts(prometheus, "the alerts to clear", isClear);
}

/** Unlike a poll or a range query, this cannot miss an alert that fired in a single evaluation. */
export async function firedDuring(prometheus: Prometheus, { start, end }: Period) {
  const query = `count_over_time(ALERTS{alertstate="firing"}[${Math.max(end - start, 1)}s])`;
  return (await prometheus.instant(query, end)).map(({ metric }) => metric);
}

export function unexpectedAlerts(fired: readonly Labels[], expectations: readonly Expectation[]) {
  const all = (key: "raises" | "tolerates" | "forbids") =>
    expectations.flatMap((expectation) => expectation[key] ?? []);
  const allowed = [...all("raises"), ...all("tolerates")];
  const suspect = [
    { severity: "critical" },
    ...all("raises").map(({ alertname }) => ({ alertname })),
  ];
  return fired.filter((alert) =>
    matches(alert, all("forbids")) || (matches(alert, suspect) && !matches(alert, allowed))
  );
}
