/** Explains why tasks are not working, and what to do about it. */
import type { ConnectorTask } from "../../../api/connectors.ts";
import { linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { useTime } from "../../use_time.ts";
import { Button, LinkButton } from "../../ui/button.tsx";
import { Callout } from "../../ui/notice.tsx";
import { type KnownConnector, useConnectorText, WithCode } from "./parts.tsx";
import type { Commands } from "./use_commands.ts";

const tasksOf = (ids: readonly number[]) => `Task${ids.length === 1 ? "" : "s"} ${ids.join(", ")}`;

const useText = texts({
  failed: (ids: readonly number[]) => `${tasksOf(ids)} failed`,
  restarting: (ids: readonly number[]) => `${tasksOf(ids)} failed and will restart automatically`,
  unassigned: (ids: readonly number[]) => `${tasksOf(ids)} cannot start`,
  unknown: (ids: readonly number[]) => `${tasksOf(ids)}: state unknown`,
  walRetained: (ids: readonly number[]) => `${tasksOf(ids)}: WAL is accumulating`,
  reported: (ids: readonly number[]) => `${tasksOf(ids)}: action required`,
  nextAttempt: (time: string) => `Next attempt: ${time}`,
  errorHidden: "Viewing the error requires the admin role and the AlterConfigs permission.",
  trace: "Stack trace",
  restart: "Restart now",
  brokers: "View brokers",
  idleSlot: "While this connector is not running, its replication slot retains WAL, which can " +
    "fill the database's disk.",
}, {
  failed: (ids: readonly number[]) => `任务 ${ids.join(", ")} 已失败`,
  restarting: (ids: readonly number[]) => `任务 ${ids.join(", ")} 失败，将自动重启`,
  unassigned: (ids: readonly number[]) => `任务 ${ids.join(", ")} 无法启动`,
  unknown: (ids: readonly number[]) => `任务 ${ids.join(", ")} 状态未知`,
  walRetained: (ids: readonly number[]) => `任务 ${ids.join(", ")} 的 WAL 正在堆积`,
  reported: (ids: readonly number[]) => `任务 ${ids.join(", ")} 需要处理`,
  nextAttempt: (time: string) => `下次尝试：${time}`,
  errorHidden: "查看错误需要 admin 角色和 AlterConfigs 权限。",
  trace: "堆栈跟踪",
  restart: "立即重启",
  brokers: "查看 Broker",
  idleSlot: "此连接器未运行期间，其复制槽会一直保留 WAL，可能占满数据库磁盘。",
});

const useRemedies = texts({
  config: "Correct the config. Saving it restarts the tasks.",
  sinkData: "The task cannot process a record. Fix the converter, a transform or the target.",
  sourceData: "The task cannot process a record. Fix the converter, a transform or the topic.",
  reported: "Apply the remedies below.",
  fatal: "Fix the cause, then restart the task. It continues from its committed offsets.",
  unavailable: "Check that the external system and the brokers are reachable.",
  fenced: "The task lost its transaction or group membership. If this repeats, check the " +
    "brokers' load and network.",
  unexpected: "If the error repeats, check the stack trace and the log of the task's broker.",
  unassigned: "Increase takhin.connect.workers.max, add a broker, or stop another connector.",
  unknown: "The task moves to another broker if one has an in-sync replica of its status. " +
    "Otherwise, restart the unavailable broker.",
  walRetained: "Resume the connector if it is paused, and end long transactions in the " +
    "database. Set max_slot_wal_keep_size in PostgreSQL to protect its disk.",
}, {
  config: "请修正配置，保存后任务会重启。",
  sinkData: "任务无法处理某条消息。请修正 Converter、Transform 或目标系统。",
  sourceData: "任务无法处理某条消息。请修正 Converter、Transform 或主题。",
  reported: "请按下列方法处理。",
  fatal: "请排除原因后重启任务，任务会从已提交的位移继续。",
  unavailable: "请检查外部系统和 Broker 是否可以连接。",
  fenced: "任务失去了事务或消费组成员身份。如果反复出现，请检查 Broker 的负载和网络。",
  unexpected: "如果错误反复出现，请查看堆栈跟踪和任务所在 Broker 的日志。",
  unassigned: "请调大 takhin.connect.workers.max、增加 Broker，或停止其他连接器。",
  unknown: "如果其他 Broker 有该状态的同步副本，任务会自动迁移；否则请重启不可用的 Broker。",
  walRetained:
    "如果连接器已暂停，请恢复它，并结束数据库中的长事务。可在 PostgreSQL 中设置 max_slot_wal_keep_size 来保护磁盘。",
});

const IDLE_CODES = ["failed", "restarting", "unassigned"];

function remedyOf({ problem, failureKind }: ConnectorTask, type: KnownConnector["type"]) {
  const { code } = problem!;
  if (code !== "failed" && code !== "restarting") return code;
  if (failureKind === "data") return `${type}Data` as const;
  return failureKind ?? (code === "failed" ? "fatal" : "unexpected");
}

interface ProblemsProps {
  readonly connector: KnownConnector;
  readonly commands: Commands;
}

/** `tasks` all have the same problem. */
function ProblemNotice({ connector, commands, tasks }: ProblemsProps & { tasks: ConnectorTask[] }) {
  const text = useText();
  const common = useConnectorText();
  const remedies = useRemedies();
  const formatTime = useTime();
  const [first] = tasks;
  const { code, error } = first.problem!;
  const ids = tasks.map(({ id }) => id);
  const hasFailed = code === "failed" || code === "restarting";
  const nextAttemptAt = Math.min(...tasks.map((task) => task.nextAttemptAt ?? Infinity));
  return (
    <Callout kind={code === "failed" ? "bad" : "warn"}>
      <div className="issue-message">{text[code](ids)}</div>
      <div>{hasFailed && !connector.canAlter ? text.errorHidden : error ?? common[code]}</div>
      <div className="muted">{remedies[remedyOf(first, connector.type)]}</div>
      {tasks.flatMap(({ problems }) => problems).map(({ table, cause, remedy }, i) => (
        <div key={i} className="connector-text">
          <div>
            {table !== null && <strong>{`${table}: `}</strong>}
            <WithCode text={cause} />
          </div>
          <div className="muted">
            <WithCode text={remedy} />
          </div>
        </div>
      ))}
      {first.trace?.includes("\n") && (
        <details className="disclosure">
          <summary>{text.trace}</summary>
          <pre className="code">{first.trace}</pre>
        </details>
      )}
      <div className="issue-links">
        {hasFailed && connector.canAlter && (
          <>
            <Button
              small
              aria-disabled={commands.isBusy}
              onClick={() => commands.restartTasks(ids)}
            >
              {text.restart}
            </Button>
            <LinkButton small href={linkTo(["connectors", connector.name, "edit"])}>
              {common.editConfig}
            </LinkButton>
          </>
        )}
        {code === "unknown" && <LinkButton small href="#/brokers">{text.brokers}</LinkButton>}
        {nextAttemptAt !== Infinity && (
          <span className="muted number">{text.nextAttempt(formatTime(nextAttemptAt, false))}</span>
        )}
      </div>
    </Callout>
  );
}

export function Problems({ connector, commands }: ProblemsProps) {
  const text = useText();
  const { tasks, targetState, hasReplicationSlot } = connector;
  const groups = new Map<string, ConnectorTask[]>();
  for (const task of tasks) {
    if (task.problem === null) continue;
    const key = `${task.problem.code} ${task.failureKind} ${task.problem.error}`;
    groups.set(key, [...groups.get(key) ?? [], task]);
  }
  const isIdle = targetState !== "RUNNING" ||
    tasks.some(({ problem }) => problem !== null && IDLE_CODES.includes(problem.code));
  return (
    <>
      {[...groups].map(([key, tasks]) => (
        <ProblemNotice key={key} connector={connector} commands={commands} tasks={tasks} />
      ))}
      {hasReplicationSlot && isIdle && <Callout>{text.idleSlot}</Callout>}
    </>
  );
}
