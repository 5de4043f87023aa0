/** All suites, grouped by the broker that they run on. */
import { AUTHENTICATION } from "./authentication.ts";
import { AUTHORIZATION } from "./authorization.ts";
import { CONFIG_KEYS } from "./config_keys.ts";
import { CONFIGS } from "./configs.ts";
import { GROUPS } from "./groups.ts";
import { LOG_DIRS } from "./log_dirs.ts";
import { OPEN_AUTHORIZATION } from "./open_authorization.ts";
import { RANDOM_SCENARIOS } from "./random_scenarios.ts";
import { REQUESTS } from "./requests.ts";
import { SHARE } from "./share.ts";
import { TRANSACTIONS } from "./transactions.ts";
import type { SuiteSet } from "./suite_set.ts";

export const SUITE_SETS: readonly SuiteSet[] = [
  REQUESTS,
  CONFIGS,
  GROUPS,
  SHARE,
  TRANSACTIONS,
  AUTHORIZATION,
  OPEN_AUTHORIZATION,
  AUTHENTICATION,
  CONFIG_KEYS,
  RANDOM_SCENARIOS,
  LOG_DIRS,
];

/** Returns `selected`, or all suites. Throws if a selected suite is unknown. */
export function selectSuites(selected: readonly string[] | undefined): ReadonlySet<string> {
  const all = SUITE_SETS.flatMap(({ suites }) => Object.keys(suites));
  const unknown = selected?.find((suite) => !all.includes(suite));
  if (unknown !== undefined) {
    throw new Error(`unknown suite ${unknown}; expected one of ${all.join(", ")}`);
  }
  return new Set(selected ?? all);
}
