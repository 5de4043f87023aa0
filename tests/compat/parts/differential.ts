/**
 * `differential`: sends the same requests to both brokers and compares the responses.
 *
 * Two environment variables help with developing test cases:
 * - `COMPAT_AGAINST=kafka` compares Apache Kafka with itself, to check that the cases are
 *   deterministic. Differences count as failures.
 * - `COMPAT_SETS=classicGroups,groupOffsets` runs only these suites.
 */
import { NODE_CONFIGS } from "../differential/groups/node_configs.ts";
import { STATIC_CONFIGS } from "../differential/static_configs.ts";
import { differential as runSuites, selectSuites } from "../differential/run.ts";
import { SECURITY_CONFIGS } from "../differential/security/setup.ts";
import { SHARE_CONFIGS } from "../differential/share/setup.ts";
import { TRANSACTION_CONFIGS } from "../differential/transactions/setup.ts";
import { type Pair, withPair } from "../pair.ts";
import type { Report } from "../report.ts";

/** Suites that run on a dedicated pair of brokers, concurrently with the other suites. */
const DEDICATED_PAIRS: Readonly<Record<string, readonly string[]>> = {
  differential_configs: [
    "configs",
    "configValues",
    "configKeys",
    "configPairs",
    "cordoning",
    "quotas",
  ],
  differential_transactions: ["transactions"],
  differential_share: [
    "shareState",
    "shareGroups",
    "shareSessions",
    "shareDelivery",
    "shareLogs",
    "shareRandom",
    "shareLimits",
  ],
  differential_log_dirs: ["logDirs"],
  differential_security: ["permissions", "singlePermissions", "aclRules", "streamsPermissions"],
  differential_open: ["openAclRules"],
  differential_authentication: ["authentication", "tokens", "usersAndAcls"],
};

/**
 * The number of log directories, by pair. More than one would change the responses in the other
 * suites.
 */
const LOG_DIR_COUNTS: Readonly<Record<string, number>> = { differential_log_dirs: 2 };

/** Additional broker configs, by pair. */
const CONFIGS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  differential_share: SHARE_CONFIGS,
  differential_security: { ...SECURITY_CONFIGS, ...SHARE_CONFIGS },
  differential_open: {
    ...SECURITY_CONFIGS,
    ...SHARE_CONFIGS,
    "allow.everyone.if.no.acl.found": "true",
  },
  differential_authentication: SECURITY_CONFIGS,
};

/** The number of suites that run at small size. */
const SUITES_SMALL = 8;

export async function differential(report: Report): Promise<void> {
  const selected = Deno.env.get("COMPAT_SETS");
  const all = selectSuites(selected?.split(","));
  const suites = selected === undefined ? report.sample(all, SUITES_SMALL) : all;
  const pairs = Map.groupBy(
    suites,
    (suite) =>
      Object.keys(DEDICATED_PAIRS).find((name) => DEDICATED_PAIRS[name].includes(suite)) ??
        "differential",
  );
  await Promise.all(Array.from(pairs, async ([name, suites]) => {
    try {
      await runOnPair(report, suites, name, LOG_DIR_COUNTS[name] ?? 1);
    } catch (error) {
      await report.check(`${suites.join(", ")} complete`, () => Promise.reject(error));
    }
  }));
}

async function runOnPair(
  report: Report,
  suites: readonly string[],
  name: string,
  logDirCount: number,
): Promise<void> {
  const compare = async ({ kafka, takhin }: Pair) => {
    const [theirs, ours] = [kafka, takhin].map(({ host, port, site }) => ({
      host,
      port,
      controllerPort: site.controllerPort,
    }));
    const { passed, failures } = await runSuites(theirs, ours, suites);
    report.add(passed, failures);
  };
  const configs = { ...NODE_CONFIGS, ...STATIC_CONFIGS, ...TRANSACTION_CONFIGS, ...CONFIGS[name] };
  await withPair(name, compare, configs, logDirCount);
}
