/** Tool commands for transactions (KIP-664) and feature levels (KIP-584). */
import { sorted, type ToolCommand } from "./tool_pair.ts";
import { LEDGER } from "./transaction_history.ts";

/** Files that the commands refer to. */
export const TRANSACTION_FILES: Readonly<Record<string, string>> = {
  // The admin client retries an unknown partition until it times out.
  "impatient.properties": "default.api.timeout.ms=2000\nrequest.timeout.ms=1000\n",
};

const verification = "kafka-configs --entity-type brokers --entity-default --alter";
const key = "transaction.partition.verification.enable";

/** Allows producing to partitions that were not added to the transaction. */
export const WITHOUT_VERIFICATION: readonly ToolCommand[] = [
  {
    line: `kafka-topics --create --topic ${LEDGER} --partitions 3`,
    says: /Created topic ledger/,
  },
  { line: `${verification} --add-config ${key}=false`, says: /Completed updating default config/ },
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
  { line: `${tool} list`, says: rowsOf(["settled", "refused", "transfers", "stuck", "lost"]) },
  { line: `${tool} list --duration-filter 0`, says: /Ongoing/ },
  { line: `${tool} list --duration-filter -1`, says: /CompleteAbort/ },
  { line: `${tool} list --duration-filter 100000000`, says: /TransactionalId/ },
  { line: `${tool} list --transactional-id-pattern s.*`, says: /^settled/m },
  { line: `${tool} list --transactional-id-pattern nothing`, says: /TransactionalId/ },
  { line: `${tool} list --transactional-id-pattern (`, says: /Failed to list transactions/ },
  { line: `${tool} list --what`, says: /unrecognized arguments/ },
  { line: `${tool} describe --transactional-id fresh`, says: /Empty/ },
  { line: `${tool} describe --transactional-id settled`, says: /CompleteCommit/ },
  { line: `${tool} describe --transactional-id refused`, says: /CompleteAbort/ },
  {
    line: `${tool} describe --transactional-id transfers`,
    says: /Ongoing/,
    normalise: (output) => tidy(output.replace(/\S*__consumer_offsets\S*/g, partitionsInOrder)),
  },
  { line: `${tool} describe --transactional-id missing`, says: /Failed to describe transaction/ },
  { line: `${tool} describe`, says: /transactional-id is required/ },
  { line: `${tool} describe-producers ${partition} 0`, says: /ProducerId/ },
  { line: `${tool} describe-producers ${partition} 1`, says: /ProducerId/ },
  { line: `${tool} describe-producers ${partition} 2 --broker-id 1`, says: /424242/ },
  {
    line: `${tool} --command-config FILES/impatient.properties describe-producers ${partition} 9`,
    says: /Failed to describe producers/,
  },
  { line: `${tool} describe-producers --topic ${LEDGER}`, says: /partition is required/ },
];

/** Sorts partitions that are printed in hash set order. */
function partitionsInOrder(partitions: string): string {
  return partitions.split(",").sort().join(",");
}

const HANGING: readonly ToolCommand[] = [
  { line: `${tool} find-hanging`, says: /requires either --topic or --broker-id/ },
  { line: `${tool} find-hanging --partition 1`, says: /requires either --topic or --broker-id/ },
  { line: `${tool} find-hanging --broker-id 1`, says: /^ledger\t1 .*\n?/m },
  { line: `${tool} find-hanging --topic ${LEDGER}`, says: /424242/ },
  { line: `${tool} find-hanging ${partition} 0`, says: /Duration\(min\)/ },
  { line: `${tool} find-hanging ${partition} 1`, says: /^ledger/m },
  {
    line: `${tool} find-hanging --broker-id 1 --max-transaction-timeout 100000000`,
    says: /Duration\(min\)/,
  },
  { line: `${tool} abort ${partition} 1`, says: /must be identified/ },
  { line: `${tool} abort ${partition} 1 --start-offset 99`, says: /Could not find any open/ },
  { line: `${tool} abort ${partition} 1 --producer-id 7`, says: /Missing required argument/ },
  { line: `${tool} abort ${partition} 1 --start-offset 1`, says: /^$/ },
  { line: `${tool} find-hanging ${partition} 1`, says: /Duration\(min\)/ },
  { line: `${tool} abort ${partition} 1 --start-offset 1`, says: /Could not find any open/ },
  {
    line: `${tool} abort ${partition} 2 --producer-id 424242 --producer-epoch 0 ` +
      "--coordinator-epoch -1",
    says: /^$/,
  },
  {
    line: `${tool} abort ${partition} 2 --producer-id 424242 --producer-epoch -1 ` +
      "--coordinator-epoch 0",
    says: /Failed to abort transaction/,
  },
  { line: `${tool} find-hanging --broker-id 1`, says: /Duration\(min\)/ },
  { line: `${tool} describe-producers ${partition} 1`, says: /ProducerId/ },
  { line: `${tool} describe-producers ${partition} 2`, says: /424242/ },
];

