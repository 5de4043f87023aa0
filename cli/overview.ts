/** The top-level help. */

/** `mod_test.ts` checks that this fits one screen and has the first word of every command. */
export const OVERVIEW = `Usage: takhin COMMAND [ARGUMENT]...

Get started:
  start             Start a Kafka-compatible node or a local cluster
  topic             Create, list, describe, alter and delete topics
  produce, consume  Write records to a topic, or read them
  group             Show consumer groups and their lag, and reset offsets
  profile           Save the addresses and credentials of clusters
  completion        Print a completion script for bash, zsh or fish

Move data:
  import, export    Copy records between a topic and a CSV or JSON file
  schema            Manage the schemas in the schema registry
  connector         Run connectors to databases and other systems
  mirror            Mirror another cluster, or migrate from it

Operate a cluster:
  cluster           Show the status, rebalance, and add or remove nodes
  broker            List brokers and change their configs
  config            Check a node's configuration, and list all keys
  user, acl         Manage SCRAM users and their permissions
  api-key           Manage keys for the console and the HTTP APIs
  snapshot          Back up and restore topics
  remote            Verify the object store, or restore a cluster from it

Troubleshoot:
  client            List the clients connected to a node
  transaction       Inspect and abort transactions
  dump-log, log     Print log segments, or repair them
  debug             Collect a node's diagnostics into an archive
  version           Print the version (also --version)

Examples:
  takhin start
  echo hello | takhin produce orders
  takhin consume orders

Run \`takhin COMMAND --help\` for details, or \`takhin help --all\` for a full list.
Exit codes: 0 success, 1 failure, 2 invalid command line or configuration.
`;
