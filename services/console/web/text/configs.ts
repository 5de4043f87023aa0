/** Labels of the configs that people change most often. They are listed first, in this order. */
import { texts } from "../text.ts";

export const useCommonConfigLabels = texts({
  "retention.ms": "Retention time",
  "retention.bytes": "Retention size per partition",
  "cleanup.policy": "Cleanup policy",
  "log.retention.ms": "Default retention time",
  "log.retention.bytes": "Default retention size per partition",
  "log.cleanup.policy": "Default cleanup policy",
  "min.insync.replicas": "Minimum in-sync replicas",
  "max.message.bytes": "Maximum batch size",
  "message.max.bytes": "Default maximum batch size",
  "compression.type": "Compression",
  "num.partitions": "Default partition count",
  "default.replication.factor": "Default replication factor",
  "auto.create.topics.enable": "Topic auto-creation",
}, {
  "retention.ms": "保留时间",
  "retention.bytes": "每个分区的保留大小",
  "cleanup.policy": "清理策略",
  "log.retention.ms": "默认保留时间",
  "log.retention.bytes": "每个分区的默认保留大小",
  "log.cleanup.policy": "默认清理策略",
  "min.insync.replicas": "最小同步副本数",
  "max.message.bytes": "最大批次大小",
  "message.max.bytes": "默认最大批次大小",
  "compression.type": "压缩算法",
  "num.partitions": "默认分区数",
  "default.replication.factor": "默认副本数",
  "auto.create.topics.enable": "自动创建主题",
});
