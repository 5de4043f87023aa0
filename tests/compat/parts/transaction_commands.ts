/** Tool commands for transactions (KIP-664) and feature levels (KIP-584). */
import { sorted, type ToolCommand } from "./tool_pair.ts";
import { LEDGER } from "./transaction_history.ts";

/** Files that the commands refer to. */
export const TRANSACTION_FILES: Readonly<Record<string, string>> = {
  // The admin client retries an unknown partition until it times out.
  "short-timeout.properties": "default.api.timeout.ms=2000\nrequest.timeout.ms=1000\n",
};

const verification = "kafka-configs --entity-type brokers --entity-default --alter";
const key = "transaction.partition.verification.enable";

/** Allows producing to partitions that were not added to the transaction. */
export const WITHOUT_VERIFICATION: readonly ToolCommand[] = [
  {
    line: `kafka-topics --create --topic ${LEDGER} --partitions 3`,
    expected: /Created topic ledger/,
  },
  {
    line: `${verification} --add-config ${key}=false`,
    expected: /Completed updating default config/,
  },
];

/** Whether a Unix time in milliseconds is from this run. The records' timestamps are older. */
const isNow = (text: string) => Number(text) > Date.now() - 86_400_000;

/** Sorts rows, collapses whitespace, and masks ages and timestamps from this run. */
const tidy = (output: string) =>
  sorted(
    output.replace(/[ \t]+/g, " ")
      .replace(/\b(\d{13})( \d+)?/g, (all, time, age = "") =>
        isNow(time) ? `(now)${age && " (age)"}` : age === "" ? all : `${time} (age)`),
  );

const tool = "kafka-transactions";
const partition = `--topic ${LEDGER} --partition`;
const rowsOf = (ids: readonly string[]) => new RegExp(ids.map((id) => `(?=[^]*${id} )`).join(""));

const LISTS: readonly ToolCommand[] = [
  {
    line: `${tool} list`,
    expected: rowsOf(["settled", "rolled-back", "transfers", "stuck", "lost"]),
  },
  { line: `${tool} list --duration-filter 0`, expected: /Ongoing/ },
  { line: `${tool} list --duration-filter -1`, expected: /CompleteAbort/ },
  { line: `${tool} list --duration-filter 100000000`, expected: /TransactionalId/ },
  { line: `${tool} list --transactional-id-pattern s.*`, expected: /^settled/m },
  { line: `${tool} list --transactional-id-pattern nothing`, expected: /TransactionalId/ },
  { line: `${tool} list --transactional-id-pattern (`, expected: /Failed to list transactions/ },
  { line: `${tool} list --what`, expected: /unrecognized arguments/ },
  { line: `${tool} describe --transactional-id fresh`, expected: /Empty/ },
  { line: `${tool} describe --transactional-id settled`, expected: /CompleteCommit/ },
  { line: `${tool} describe --transactional-id rolled-back`, expected: /CompleteAbort/ },
  {
    line: `${tool} describe --transactional-id transfers`,
    expected: /Ongoing/,
    normalize: (output) => tidy(output.replace(/\S*__consumer_offsets\S*/g, partitionsInOrder)),
  },
  {
    line: `${tool} describe --transactional-id missing`,
    expected: /Failed to describe transaction/,
  },
  { line: `${tool} describe`, expected: /transactional-id is required/ },
  { line: `${tool} describe-producers ${partition} 0`, expected: /ProducerId/ },
  { line: `${tool} describe-producers ${partition} 1`, expected: /ProducerId/ },
  { line: `${tool} describe-producers ${partition} 2 --broker-id 1`, expected: /424242/ },
  {
    line:
      `${tool} --command-config FILES/short-timeout.properties describe-producers ${partition} 9`,
    expected: /Failed to describe producers/,
  },
  { line: `${tool} describe-producers --topic ${LEDGER}`, expected: /partition is required/ },
];

/** Sorts partitions that are printed in hash set order. */
function partitionsInOrder(partitions: string): string {
  return partitions.split(",").sort().join(",");
}

const HANGING: readonly ToolCommand[] = [
  { line: `${tool} find-hanging`, expected: /requires either --topic or --broker-id/ },
  {
    line: `${tool} find-hanging --partition 1`,
    expected: /requires either --topic or --broker-id/,
  },
  { line: `${tool} find-hanging --broker-id 1`, expected: /^ledger\t1 .*\n?/m },
  { line: `${tool} find-hanging --topic ${LEDGER}`, expected: /424242/ },
  { line: `${tool} find-hanging ${partition} 0`, expected: /Duration\(min\)/ },
  { line: `${tool} find-hanging ${partition} 1`, expected: /^ledger/m },
  {
    line: `${tool} find-hanging --broker-id 1 --max-transaction-timeout 100000000`,
    expected: /Duration\(min\)/,
  },
  { line: `${tool} abort ${partition} 1`, expected: /must be identified/ },
  { line: `${tool} abort ${partition} 1 --start-offset 99`, expected: /Could not find any open/ },
  { line: `${tool} abort ${partition} 1 --producer-id 7`, expected: /Missing required argument/ },
  { line: `${tool} abort ${partition} 1 --start-offset 1`, expected: /^$/ },
  { line: `${tool} find-hanging ${partition} 1`, expected: /Duration\(min\)/ },
  { line: `${tool} abort ${partition} 1 --start-offset 1`, expected: /Could not find any open/ },
  {
    line: `${tool} abort ${partition} 2 --producer-id 424242 --producer-epoch 0 ` +
      "--coordinator-epoch -1",
    expected: /^$/,
  },
  {
    line: `${tool} abort ${partition} 2 --producer-id 424242 --producer-epoch -1 ` +
      "--coordinator-epoch 0",
    expected: /Failed to abort transaction/,
  },
  { line: `${tool} find-hanging --broker-id 1`, expected: /Duration\(min\)/ },
  { line: `${tool} describe-producers ${partition} 1`, expected: /ProducerId/ },
  { line: `${tool} describe-producers ${partition} 2`, expected: /424242/ },
];

