/** The kafka-configs commands with which `tools` sets, describes and removes quotas. */
import { sorted, type ToolCommand } from "./tool_pair.ts";

const users = "kafka-configs --entity-type users";
const clients = "kafka-configs --entity-type clients";
const ips = "kafka-configs --entity-type ips";
const both = `${users} --entity-name alice --entity-type clients --entity-name billing`;

/** A quota's values are printed in hash map order. */
const sortedValues = (output: string) =>
  sorted(output.split("\n").map((line) => sorted(line.replaceAll(/ are |, /g, "\n"))).join("\n"));

const altered = /Completed updating (config|default config) for/;

export const QUOTA_COMMANDS: readonly ToolCommand[] = [
  { line: `${users} --describe`, expected: /^$/ },
  {
    line: `${users} --alter --entity-name alice ` +
      "--add-config producer_byte_rate=1048576,consumer_byte_rate=2097152,request_percentage=12.5",
    expected: altered,
  },
  {
    line: `${users} --alter --entity-default --add-config controller_mutation_rate=1000000`,
    expected: altered,
  },
  { line: `${both} --alter --add-config producer_byte_rate=4096`, expected: altered },
  {
    line: `${clients} --alter --entity-name billing --add-config request_percentage=200`,
    expected: altered,
  },
  {
    line: `${clients} --alter --entity-default --add-config request_percentage=1000`,
    expected: altered,
  },
  {
    line: `${ips} --alter --entity-name 10.1.2.3 --add-config connection_creation_rate=7`,
    expected: altered,
  },
  {
    line: `${ips} --alter --entity-default --add-config connection_creation_rate=100000`,
    expected: altered,
  },
  {
    line: `${users} --describe`,
    expected: /Quota configs for user-principal 'alice' are /,
    normalize: sortedValues,
  },
  {
    line: `${users} --describe --entity-name alice`,
    expected: /producer_byte_rate=1048576\.0/,
    normalize: sortedValues,
  },
  { line: `${users} --describe --entity-default`, expected: /controller_mutation_rate=1000000/ },
  { line: `${users} --describe --entity-name unknown`, expected: /^$/ },
  { line: `${both} --describe`, expected: /'billing' are producer_byte_rate=4096\.0\n/ },
  { line: `${clients} --describe`, expected: /client-id 'billing'/, normalize: sorted },
  {
    line: `${clients} --describe --entity-default`,
    expected: /default client-id are request_perc/,
  },
  { line: `${ips} --describe`, expected: /ip '10\.1\.2\.3'/, normalize: sorted },
  { line: `${ips} --describe --entity-name 10.1.2.3`, expected: /connection_creation_rate=7/ },
  { line: "kafka-configs --describe --user alice", expected: /alice/, normalize: sortedValues },
  {
    line: `${users} --alter --entity-name alice --add-config producer_byte_rate=0`,
    expected: /InvalidRequestException/,
  },
  {
    line: `${users} --alter --entity-name alice --add-config producer_byte_rate=1.5`,
    expected: /InvalidRequestException/,
  },
  {
    line: `${users} --alter --entity-name alice --add-config connection_creation_rate=1`,
    expected: /Only quota and SCRAM credential configs can be added/,
  },
  {
    line: `${users} --alter --entity-name alice --delete-config producer_byte_rate`,
    expected: altered,
  },
  {
    line: `${users} --describe --entity-name alice`,
    expected: /alice' are (?!.*producer)/,
    normalize: sortedValues,
  },
  {
    line: `${users} --alter --entity-name alice --delete-config producer_byte_rate`,
    expected: /Invalid config\(s\): producer_byte_rate/,
  },
  {
    line:
      `${users} --alter --entity-name alice --delete-config consumer_byte_rate,request_percentage`,
    expected: altered,
  },
  {
    line: `${users} --alter --entity-default --delete-config controller_mutation_rate`,
    expected: altered,
  },
  { line: `${both} --alter --delete-config producer_byte_rate`, expected: altered },
  {
    line: `${clients} --alter --entity-name billing --delete-config request_percentage`,
    expected: altered,
  },
  {
    line: `${clients} --alter --entity-default --delete-config request_percentage`,
    expected: altered,
  },
  {
    line: `${ips} --alter --entity-name 10.1.2.3 --delete-config connection_creation_rate`,
    expected: altered,
  },
  {
    line: `${ips} --alter --entity-default --delete-config connection_creation_rate`,
    expected: altered,
  },
  { line: `${users} --describe`, expected: /^$/ },
  { line: `${clients} --describe`, expected: /^$/ },
  { line: `${ips} --describe`, expected: /^$/ },
];
