/** Schemas for Kafka Connect's connectors, their tasks and offsets, and connector plugins. */
import { z } from "zod";
import {
  Count,
  dryRunQuery,
  listOf,
  listQuery,
  planFields,
  QueryFlag,
  Timestamp,
} from "./common.ts";

export const ConnectorName = z.string().min(1).max(249).meta({
  description: "Connector name",
  example: "orders-cdc",
});

const ConnectorType = z.enum(["source", "sink"]);

export const TargetState = z.enum(["RUNNING", "PAUSED", "STOPPED"]);
export type TargetState = z.infer<typeof TargetState>;

/** Ordered by urgency. */
export const TaskState = z.enum([
  "FAILED",
  "UNKNOWN",
  "RESTARTING",
  "UNASSIGNED",
  "RUNNING",
  "PAUSED",
]).meta({ description: "UNKNOWN if the broker that stores the task's status is unavailable" });
export type TaskState = z.infer<typeof TaskState>;

export const TaskProblem = z.object({
  task: Count,
  code: z.enum(["failed", "unknown", "restarting", "unassigned", "reported", "walRetained"]),
  error: z.string().nullable().meta({ description: "The first line of the task's trace" }),
}).meta({ id: "TaskProblem" });
export type TaskProblem = z.infer<typeof TaskProblem>;

/** Null means unknown, or not applicable to the connector. */
const figures = {
  recordsPerSecond: z.number().nullable().meta({
    description: "Records written per second since the previous request; null for the first one",
  }),
  lagRecords: Count.nullable().meta({ description: "A sink's consumer lag" }),
  lagBytes: z.number().nullable().meta({ description: "How far a source is behind its system" }),
  lagMs: z.number().nullable().meta({ description: "How far a source is behind its system" }),
  retainedBytes: z.number().nullable().meta({
    description: "The bytes that a source's system retains for it, such as WAL",
  }),
};

export const ConnectorTask = z.object({
  id: Count,
  state: TaskState,
  nodeId: z.number().int().nullable(),
  problem: TaskProblem.nullable(),
  problems: z.array(
    z.object({
      code: z.string(),
      table: z.string().nullable(),
      cause: z.string(),
      remedy: z.string(),
    }),
  ).meta({ description: "The problems that the task reports, such as an incomplete table" }),
  trace: z.string().nullable().meta({ description: "Why the task is not running" }),
  failureKind: z.enum(["unavailable", "fenced", "unexpected", "data", "config", "fatal"])
    .nullable(),
  lastError: z.string().nullable().meta({
    description: "The first line of the latest failure, even if the task has recovered",
  }),
  restarts: Count.nullable().meta({ description: "Automatic restarts, counted like `counters`" }),
  nextAttemptAt: Timestamp.nullable(),
  phase: z.string().nullable().meta({ example: "snapshot" }),
  activity: z.string().optional().meta({ example: "The snapshot is locking public.orders." }),
  counters: z.object({
    recordsRead: Count,
    recordsWritten: Count,
    recordsFiltered: Count,
    recordsSkipped: Count,
    deadLetters: Count,
    lastCommitAt: Timestamp.nullable(),
  }).nullable().meta({
    description: "Totals since the task was assigned to its broker, reconfigured, or restarted " +
      "on request. Null if the broker did not report them",
  }),
  ...figures,
}).meta({ id: "ConnectorTask" });
export type ConnectorTask = z.infer<typeof ConnectorTask>;

export const Connector = z.object({
  name: ConnectorName,
  type: z.enum([...ConnectorType.options, "unknown"]).meta({
    description: "`unknown` if this node cannot read the config, because a later release wrote it",
  }),
  class: z.string().meta({
    description: "Empty if the type is unknown",
    example: "io.debezium.connector.postgresql.PostgresConnector",
  }),
  targetState: z.enum([...TargetState.options, "UNKNOWN"]),
  taskStates: z.array(z.object({ state: TaskState, tasks: Count })).meta({
    description: "The number of tasks in each state, most urgent first",
  }),
  problem: TaskProblem.nullable().meta({ description: "The most urgent problem of any task" }),
  ...figures,
}).meta({ id: "Connector" });
export type Connector = z.infer<typeof Connector>;

export const Connectors = listOf(Connector, "Connectors");

export const ConnectorsQuery = z.strictObject({
  ...listQuery(["name", "type", "class", "state", "recordsPerSecond", "lag"]),
  problems: QueryFlag.optional().meta({ description: "Return only connectors with a problem" }),
});
export type ConnectorsQuery = z.infer<typeof ConnectorsQuery>;

