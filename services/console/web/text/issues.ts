/** Chinese translations of the cluster's issues, keyed by notice code. */
import type { Notice } from "../../api/common.ts";
import { duration } from "../format.ts";
import type { Translation } from "./notices.ts";

const QUORUM_REMEDY =
  "在多数 Controller 恢复运行并互相连接之前，Leader 无法故障转移，主题和配置也无法修改。";

function withEffects(cause: string, values: Notice["values"]): string {
  const { noController, unavailable, underReplicated, underMinIsr } = values;
  const parts = [
    noController && "没有活跃的 Controller",
    unavailable && `${unavailable} 个分区不可用`,
    underReplicated && `${underReplicated} 个分区副本不足`,
    underMinIsr && `${underMinIsr} 个分区低于 min.insync.replicas`,
  ].filter(Boolean);
  return parts.length === 0 ? `${cause}。` : `${cause}：${parts.join("，")}。`;
}

function clusterCommand(name: string, { nodes }: Notice["values"]): string {
  return `“takhin cluster ${name} ${String(nodes).includes(",") ? "ID" : nodes}”`;
}

const unregister = (values: Notice["values"]): string => clusterCommand("unregister", values);

function idleRemedy(values: Notice["values"]): string {
  const steps = [
    values.replicas && "迁出其副本",
    values.voters && `对投票节点运行${clusterCommand("remove-voter", values)}`,
    "停止它",
    `再运行${unregister(values)}`,
  ].filter(Boolean);
  const empty = values.replicas === 0 ? "也未分配任何副本。" : "";
  return `${empty}如需使用，请重新均衡；如需移除，请先${steps.join("，")}。`;
}

const WAL_WARNING = "PostgreSQL 源连接器恢复运行之前，WAL 会一直保留在数据库磁盘上。";

/** The example in parentheses is an error message, which has no translation. */
function connectIssue(problem: string, remedy: string): Translation {
  return ({ tasks, slots }, english) => ({
    message: `${tasks} 个连接器任务${problem}（${/\((.*)\)\.$/s.exec(english)?.[1] ?? english}）。`,
    remedy: slots ? remedy + WAL_WARNING : remedy,
  });
}

export const CHINESE_ISSUES: Readonly<Record<string, Translation>> = {
  connectTaskFailed: connectIssue("已失败", "请排除原因后重启任务。"),
  connectTaskRestarting: connectIssue(
    "失败后正在重启",
    "任务会自动重启，请检查原因。",
  ),
  connectTaskUnassigned: connectIssue(
    "没有 Worker 进程",
    "请调大 takhin.connect.workers.max、增加 Broker，或停止一个连接器。",
  ),
  connectWalRetained: connectIssue(
    "在数据库中保留了超过 1 GiB 的 WAL",
    "请恢复已暂停的连接器，并结束数据库中的长事务。可设置 max_slot_wal_keep_size 来保护磁盘。",
  ),
  brokersOffline: (values) => ({
    message: withEffects(`Broker ${values.nodes} 已离线`, values),
    remedy: "请重启离线的 Broker。" +
      (values.noController
        ? QUORUM_REMEDY
        : `如需永久移除，请先迁出，再运行${unregister(values)}。`),
  }),
  quorumLost: (values) => ({
    message: withEffects("没有活跃的 Controller", values),
    remedy: `请检查 Controller 及其网络。${QUORUM_REMEDY}`,
  }),
  partitionsUnavailable: ({ unavailable }) => ({
    message: `${unavailable} 个分区没有可用的 Leader。`,
    remedy: "请检查副本所在 Broker 的日志目录和日志。",
  }),
  replicasOutOfSync: (values) => ({
    message: withEffects(`Broker ${values.nodes} 未同步`, values),
    remedy: "刚重启的 Broker 会自动追上；否则请检查其磁盘和网络。",
  }),
  controllersOffline: ({ nodes }) => ({
    message: `Controller ${nodes} 已离线。`,
    remedy: "请重启离线的 Controller，以便仲裁能承受下一次故障。",
  }),
  leaderImbalance: ({ nodes, partitions, preferred }) => ({
    message:
      `Leader 不均衡：Broker ${nodes} 是 ${preferred} 个分区的首选副本，但不是其中 ${partitions} 个的 Leader。`,
    remedy: "这在重启后很常见。请选举首选 Leader 以分散负载。",
  }),
  brokersIdle: (values) => ({
    message: `Broker ${values.nodes} 没有 Leader 分区。`,
    remedy: idleRemedy(values),
  }),
  groupStalled: ({ groupId }) => ({
    message: `消费组“${groupId}”已停滞：有活跃成员和待消费的消息，但已提交位移没有前进。`,
    remedy: "消费组页面会显示停滞的分区和原因。",
  }),
  transactionBlocking: ({ transactionalId, seconds, topics }) => ({
    message: `“${transactionalId}”的事务已持续 ${duration(Number(seconds))}，阻塞了 ${
      topics && `${topics} 的 `
    }read_committed 消费者。`,
    remedy: "请等待生产者结束事务或事务超时，也可以中止它。",
  }),
};
