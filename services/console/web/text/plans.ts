/** Chinese translations of the warnings of drains, rebalances and leader elections, keyed by notice code. */
import { bytes } from "../format.ts";
import type { Translation } from "./notices.ts";

export const CHINESE_PLANS: Readonly<Record<string, Translation>> = {
  brokerNotFound: ({ broker, brokers }) => ({
    message: `Broker ${broker} 不存在，现有的 Broker 为 ${brokers}。`,
  }),
  tooFewBrokers: ({ broker, topic, replicationFactor, cordoned, down }) => ({
    message:
      `无法迁出 Broker ${broker}：主题 ${topic} 的副本数为 ${replicationFactor}，剩余的 Broker 不够。`,
    remedy: "请先" + (cordoned ? `删除 Broker ${cordoned} 的 cordoned.log.dirs 配置，或` : "") +
      (down ? `启动离线的 Broker ${down}，或` : "") + "添加 Broker。",
  }),
  reassignmentsInProgress: ({ count }) => ({
    message: `有 ${count} 个分区正在重分配。`,
    remedy: "请等待完成后重试，或先取消重分配。",
  }),
  hiddenTopics: ({ count }) => ({
    message: `你无权查看其中 ${count} 个主题，无法迁移其副本。`,
    remedy: "请使用对所有主题都有 Describe 权限的用户。",
  }),
  offlinePartitionsSkipped: ({ count, partitions }) => ({
    message: `将跳过 ${count} 个离线分区：${partitions}。`,
    remedy: "请在它们有 Leader 后再次执行。",
  }),
  brokersDown: ({ brokers }) => ({ message: `将跳过离线 Broker 上的副本：${brokers}。` }),
  brokersCordoned: ({ brokers }) => ({
    message: `将跳过所有日志目录都已封锁（cordoned）的 Broker：${brokers}。`,
  }),
  fewerRacks: ({ count, partitions }) => ({
    message: `${count} 个分区跨越的机架将减少：${partitions}。`,
    remedy: "请先在同一机架添加 Broker。",
  }),
  underMinIsr: ({ count, partitions }) => ({
    message: `${count} 个分区低于 min.insync.replicas，会拒绝 acks=all 的写入：${partitions}。`,
    remedy: "请启动它们的其他副本。",
  }),
  preferredLeaderNotInSync: ({ count, partitions }) => ({
    message: `将跳过 ${count} 个首选副本不在 ISR 中的分区：${partitions}。`,
    remedy: "请在副本追上后再次选举。",
  }),
  lowDiskSpace: (values) => ({
    message: `Broker ${values.broker} 将接收 ${bytes(Number(values.bytes))}，但只剩 ${
      bytes(Number(values.freeBytes))
    } 空间。`,
    remedy: "请先扩充磁盘。",
  }),
  sizesUnknown: ({ count }) => ({ message: `${count} 个分区的 Leader 没有上报大小。` }),
  brokerStaysEligible: ({ broker }) => ({
    message: `新主题的副本仍可能分配到 Broker ${broker}。`,
    remedy: "如需避免，请为它设置 cordoned.log.dirs=*。",
  }),
  operationNotRecorded: () => ({
    message: "你没有 AlterConfigs 权限，或有 Broker 不支持，因此完成后不会自动选举首选 Leader。",
    remedy: "请在重分配完成后手动选举。",
  }),
  electionsFailed: ({ count, partitions, error }) => ({
    message: `${count} 个分区的首选 Leader 选举失败：${partitions}（${error}）。`,
  }),
  throttlesUnknown: ({ brokers }) => ({
    message: `未响应的 Broker 上可能仍有限速：${brokers}。`,
    remedy: "请在它们恢复后再次执行。",
  }),
  cancelFailed: ({ count, partitions, error }) => ({
    message: `${count} 个分区的重分配取消失败：${partitions}（${error}）。`,
  }),
};