const terminate = `${tool} forceTerminateTransaction`;

const TERMINATIONS: readonly ToolCommand[] = [
  { line: `${terminate} --transactionalId stuck`, says: /^$/ },
  {
    line: `${tool} describe --transactional-id stuck`,
    says: /CompleteAbort|Empty/,
    settles: true,
  },
  { line: `${terminate} --transactionalId missing`, says: /^$/ },
  { line: `${tool} describe --transactional-id missing`, says: /Empty/ },
  { line: terminate, says: /transactionalId is required/ },
  { line: `${tool} list`, says: rowsOf(["stuck", "missing"]) },
  { line: `${tool} describe-producers ${partition} 2`, says: /None/ },
  { line: `${verification} --delete-config ${key}`, says: /Completed updating default config/ },
];

export const TRANSACTION_COMMANDS: readonly ToolCommand[] = [
  ...LISTS,
  ...HANGING,
  ...TERMINATIONS,
].map((command) => ({ normalise: tidy, ...command }));

const features = "kafka-features";
/** Masks the metadata log offset at which the levels were read. */
const withoutEpoch = (output: string) => output.replace(/Epoch: \d+/g, "Epoch: N");

const FEATURES: readonly ToolCommand[] = [
  { line: `${features} describe`, says: /transaction\.version +Supp\S+ 0 .*Level: 2 / },
  { line: `${features} describe --node-id 1`, says: /group\.version/ },
  { line: `${features} describe`, says: /metadata\.version/, toController: true },
  { line: `${features} downgrade --feature transaction.version=1 --dry-run`, says: /can be downg/ },
  { line: `${features} downgrade --feature transaction.version=1`, says: /was downgraded to 1/ },
  {
    line: `${features} describe`,
    says: /transaction\.version .*Level: 1 /,
    settles: true,
  },
  { line: `${features} upgrade --feature transaction.version=3`, says: /Could not upgrade/ },
  { line: `${features} upgrade --feature transaction.version=2`, says: /was upgraded to 2/ },
  {
    line: `${features} disable --feature share.version --feature streams.version --dry-run`,
    says: /share\.version can be disabled/,
  },
  { line: `${features} disable --feature streams.version`, says: /was disabled/ },
  { line: `${features} upgrade --feature streams.version=1`, says: /was upgraded to 1/ },
  { line: `${features} disable --feature no.such.feature`, says: /Could not disable/ },
  { line: `${features} upgrade --feature no.such.feature=1`, says: /Could not upgrade/ },
  { line: `${features} upgrade --feature group.version=one`, says: /unable to parse/ },
  { line: `${features} upgrade`, says: /at least one feature/ },
  { line: `${features} upgrade --release-version 9.9`, says: /9\.9/ },
  { line: `${features} upgrade --metadata 4.3-IV0`, says: /was upgraded to 30/ },
  { line: `${features} downgrade --metadata 4.0-IV0`, says: /Could not downgrade/ },
  { line: `${features} downgrade --unsafe --feature metadata.version=7`, says: /Could not downg/ },
  { line: `${features} downgrade --feature metadata.version=29`, says: /metadata\.version/ },
  {
    line: `${features} downgrade --feature transaction.version=0 --feature group.version=5`,
    says: /Could not downgrade group\.version/,
  },
  {
    line: `${features} describe`,
    says: /transaction\.version .*Level: 2 /,
    settles: true,
  },
  { line: `${features} version-mapping`, says: /metadata\.version=30 \(4\.3-IV0\)/ },
  { line: `${features} version-mapping --release-version 3.7-IV4`, says: /metadata\.version=19/ },
  { line: `${features} version-mapping --release-version 0.1`, says: /0\.1/ },
  {
    line: `${features} feature-dependencies --feature transaction.version=2 ` +
      "--feature eligible.leader.replicas.version=1",
    says: /eligible\.leader\.replicas\.version=1 requires/,
  },
  { line: `${features} feature-dependencies --feature no.such.feature=1`, says: /Unknown feature/ },
];

export const FEATURE_COMMANDS: readonly ToolCommand[] = FEATURES
  .map((command) => ({ normalise: withoutEpoch, ...command }));