const terminate = `${tool} forceTerminateTransaction`;

const TERMINATIONS: readonly ToolCommand[] = [
  { line: `${terminate} --transactionalId stuck`, expected: /^$/ },
  {
    line: `${tool} describe --transactional-id stuck`,
    expected: /CompleteAbort|Empty/,
    retryUntilMatch: true,
  },
  { line: `${terminate} --transactionalId missing`, expected: /^$/ },
  { line: `${tool} describe --transactional-id missing`, expected: /Empty/ },
  { line: terminate, expected: /transactionalId is required/ },
  { line: `${tool} list`, expected: rowsOf(["stuck", "missing"]) },
  { line: `${tool} describe-producers ${partition} 2`, expected: /None/ },
  { line: `${verification} --delete-config ${key}`, expected: /Completed updating default config/ },
];

export const TRANSACTION_COMMANDS: readonly ToolCommand[] = [
  ...LISTS,
  ...HANGING,
  ...TERMINATIONS,
].map((command) => ({ normalize: tidy, ...command }));

const features = "kafka-features";
/** Masks the metadata log offset at which the levels were read. */
const withoutEpoch = (output: string) => output.replace(/Epoch: \d+/g, "Epoch: N");

const FEATURES: readonly ToolCommand[] = [
  { line: `${features} describe`, expected: /transaction\.version +Supp\S+ 0 .*Level: 2 / },
  { line: `${features} describe --node-id 1`, expected: /group\.version/ },
  { line: `${features} describe`, expected: /metadata\.version/, toController: true },
  {
    line: `${features} downgrade --feature transaction.version=1 --dry-run`,
    expected: /can be downg/,
  },
  {
    line: `${features} downgrade --feature transaction.version=1`,
    expected: /was downgraded to 1/,
  },
  {
    line: `${features} describe`,
    expected: /transaction\.version .*Level: 1 /,
    retryUntilMatch: true,
  },
  { line: `${features} upgrade --feature transaction.version=3`, expected: /Could not upgrade/ },
  { line: `${features} upgrade --feature transaction.version=2`, expected: /was upgraded to 2/ },
  {
    line: `${features} disable --feature share.version --feature streams.version --dry-run`,
    expected: /share\.version can be disabled/,
  },
  { line: `${features} disable --feature streams.version`, expected: /was disabled/ },
  { line: `${features} upgrade --feature streams.version=1`, expected: /was upgraded to 1/ },
  { line: `${features} disable --feature no.such.feature`, expected: /Could not disable/ },
  { line: `${features} upgrade --feature no.such.feature=1`, expected: /Could not upgrade/ },
  { line: `${features} upgrade --feature group.version=one`, expected: /unable to parse/ },
  { line: `${features} upgrade`, expected: /at least one feature/ },
  { line: `${features} upgrade --release-version 9.9`, expected: /9\.9/ },
  { line: `${features} upgrade --metadata 4.4-IV2`, expected: /was upgraded to 33/ },
  { line: `${features} downgrade --metadata 4.0-IV0`, expected: /Could not downgrade/ },
  {
    line: `${features} downgrade --unsafe --feature metadata.version=7`,
    expected: /Could not downg/,
  },
  { line: `${features} downgrade --feature metadata.version=29`, expected: /metadata\.version/ },
  {
    line: `${features} downgrade --feature transaction.version=0 --feature group.version=5`,
    expected: /Could not downgrade group\.version/,
  },
  {
    line: `${features} describe`,
    expected: /transaction\.version .*Level: 2 /,
    retryUntilMatch: true,
  },
  { line: `${features} version-mapping`, expected: /metadata\.version=33 \(4\.4-IV2\)/ },
  {
    line: `${features} version-mapping --release-version 3.7-IV4`,
    expected: /metadata\.version=19/,
  },
  { line: `${features} version-mapping --release-version 0.1`, expected: /0\.1/ },
  {
    line: `${features} feature-dependencies --feature transaction.version=2 ` +
      "--feature eligible.leader.replicas.version=1",
    expected: /eligible\.leader\.replicas\.version=1 requires/,
  },
  {
    line: `${features} feature-dependencies --feature no.such.feature=1`,
    expected: /Unknown feature/,
  },
];

export const FEATURE_COMMANDS: readonly ToolCommand[] = FEATURES
  .map((command) => ({ normalize: withoutEpoch, ...command }));