export const ConnectorDetails = Connector.extend({
  tasks: z.array(ConnectorTask),
  topics: z.array(z.string()).nullable().meta({
    description: "The topics that it has used and you may describe. Null if they are unknown",
  }),
  deadLetterTopic: z.string().nullable(),
  groupId: z.string().nullable().meta({ description: "A sink's consumer group" }),
  hasReplicationSlot: z.boolean(),
  canReadConfig: z.boolean().meta({ description: "Whether you have DescribeConfigs" }),
  canAlter: z.boolean().meta({ description: "Whether you have AlterConfigs" }),
}).meta({ id: "ConnectorDetails" });
export type ConnectorDetails = z.infer<typeof ConnectorDetails>;

const Config = z.record(z.string(), z.string());

export const ConnectorConfig = z.object({
  config: Config.meta({ description: "As it was written, including passwords" }),
  owner: z.string().meta({ description: "The principal whose ACLs the tasks use" }),
  isOwner: z.boolean().meta({ description: "Whether you are the owner" }),
}).meta({ id: "ConnectorConfig" });
export type ConnectorConfig = z.infer<typeof ConnectorConfig>;

export const CreateConnector = z.strictObject({
  name: ConnectorName,
  config: Config,
  initialState: TargetState.optional(),
});

export const PatchConnectorConfig = z.strictObject({
  config: z.record(z.string(), z.string().nullable()).meta({
    description: "The keys to change. Null removes a key",
  }),
});

export const SetTargetState = z.strictObject({ state: TargetState });

export const RestartConnector = z.strictObject({
  task: Count.optional().meta({ description: "The task to restart (default: all)" }),
});

export const SnapshotTables = z.strictObject({
  tables: z.array(z.string().min(1)).min(1).meta({ example: ["public.orders"] }),
});

export const ConnectorSnapshots = z.object({
  snapshots: z.array(z.object({
    id: z.string(),
    tables: z.array(z.string()),
    state: z.enum(["PENDING", "COMPLETED", "FAILED"]),
    error: z.string().nullable(),
  })).meta({ description: "The latest requests, oldest first" }),
}).meta({ id: "ConnectorSnapshots" });
export type ConnectorSnapshots = z.infer<typeof ConnectorSnapshots>;

export const ConnectorChangeQuery = z.strictObject(dryRunQuery);

export const ConnectorChanged = z.object(planFields).meta({ id: "ConnectorChanged" });
export type ConnectorChanged = z.infer<typeof ConnectorChanged>;

export const ConnectorOffset = z.strictObject({
  partition: z.string().meta({
    description: "A JSON object as text, so that 64-bit integers stay exact",
    example: '{"kafka_partition":0,"kafka_topic":"orders"}',
  }),
  offset: z.string().meta({
    description: "A JSON object as text. In a request, the text `null` deletes the offset",
    example: '{"kafka_offset":881204}',
  }),
}).meta({ id: "ConnectorOffset" });
export type ConnectorOffset = z.infer<typeof ConnectorOffset>;

export const ConnectorOffsets = z.strictObject({ offsets: z.array(ConnectorOffset) })
  .meta({ id: "ConnectorOffsets" });
export type ConnectorOffsets = z.infer<typeof ConnectorOffsets>;

export const ConnectorPlugins = z.object({
  plugins: z.array(z.object({ class: z.string(), type: ConnectorType, version: z.string() })),
}).meta({ id: "ConnectorPlugins" });
export type ConnectorPlugins = z.infer<typeof ConnectorPlugins>;

export const ConnectorKey = z.object({
  name: z.string(),
  type: z.string().meta({ example: "PASSWORD" }),
  isRequired: z.boolean(),
  isImportant: z.boolean(),
  default: z.string().nullable(),
  choices: z.array(z.string()),
  description: z.string(),
}).meta({ id: "ConnectorKey" });
export type ConnectorKey = z.infer<typeof ConnectorKey>;

export const ConnectorKeys = z.object({
  keys: z.array(ConnectorKey).meta({ description: "Unsupported keys are omitted" }),
}).meta({ id: "ConnectorKeys" });
export type ConnectorKeys = z.infer<typeof ConnectorKeys>;

export const ValidateConnector = z.strictObject({
  config: Config.meta({ description: "Must include `name` and `connector.class`" }),
});

export const KeyProblem = z.object({
  key: z.string(),
  severity: z.enum(["error", "warning"]),
  message: z.string(),
}).meta({ id: "KeyProblem" });
export type KeyProblem = z.infer<typeof KeyProblem>;

export const ConnectorValidated = ConnectorKeys.extend({ problems: z.array(KeyProblem) })
  .meta({ id: "ConnectorValidated" });
export type ConnectorValidated = z.infer<typeof ConnectorValidated>;
