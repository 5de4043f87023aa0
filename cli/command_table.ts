/**
 * The table of commands. It loads a command's module only when that command runs, so it repeats the
 * name and summary for the help and for completion. `command_table_test.ts` checks that they match.
 */
import type { CommandEntry } from "./command.ts";
import { withExplicitDryRun } from "./dry_run.ts";

/**
 * A command is destructive if it can delete or irreversibly replace records, replicas, offsets, schemas,
 * credentials or configs. It must then have `--dry-run`, and a case in `dry_run_test.ts`.
 */
type ClassifiedEntry =
  & CommandEntry
  & (
    | { readonly isReadOnly: true; readonly isDestructive?: never }
    | { readonly isReadOnly?: never; readonly isDestructive: boolean }
  );

/** All commands, in the order that the help lists them. */
export const COMMAND_TABLE: readonly ClassifiedEntry[] = [
  {
    name: "start",
    summary: "Start a node (broker and controller) or a local cluster",
    isDestructive: false,
    load: async () => (await import("./commands/start.ts")).start,
  },
  {
    name: "topic create",
    summary: "Create a topic",
    isDestructive: false,
    load: async () => (await import("./commands/topic.ts")).topicCreate,
  },
  {
    name: "topic list",
    summary: "List topics, optionally with their sizes",
    isReadOnly: true,
    load: async () => (await import("./commands/topic_list.ts")).topicList,
  },
  {
    name: "topic describe",
    summary: "Show the partitions, offsets, sizes and configs of topics",
    isReadOnly: true,
    load: async () => (await import("./commands/topic.ts")).topicDescribe,
  },
  {
    name: "topic delete",
    summary: "Delete topics and all their records",
    isDestructive: true,
    load: async () => (await import("./commands/topic.ts")).topicDelete,
  },
  {
    name: "topic alter",
    summary: "Add partitions to a topic or change its configs",
    isDestructive: true,
    load: async () => (await import("./commands/topic.ts")).topicAlter,
  },
  {
    name: "produce",
    summary: "Write lines from standard input or a file to a topic",
    isDestructive: false,
    load: async () => (await import("./commands/produce.ts")).produce,
  },
  {
    name: "consume",
    summary: "Read records from a topic",
    isReadOnly: true,
    load: async () => (await import("./commands/consume.ts")).consume,
  },
  {
    name: "import",
    summary: "Import records from a CSV, JSON Lines or JSON file into a topic",
    isDestructive: false,
    load: async () => (await import("./commands/import.ts")).importCommand,
  },
  {
    name: "export",
    summary: "Export a topic's records as JSON Lines or CSV",
    isReadOnly: true,
    load: async () => (await import("./commands/export.ts")).exportCommand,
  },
  {
    name: "group list",
    summary: "List consumer, share and streams groups",
    isReadOnly: true,
    load: async () => (await import("./commands/group.ts")).groupList,
  },
  {
    name: "group describe",
    summary: "Show a group's state, offsets and lag, and why it is stalled",
    isReadOnly: true,
    load: async () => (await import("./commands/group.ts")).groupDescribe,
  },
  {
    name: "group members",
    summary: "Show a group's members and their assignments or tasks",
    isReadOnly: true,
    load: async () => (await import("./commands/group.ts")).groupMembers,
  },
  {
    name: "group configs",
    summary: "Show a group's configs",
    isReadOnly: true,
    load: async () => (await import("./commands/group_config.ts")).groupShowConfigs,
  },
  {
    name: "group alter",
    summary: "Change a group's configs",
    isDestructive: true,
    load: async () => (await import("./commands/group_config.ts")).groupAlter,
  },
  {
    name: "group reset-offsets",
    summary: "Reset a group's offsets (dry run without --execute)",
    isDestructive: true,
    load: async () =>
      withExplicitDryRun(
        (await import("./commands/reset_offsets.ts")).groupResetOffsets,
        "execute",
      ),
  },
  {
    name: "group delete-offsets",
    summary: "Delete a group's offsets for a topic (dry run without --execute)",
    isDestructive: true,
    load: async () =>
      withExplicitDryRun(
        (await import("./commands/reset_offsets.ts")).groupDeleteOffsets,
        "execute",
      ),
  },
  {
    name: "group replay",
    summary: "Replay a share group's dead letters (dry run without --execute)",
    isDestructive: true,
    load: async () =>
      withExplicitDryRun((await import("./commands/group_replay.ts")).groupReplay, "execute"),
  },
  {
    name: "group delete",
    summary: "Delete empty groups and their offsets",
    isDestructive: true,
    load: async () => (await import("./commands/group.ts")).groupDelete,
  },
  {
    name: "schema list",
    summary: "List the subjects in the schema registry",
    isReadOnly: true,
    load: async () => (await import("./commands/schema.ts")).schemaList,
  },
  {
    name: "schema show",
    summary: "Print a schema",
    isReadOnly: true,
    load: async () => (await import("./commands/schema.ts")).schemaShow,
  },
  {
    name: "schema register",
    summary: "Register a schema as the next version of a subject",
    isDestructive: false,
    load: async () => (await import("./commands/schema.ts")).schemaRegister,
  },
  {
    name: "schema check",
    summary: "Check whether a schema is compatible with a subject",
    isReadOnly: true,
    load: async () => (await import("./commands/schema.ts")).schemaCheck,
  },
  {
    name: "schema compatibility",
    summary: "Set the compatibility level of a subject",
    isDestructive: false,
    load: async () => (await import("./commands/schema.ts")).schemaCompatibility,
  },
  {
    name: "schema delete",
    summary: "Delete a subject or one of its versions",
    isDestructive: true,
    load: async () => (await import("./commands/schema.ts")).schemaDelete,
  },
  {
    name: "schema import",
    summary: "Copy another schema registry, keeping its schema IDs",
    isDestructive: false,
    load: async () => (await import("./commands/schema_import.ts")).schemaImport,
  },
  {
    name: "connector list",
    summary: "List connectors with their task states and lag",
    isReadOnly: true,
    load: async () => (await import("./commands/connector/inspect.ts")).connectorList,
  },
  {
    name: "connector describe",
    summary: "Show a connector's tasks, progress and errors",
    isReadOnly: true,
    load: async () => (await import("./commands/connector/inspect.ts")).connectorDescribe,
  },
  {
    name: "connector config",
    summary: "Print a connector's config, including its passwords",
    isReadOnly: true,
    load: async () => (await import("./commands/connector/inspect.ts")).connectorConfig,
  },
  {
    name: "connector create",
    summary: "Create a connector",
    isDestructive: false,
    load: async () => (await import("./commands/connector/configure.ts")).connectorCreate,
  },
  {
    name: "connector apply",
    summary: "Create a connector, or replace its config",
    isDestructive: true,
    load: async () => (await import("./commands/connector/configure.ts")).connectorApply,
  },
  {
    name: "connector alter",
    summary: "Change some of a connector's configs",
    isDestructive: true,
    load: async () => (await import("./commands/connector/configure.ts")).connectorAlter,
  },
  {
    name: "connector validate",
    summary: "Validate a connector's config without storing it",
    isReadOnly: true,
    load: async () => (await import("./commands/connector/configure.ts")).connectorValidate,
  },
  {
    name: "connector pause",
    summary: "Pause a connector's tasks",
    isDestructive: false,
    load: async () => (await import("./commands/connector/lifecycle.ts")).connectorPause,
  },
  {
    name: "connector resume",
    summary: "Resume a paused or stopped connector",
    isDestructive: false,
    load: async () => (await import("./commands/connector/lifecycle.ts")).connectorResume,
  },
  {
    name: "connector stop",
    summary: "Shut down a connector's tasks, and keep its config",
    isDestructive: false,
    load: async () => (await import("./commands/connector/lifecycle.ts")).connectorStop,
  },
  {
    name: "connector restart",
    summary: "Restart a connector and its tasks",
    isDestructive: false,
    load: async () => (await import("./commands/connector/lifecycle.ts")).connectorRestart,
  },
  {
    name: "connector snapshot",
    summary: "Take a new snapshot of some of a source's tables",
    isDestructive: false,
    load: async () => (await import("./commands/connector/snapshot.ts")).connectorSnapshot,
  },
  {
    name: "connector dismiss",
    summary: "Dismiss a table's problems if its copy is correct",
    isDestructive: false,
    load: async () => (await import("./commands/connector/snapshot.ts")).connectorDismiss,
  },
  {
    name: "connector delete",
    summary: "Delete a connector",
    isDestructive: true,
    load: async () => (await import("./commands/connector/lifecycle.ts")).connectorDelete,
  },
  {
    name: "connector offsets",
    summary: "Show a connector's offsets",
    isReadOnly: true,
    load: async () => (await import("./commands/connector/offsets.ts")).connectorOffsets,
  },
  {
    name: "connector set-offsets",
    summary: "Set offsets of a stopped connector",
    isDestructive: true,
    load: async () =>
      withExplicitDryRun(
        (await import("./commands/connector/offsets.ts")).connectorSetOffsets,
        "execute",
      ),
  },
  {
    name: "connector reset-offsets",
    summary: "Delete all offsets of a stopped connector",
    isDestructive: true,
    load: async () =>
      withExplicitDryRun(
        (await import("./commands/connector/offsets.ts")).connectorResetOffsets,
        "execute",
      ),
  },
  {
    name: "connector plugins",
    summary: "List the installed connector plugins",
    isReadOnly: true,
    load: async () => (await import("./commands/connector/plugins.ts")).connectorPlugins,
  },
  {
    name: "connector keys",
    summary: "Show the config keys of a plugin",
    isReadOnly: true,
    load: async () => (await import("./commands/connector/plugins.ts")).connectorKeys,
  },
  {
    name: "mirror check",
    summary: "Check whether this cluster can mirror a source cluster",
    isReadOnly: true,
    load: async () => (await import("./commands/mirror/start.ts")).mirrorCheck,
  },
  {
    name: "mirror start",
    summary: "Start mirroring a source cluster, or update the settings",
    isDestructive: false,
    load: async () => (await import("./commands/mirror/start.ts")).mirrorStart,
  },
  {
    name: "mirror status",
    summary: "Show the state and lag of mirror topics",
    isReadOnly: true,
    load: async () => (await import("./commands/mirror/status.ts")).mirrorStatus,
  },
  {
    name: "mirror verify",
    summary: "Compare mirror topics with the source",
    isDestructive: false,
    load: async () => (await import("./commands/mirror/verify.ts")).mirrorVerify,
  },
  {
    name: "mirror promote",
    summary: "Stop copying mirror topics and make them writable",
    isDestructive: true,
    load: async () => (await import("./commands/mirror/promote.ts")).mirrorPromote,
  },
  {
    name: "mirror rollback",
    summary: "Return promoted topics to the source (dry run without --execute)",
    isDestructive: true,
    load: async () =>
      withExplicitDryRun((await import("./commands/mirror/rollback.ts")).mirrorRollback, "execute"),
  },
  {
    name: "mirror stop",
    summary: "Stop mirroring, and discard the source's credentials",
    isDestructive: false,
    load: async () => (await import("./commands/mirror/stop.ts")).mirrorStop,
  },
  {
    name: "transaction list",
    summary: "List transactional IDs and their states",
    isReadOnly: true,
    load: async () => (await import("./commands/transaction.ts")).transactionList,
  },
  {
    name: "transaction describe",
    summary: "Show a transaction's state, timeout and partitions",
    isReadOnly: true,
    load: async () => (await import("./commands/transaction.ts")).transactionDescribe,
  },
  {
    name: "transaction find-hanging",
    summary: "Find open transactions that no coordinator will end",
    isReadOnly: true,
    load: async () => (await import("./commands/transaction.ts")).transactionFindHanging,
  },
  {
    name: "transaction abort",
    summary: "Abort an ongoing transaction, or a hanging one in a partition",
    isDestructive: true,
    load: async () => (await import("./commands/transaction.ts")).transactionAbort,
  },
  {
    name: "client list",
    summary: "List the clients connected to a node",
    isDestructive: false,
    load: async () => (await import("./commands/client.ts")).clientList,
  },
  {
    name: "user list",
    summary: "List SCRAM users",
    isReadOnly: true,
    load: async () => (await import("./commands/user.ts")).userList,
  },
  {
    name: "user add",
    summary: "Create a SCRAM user or change a user's password",
    isDestructive: true,
    load: async () => (await import("./commands/user.ts")).userAdd,
  },
  {
    name: "user remove",
    summary: "Remove a SCRAM user, and revoke their API keys, delegation tokens and sessions",
    isDestructive: true,
    load: async () => (await import("./commands/user.ts")).userRemove,
  },
  {
    name: "acl list",
    summary: "List ACLs",
    isReadOnly: true,
    load: async () => (await import("./commands/acl.ts")).aclList,
  },
  {
    name: "acl add",
    summary: "Add ACLs that allow or deny operations for a user",
    isDestructive: false,
    load: async () => (await import("./commands/acl.ts")).aclAdd,
  },
  {
    name: "acl remove",
    summary: "Remove ACLs",
    isDestructive: true,
    load: async () => (await import("./commands/acl.ts")).aclRemove,
  },
  {
    name: "api-key create",
    summary: "Create an API key for the console, schema registry and REST proxy",
    isDestructive: false,
    load: async () => (await import("./commands/api_key.ts")).apiKeyCreate,
  },
  {
    name: "api-key list",
    summary: "List API keys and their roles",
    isReadOnly: true,
    load: async () => (await import("./commands/api_key.ts")).apiKeyList,
  },
  {
    name: "api-key revoke",
    summary: "Revoke an API key immediately on all nodes",
    isDestructive: true,
    load: async () => (await import("./commands/api_key.ts")).apiKeyRevoke,
  },
  {
    name: "broker list",
    summary: "List brokers with their addresses and racks",
    isReadOnly: true,
    load: async () => (await import("./commands/broker/inspect.ts")).brokerList,
  },
  {
    name: "broker configs",
    summary: "Show a broker's configs, or the cluster-wide defaults",
    isReadOnly: true,
    load: async () => (await import("./commands/broker/inspect.ts")).brokerShowConfigs,
  },
  {
    name: "broker alter",
    summary: "Change a broker's configs, or the cluster-wide defaults",
    isDestructive: true,
    load: async () => (await import("./commands/broker/alter.ts")).brokerAlter,
  },
  {
    name: "cluster status",
    summary: "Show nodes, health problems, and offline or under-replicated partitions",
    isReadOnly: true,
    load: async () => (await import("./commands/cluster/status.ts")).clusterStatus,
  },
  {
    name: "cluster preflight",
    summary: "Check whether Takhin can replace a node of a running Kafka cluster",
    isReadOnly: true,
    load: async () => (await import("./commands/cluster/preflight.ts")).clusterPreflight,
  },
  {
    name: "cluster wait",
    summary: "Wait until nodes are in the ISR of all their partitions",
    isReadOnly: true,
    load: async () => (await import("./commands/cluster/wait.ts")).clusterWait,
  },
  {
    name: "cluster rebalance",
    summary: "Balance replicas and leaders across brokers with the fewest moves",
    isDestructive: true,
    load: async () => (await import("./commands/cluster/rebalance.ts")).clusterRebalance,
  },
  {
    name: "cluster set-min-isr",
    summary: "Set min.insync.replicas for the cluster and its internal topics",
    isDestructive: true,
    load: async () => (await import("./commands/cluster/min_isr.ts")).clusterSetMinIsr,
  },
  {
    name: "cluster decommission",
    summary: "Permanently remove a running or dead node from the cluster",
    isDestructive: true,
    load: async () =>
      (await import("./commands/cluster/decommission/command.ts")).clusterDecommission,
  },
  {
    name: "cluster drain",
    summary: "Move all replicas off a broker before removing it",
    isDestructive: true,
    load: async () => (await import("./commands/cluster/rebalance.ts")).clusterDrain,
  },
  {
    name: "cluster elect-leaders",
    summary: "Elect the preferred leaders, or run an unclean election",
    isDestructive: true,
    load: async () => (await import("./commands/cluster/rebalance.ts")).clusterElectLeaders,
  },
  {
    name: "cluster reassignments",
    summary: "Show the progress of partition reassignments",
    isReadOnly: true,
    load: async () => (await import("./commands/cluster/reassignments.ts")).clusterReassignments,
  },
  {
    name: "cluster cancel",
    summary: "Cancel partition reassignments",
    isDestructive: true,
    load: async () => (await import("./commands/cluster/reassignments.ts")).clusterCancel,
  },
  {
    name: "cluster throttle",
    summary: "Show, change or remove the throttles of reassignments",
    isDestructive: true,
    load: async () => (await import("./commands/cluster/throttle.ts")).clusterThrottle,
  },
  {
    name: "cluster add-voter",
    summary: "Add a controller to the metadata quorum",
    isDestructive: false,
    load: async () => (await import("./commands/cluster/members.ts")).clusterAddVoter,
  },
  {
    name: "cluster remove-voter",
    summary: "Remove a controller from the metadata quorum",
    isDestructive: true,
    load: async () => (await import("./commands/cluster/members.ts")).clusterRemoveVoter,
  },
  {
    name: "cluster unregister",
    summary: "Unregister a broker that has been permanently removed",
    isDestructive: true,
    load: async () => (await import("./commands/cluster/members.ts")).clusterUnregister,
  },
  {
    name: "cluster features",
    summary: "Show the cluster's feature levels, such as metadata.version",
    isReadOnly: true,
    load: async () => (await import("./commands/cluster/features.ts")).clusterFeatures,
  },
  {
    name: "cluster upgrade-features",
    summary: "Raise the cluster's feature levels to those of a Kafka release",
    isDestructive: true,
    load: async () => (await import("./commands/cluster/features.ts")).clusterUpgradeFeatures,
  },
  {
    name: "cluster finish-migration",
    summary: "Allow the features that prevent a rollback to Apache Kafka",
    isDestructive: true,
    load: async () => (await import("./commands/cluster/migration.ts")).clusterFinishMigration,
  },
  {
    name: "cluster recover",
    summary: "Make one controller the only voter after a permanent loss of quorum",
    isDestructive: true,
    load: async () =>
      withExplicitDryRun((await import("./commands/cluster/recover.ts")).clusterRecover, "apply"),
  },
  {
    name: "snapshot create",
    summary: "Take a point-in-time snapshot of topics without stopping the broker",
    isReadOnly: true,
    load: async () => (await import("./commands/snapshot/create.ts")).snapshotCreate,
  },
  {
    name: "snapshot verify",
    summary: "Verify that a snapshot is complete and not corrupt",
    isDestructive: false,
    load: async () => (await import("./commands/snapshot/verify.ts")).snapshotVerify,
  },
  {
    name: "snapshot restore",
    summary: "Restore a snapshot into a new data directory",
    isDestructive: false,
    load: async () => (await import("./commands/snapshot/restore.ts")).snapshotRestore,
  },
  {
    name: "remote status",
    summary: "Show the cluster checkpoint and the partitions in the object store",
    isDestructive: false,
    load: async () => (await import("./commands/remote/inspect.ts")).remoteStatus,
  },
  {
    name: "remote verify",
    summary: "Verify that the object store is complete and not corrupt",
    isDestructive: false,
    load: async () => (await import("./commands/remote/inspect.ts")).remoteVerify,
  },
  {
    name: "remote restore",
    summary: "Restore a cluster from its object store after all disks were lost",
    isDestructive: true,
    load: async () =>
      withExplicitDryRun((await import("./commands/remote/restore.ts")).remoteRestore, "apply"),
  },
  {
    name: "debug bundle",
    summary: "Collect a node's diagnostics into an archive",
    isReadOnly: true,
    load: async () => (await import("./commands/debug_bundle.ts")).debugBundle,
  },
  {
    name: "dump-log",
    summary: "Print and verify log segment, index and snapshot files",
    isDestructive: false,
    load: async () => (await import("./commands/dump_log.ts")).dumpLog,
  },
  {
    name: "log repair",
    summary: "Find and remove corrupt batches in a partition or data directory",
    isDestructive: true,
    load: async () =>
      withExplicitDryRun((await import("./commands/log_repair.ts")).logRepair, "apply"),
  },
  {
    name: "config check",
    summary: "Validate a configuration without starting a node",
    isDestructive: false,
    load: async () => (await import("./commands/config.ts")).configCheck,
  },
  {
    name: "config show",
    summary: "Show the effective value and source of each configuration key",
    isDestructive: false,
    load: async () => (await import("./commands/config.ts")).configShow,
  },
  {
    name: "config list",
    summary: "List all configuration keys with their defaults and descriptions",
    isDestructive: false,
    load: async () => (await import("./commands/config.ts")).configList,
  },
  {
    name: "profile create",
    summary: "Save a cluster's address and credentials as a profile",
    isDestructive: false,
    load: async () => (await import("./commands/profile.ts")).profileCreate,
  },
  {
    name: "profile set",
    summary: "Change a profile",
    isDestructive: false,
    load: async () => (await import("./commands/profile.ts")).profileSet,
  },
  {
    name: "profile use",
    summary: "Select the profile that commands use by default",
    isDestructive: false,
    load: async () => (await import("./commands/profile.ts")).profileUse,
  },
  {
    name: "profile list",
    summary: "List profiles",
    isDestructive: false,
    load: async () => (await import("./commands/profile.ts")).profileList,
  },
  {
    name: "profile current",
    summary: "Print the name of the profile in effect",
    isDestructive: false,
    load: async () => (await import("./commands/profile.ts")).profileCurrent,
  },
  {
    name: "profile show",
    summary: "Show a profile's properties, without its secrets",
    isDestructive: false,
    load: async () => (await import("./commands/profile.ts")).profileShow,
  },
  {
    name: "profile delete",
    summary: "Delete a profile",
    isDestructive: true,
    load: async () => (await import("./commands/profile.ts")).profileDelete,
  },
  {
    name: "completion",
    summary: "Print a completion script for bash, zsh or fish",
    isDestructive: false,
    load: async () => (await import("./commands/completion.ts")).completion,
  },
  {
    name: "version",
    summary: "Print the Takhin and Deno versions, and the commit",
    isDestructive: false,
    load: async () => (await import("./commands/version.ts")).version,
  },
];
