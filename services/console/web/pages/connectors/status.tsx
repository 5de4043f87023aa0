/** A connector's problems, totals, tasks and topics. */
import type { ConnectorTask } from "../../../api/connectors.ts";
import { bytes } from "../../format.ts";
import { linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { useTime } from "../../use_time.ts";
import { Button } from "../../ui/button.tsx";
import { Table, type TableColumn } from "../brokers/table.tsx";
import { figure, type KnownConnector, lagOf, rateOf, State, useConnectorText } from "./parts.tsx";
import { Problems } from "./problems.tsx";
import { Snapshots } from "./snapshots.tsx";
import type { Commands } from "./use_commands.ts";

const useText = texts({
  tasks: "Tasks",
  task: "Task",
  taskName: (id: number) => `Task ${id}`,
  broker: "Broker",
  phase: (phase: string) => phase,
  recordsRead: "Read",
  recordsWritten: "Written",
  recordsFiltered: "Filtered",
  recordsSkipped: "Skipped",
  deadLetters: "Dead letters",
  totalWritten: "Records written",
  retained: "Retained WAL",
  restarts: "Restarts",
  lastCommit: "Last commit",
  action: "Action",
  restart: "Restart",
  restartTask: (id: number) => `Restart task ${id}`,
  countersHint: "Counts start when a task is assigned to its broker, reconfigured or restarted " +
    "manually. Skipped records are bad records, including dead letters. A dash means unknown.",
  lastError: (id: number) => `Task ${id} recovered from: `,
  noTasks: "The connector has no tasks until you resume it. Its config and offsets are retained.",
  topics: "Topics",
  source: "Writes to",
  sink: "Reads from",
  noTopics: "None yet",
  unknownTopics: "Unknown, because a broker is unavailable",
  deadLetterTopic: "Dead-letter topic",
  group: "Consumer group",
}, {
  tasks: "任务",
  task: "任务",
  taskName: (id: number) => `任务 ${id}`,
  broker: "Broker",
  phase: (phase: string) =>
    new Map([["snapshot", "快照"], ["streaming", "增量"], ["snapshot complete", "快照完成"]])
      .get(phase) ?? phase,
  recordsRead: "已读取",
  recordsWritten: "已写入",
  recordsFiltered: "已过滤",
  recordsSkipped: "已跳过",
  deadLetters: "死信",
  totalWritten: "已写入消息",
  retained: "保留的 WAL",
  restarts: "重启次数",
  lastCommit: "最近提交",
  action: "操作",
  restart: "重启",
  restartTask: (id: number) => `重启任务 ${id}`,
  countersHint:
    "计数从任务分配到当前 Broker、修改配置或手动重启时开始。已跳过的是问题消息，包括死信。短横线表示未知。",
  lastError: (id: number) => `任务 ${id} 已从以下错误中恢复：`,
  noTasks: "恢复之前，此连接器没有任务。其配置和位移会保留。",
  topics: "主题",
  source: "写入",
  sink: "读取",
  noTopics: "暂无",
  unknownTopics: "未知：有 Broker 不可用",
  deadLetterTopic: "死信主题",
  group: "消费组",
});

type Counter = Exclude<keyof NonNullable<ConnectorTask["counters"]>, "lastCommitAt">;

interface StatusProps {
  readonly connector: KnownConnector;
  readonly commands: Commands;
}

function Totals({ connector }: Pick<StatusProps, "connector">) {
  const text = useText();
  const common = useConnectorText();
  const { type, tasks, hasReplicationSlot, retainedBytes } = connector;
  const isKnown = tasks.length > 0 && tasks.every(({ counters }) => counters !== null);
  const total = (name: Counter) =>
    figure(isKnown ? tasks.reduce((sum, { counters }) => sum + counters![name], 0) : null);
  const figures = [
    [common.rate, rateOf(connector)],
    [common.lag, lagOf(connector, common)],
    [text.totalWritten, total("recordsWritten")],
    type === "sink" ? [text.deadLetters, total("deadLetters")] : null,
    hasReplicationSlot || retainedBytes !== null
      ? [text.retained, figure(retainedBytes, bytes)]
      : null,
  ].filter((each) => each !== null);
  return (
    <div className="figures">
      {figures.map(([label, value]) => (
        <div key={label} className="figure">
          <span>{label}</span>
          <strong>{value}</strong>
        </div>
      ))}
    </div>
  );
}

function TaskTable({ connector: { tasks, canAlter, targetState }, commands }: StatusProps) {
  const text = useText();
  const common = useConnectorText();
  const formatTime = useTime();
  const counters = ["recordsRead", "recordsWritten", "recordsFiltered", "recordsSkipped"] as const;
  const columns: TableColumn<ConnectorTask>[] = [
    { title: text.task, cell: ({ id }) => text.taskName(id) },
    {
      title: common.state,
      isWide: true,
      cell: ({ state, phase }) => (
        <span className="task-parts">
          <State state={state} />
          {phase !== null && <span className="tag">{text.phase(phase)}</span>}
        </span>
      ),
    },
    { title: text.broker, cell: ({ nodeId }) => figure(nodeId, String) },
    { title: common.lag, isNumber: true, isWide: true, cell: (task) => lagOf(task, common) },
    { title: common.rate, isNumber: true, cell: rateOf },
    ...counters.map((name): TableColumn<ConnectorTask> => (
      { title: text[name], isNumber: true, cell: (task) => figure(task.counters?.[name]) }
    )),
    { title: text.restarts, isNumber: true, cell: ({ restarts }) => figure(restarts) },
    {
      title: text.lastCommit,
      isWide: true,
      cell: (task) => (
        <span className="task-parts">
          {figure(task.counters?.lastCommitAt, (time) => formatTime(time, false)).split(" ").map((
            part,
          ) => <span key={part}>{part}</span>)}
        </span>
      ),
    },
  ];
  const restart: TableColumn<ConnectorTask> = {
    title: text.action,
    isAction: true,
    cell: ({ id }) => (
      <Button
        small
        aria-label={text.restartTask(id)}
        aria-disabled={commands.isBusy}
        onClick={() => commands.restartTasks([id])}
      >
        {text.restart}
      </Button>
    ),
  };
  const canRestart = canAlter && targetState !== "STOPPED";
  return (
    <Table
      label={text.tasks}
      columns={canRestart ? [...columns, restart] : columns}
      rows={tasks}
      keyOf={({ id }) => id}
    />
  );
}

function Topics({ connector }: Pick<StatusProps, "connector">) {
  const text = useText();
  const { type, topics, deadLetterTopic, groupId } = connector;
  const link = (section: string, name: string) => (
    <a key={name} href={linkTo([section, name])}>{name}</a>
  );
  return (
    <section className="stack-small">
      <h2>{text.topics}</h2>
      <dl className="properties">
        <dt>{text[type]}</dt>
        <dd className="connector-topics">
          {topics?.map((topic) => link("topics", topic)) ?? text.unknownTopics}
          {topics?.length === 0 && text.noTopics}
        </dd>
        {deadLetterTopic !== null && (
          <>
            <dt>{text.deadLetterTopic}</dt>
            <dd>{link("topics", deadLetterTopic)}</dd>
          </>
        )}
        {groupId !== null && (
          <>
            <dt>{text.group}</dt>
            <dd>{link("groups", groupId)}</dd>
          </>
        )}
      </dl>
    </section>
  );
}

export function Status({ connector, commands }: StatusProps) {
  const text = useText();
  const { tasks } = connector;
  const recovered = tasks.filter(({ state, lastError }) => state === "RUNNING" && lastError);
  return (
    <>
      <Problems connector={connector} commands={commands} />
      {(tasks.length > 0 || connector.lagRecords !== null) && <Totals connector={connector} />}
      <section className="stack-small">
        <h2>{text.tasks}</h2>
        {tasks.length > 0 && <TaskTable connector={connector} commands={commands} />}
        {tasks.map(({ id, activity }) =>
          activity && <p key={id}>{text.taskName(id)}: {activity}</p>
        )}
        {recovered.map(({ id, lastError }) => (
          <p key={id} className="connector-text">
            <span className="muted">{text.lastError(id)}</span>
            {lastError}
          </p>
        ))}
        <p className={tasks.length > 0 ? "field-hint" : "muted"}>
          {tasks.length > 0 ? text.countersHint : text.noTasks}
        </p>
      </section>
      <Topics connector={connector} />
      {connector.hasReplicationSlot && <Snapshots connector={connector} />}
    </>
  );
}
