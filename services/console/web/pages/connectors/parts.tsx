/** The terms, states and figures that the connector pages share. */
import type { Connector, ConnectorDetails, TaskState } from "../../../api/connectors.ts";
import { bytes, count, duration, rate } from "../../format.ts";
import { pluralize, texts } from "../../text.ts";

/** A connector whose config this node can read. */
export type KnownConnector = ConnectorDetails & { readonly type: "source" | "sink" };

export function isKnown(connector: ConnectorDetails): connector is KnownConnector {
  return connector.type !== "unknown";
}

export const useConnectorText = texts({
  connectors: "Connectors",
  create: "Create connector",
  editConfig: "Edit config",
  showSecrets: "Show passwords",
  source: "Source",
  sink: "Sink",
  state: "State",
  rate: "Records/s",
  lag: "Lag",
  records: (n: number) => pluralize(n, "record"),
  RUNNING: "Running",
  PAUSED: "Paused",
  STOPPED: "Stopped",
  FAILED: "Failed",
  RESTARTING: "Restarting",
  UNASSIGNED: "Unassigned",
  UNKNOWN: "Unknown",
  stopping: "Stopping",
  failed: "A task has failed.",
  restarting: "A task is restarting after a failure.",
  unassigned: "A task is waiting for a worker process.",
  unknown: "The broker that stores the task's status is unavailable.",
  reported: "A task reports a problem.",
  problem: "Problem",
  walRetained: "The database retains over 1 GiB of WAL for this connector.",
}, {
  connectors: "连接器",
  create: "创建连接器",
  editConfig: "编辑配置",
  showSecrets: "显示密码",
  source: "Source",
  sink: "Sink",
  state: "状态",
  rate: "消息/秒",
  lag: "积压",
  records: (n: number) => `${count(n)} 条`,
  RUNNING: "运行中",
  PAUSED: "已暂停",
  STOPPED: "已停止",
  FAILED: "已失败",
  RESTARTING: "重启中",
  UNASSIGNED: "未分配",
  UNKNOWN: "未知",
  stopping: "停止中",
  failed: "有任务已失败。",
  restarting: "有任务失败后正在重启。",
  unassigned: "有任务正在等待 Worker 进程。",
  unknown: "保存任务状态的 Broker 不可用。",
  reported: "任务报告了问题。",
  problem: "问题",
  walRetained: "数据库为此连接器保留了超过 1 GiB 的 WAL。",
});

export type ConnectorText = ReturnType<typeof useConnectorText>;

const COLORS: Readonly<Record<TaskState, string>> = {
  RUNNING: "good",
  PAUSED: "muted",
  FAILED: "bad",
  RESTARTING: "warn",
  UNASSIGNED: "warn",
  UNKNOWN: "warn",
};

export function State({ state, suffix }: { readonly state: TaskState; readonly suffix?: string }) {
  return <span className={`state ${COLORS[state]}`}>{useConnectorText()[state]} {suffix}</span>;
}

/** Shows each state of the connector's tasks, with a count if it has several tasks. */
export function TaskStates({ connector }: { readonly connector: Connector }) {
  const text = useConnectorText();
  const { targetState, taskStates } = connector;
  const total = taskStates.reduce((sum, { tasks }) => sum + tasks, 0);
  if (taskStates[0]?.state === "UNKNOWN" && taskStates.length === 1) {
    return <State state="UNKNOWN" />;
  }
  if (total === 0) return <span className="state muted">{text[targetState]}</span>;
  if (targetState === "STOPPED") return <span className="state muted">{text.stopping}</span>;
  return (
    <span className="task-states">
      {taskStates.map(({ state, tasks }) => (
        <State key={state} state={state} suffix={total > 1 ? `${tasks}/${total}` : undefined} />
      ))}
    </span>
  );
}

/** Formats a figure that may be unknown. */
export function figure(value: number | null | undefined, format: (n: number) => string = count) {
  return value === null || value === undefined ? "–" : format(value);
}

type Figures = Pick<Connector, "recordsPerSecond" | "lagRecords" | "lagBytes" | "lagMs">;

export const rateOf = ({ recordsPerSecond }: Figures): string => figure(recordsPerSecond, rate);

/** A sink's lag is in records, and a source's in bytes and time. */
export function lagOf({ lagRecords, lagBytes, lagMs }: Figures, text: ConnectorText): string {
  if (lagRecords !== null) return text.records(lagRecords);
  const parts = [lagBytes !== null && bytes(lagBytes), lagMs !== null && duration(lagMs / 1000)];
  return parts.filter(Boolean).join(", ") || "–";
}

export function typeOf({ type }: Connector, text: ConnectorText): string {
  return type === "unknown" ? text.UNKNOWN : text[type];
}

export function simpleName(className: string): string {
  return className.replace(/^.*\.(?=.)/, "");
}

/** Renders the parts of a text that are in backticks as code. */
export function WithCode({ text }: { readonly text: string }) {
  return text.split("`").map((part, i) => i % 2 === 0 ? part : <code key={i}>{part}</code>);
}
