/**
 * `differential`: sends the same requests to both brokers and compares the responses.
 *
 * Two environment variables help with developing test cases:
 * - `COMPAT_AGAINST=kafka` compares Apache Kafka with itself, to check that the cases are
 *   deterministic. Differences count as failures.
 * - `COMPAT_SETS=classicGroups,groupOffsets` runs only these sets, even if their APIs are not
 *   served.
 */
import { NODE_CONFIGS } from "../differential/groups/node_configs.ts";
import { STATIC_CONFIGS } from "../differential/static_configs.ts";
import { differential as askBoth, setsOf } from "../differential/run.ts";
import { SECURITY_CONFIGS } from "../differential/security/setup.ts";
import { TRANSACTION_CONFIGS } from "../differential/transactions/setup.ts";
import { type Pair, withPair } from "../pair.ts";
import type { Report } from "../report.ts";
import { isKafka } from "../subject.ts";

/** Sets that run on a dedicated pair of brokers, concurrently with the other sets. */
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
  differential_log_dirs: ["logDirs"],
  differential_security: ["permissions", "singlePermissions", "aclRules"],
  differential_open: ["openAclRules"],
  differential_authentication: ["authentication", "tokens", "usersAndAcls"],
};

/**
 * The number of log directories, by pair. More than one would change the responses in the other
 * sets.
 */
const DIRECTORIES: Readonly<Record<string, number>> = { differential_log_dirs: 2 };

/** Additional broker configs, by pair. */
const CONFIGS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  differential_security: SECURITY_CONFIGS,
  differential_open: { ...SECURITY_CONFIGS, "allow.everyone.if.no.acl.found": "true" },
  differential_authentication: SECURITY_CONFIGS,
};

/** The number of sets that run at small size. */
const SETS_SMALL = 8;

export async function differential(report: Report): Promise<void> {
  const selected = Deno.env.get("COMPAT_SETS");
  const all = setsOf(selected?.split(","), isKafka, report.skip.bind(report));
  const sets = selected === undefined ? report.sample(all, SETS_SMALL) : all;
  const pairs = Map.groupBy(
    sets,
    (set) =>
      Object.keys(DEDICATED_PAIRS).find((name) => DEDICATED_PAIRS[name].includes(set)) ??
        "differential",
  );
  await Promise.all(Array.from(pairs, async ([name, sets]) => {
    try {
      await runSets(report, sets, name, DIRECTORIES[name] ?? 1);
    } catch (error) {
      await report.check(`${sets.join(", ")} complete`, () => Promise.reject(error));
    }
  }));
}

async function runSets(
  report: Report,
  sets: readonly string[],
  name: string,
  directories: number,
): Promise<void> {
  const compare = async ({ kafka, takhin }: Pair) => {
    const [theirs, ours] = [kafka, takhin].map(({ host, port, site }) => ({
      host,
      port,
      controllerPort: site.controllerPort,
    }));
    const { passed, failures } = await askBoth(theirs, ours, sets);
    report.add(passed, failures);
  };
  const configs = { ...NODE_CONFIGS, ...STATIC_CONFIGS, ...TRANSACTION_CONFIGS, ...CONFIGS[name] };
  await withPair(name, compare, configs, directories);
}
