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
  { line: `${users} --describe`, says: /^$/ },
  {
    line: `${users} --alter --entity-name alice ` +
      "--add-config producer_byte_rate=1048576,consumer_byte_rate=2097152,request_percentage=12.5",
    says: altered,
  },
  {
    line: `${users} --alter --entity-default --add-config controller_mutation_rate=1000000`,
    says: altered,
  },
  { line: `${both} --alter --add-config producer_byte_rate=4096`, says: altered },
  {
    line: `${clients} --alter --entity-name billing --add-config request_percentage=200`,
    says: altered,
  },
  {
    line: `${clients} --alter --entity-default --add-config request_percentage=1000`,
    says: altered,
  },
  {
    line: `${ips} --alter --entity-name 10.1.2.3 --add-config connection_creation_rate=7`,
    says: altered,
  },
  {
    line: `${ips} --alter --entity-default --add-config connection_creation_rate=100000`,
    says: altered,
  },
  {
    line: `${users} --describe`,
    says: /Quota configs for user-principal 'alice' are /,
    normalise: sortedValues,
  },
  {
    line: `${users} --describe --entity-name alice`,
    says: /producer_byte_rate=1048576\.0/,
    normalise: sortedValues,
  },
  { line: `${users} --describe --entity-default`, says: /controller_mutation_rate=1000000/ },
  { line: `${users} --describe --entity-name stranger`, says: /^$/ },
  { line: `${both} --describe`, says: /'billing' are producer_byte_rate=4096\.0\n/ },
  { line: `${clients} --describe`, says: /client-id 'billing'/, normalise: sorted },
  { line: `${clients} --describe --entity-default`, says: /default client-id are request_perc/ },
  { line: `${ips} --describe`, says: /ip '10\.1\.2\.3'/, normalise: sorted },
  { line: `${ips} --describe --entity-name 10.1.2.3`, says: /connection_creation_rate=7/ },
  { line: "kafka-configs --describe --user alice", says: /alice/, normalise: sortedValues },
  {
    line: `${users} --alter --entity-name alice --add-config producer_byte_rate=0`,
    says: /InvalidRequestException/,
  },
  {
    line: `${users} --alter --entity-name alice --add-config producer_byte_rate=1.5`,
    says: /InvalidRequestException/,
  },
  {
    line: `${users} --alter --entity-name alice --add-config connection_creation_rate=1`,
    says: /Only quota and SCRAM credential configs can be added/,
  },
  {
    line: `${users} --alter --entity-name alice --delete-config producer_byte_rate`,
    says: altered,
  },
  {
    line: `${users} --describe --entity-name alice`,
    says: /alice' are (?!.*producer)/,
    normalise: sortedValues,
  },
  {
    line: `${users} --alter --entity-name alice --delete-config producer_byte_rate`,
    says: /Invalid config\(s\): producer_byte_rate/,
  },
  {
    line:
      `${users} --alter --entity-name alice --delete-config consumer_byte_rate,request_percentage`,
    says: altered,
  },
  {
    line: `${users} --alter --entity-default --delete-config controller_mutation_rate`,
    says: altered,
  },
  { line: `${both} --alter --delete-config producer_byte_rate`, says: altered },
  {
    line: `${clients} --alter --entity-name billing --delete-config request_percentage`,
    says: altered,
  },
  { line: `${clients} --alter --entity-default --delete-config request_percentage`, says: altered },
  {
    line: `${ips} --alter --entity-name 10.1.2.3 --delete-config connection_creation_rate`,
    says: altered,
  },
  {
    line: `${ips} --alter --entity-default --delete-config connection_creation_rate`,
    says: altered,
  },
  { line: `${users} --describe`, says: /^$/ },
  { line: `${clients} --describe`, says: /^$/ },
  { line: `${ips} --describe`, says: /^$/ },
];
