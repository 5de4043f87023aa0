/** Labels of the configs that people change most often. They are listed first, in this order. */
import type { Config } from "../../api/configs.ts";
import { useSettings } from "../settings.ts";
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

/** A broker config with the prefix `log.` shares the description of its topic config. */
const CHINESE_DESCRIPTIONS: Readonly<Record<string, string>> = {
  "retention.ms": "日志段在删除前保留的时间，单位为毫秒；-1 表示不限制。",
  "retention.bytes": "分区超过此大小后删除最旧的日志段，单位为字节；-1 表示不限制。",
  "cleanup.policy": "旧日志段的清理策略：delete、compact 或两者兼用。留空则永久保留。",
  "min.insync.replicas": "acks=all 的写入成功所需的最少同步副本数（含 Leader）。",
  "max.message.bytes": "消息批次压缩后的最大大小，单位为字节。",
  "message.max.bytes": "消息批次压缩后的最大大小，单位为字节。",
  "compression.type": "存储批次的压缩方式：压缩算法名、uncompressed 或 producer（同生产者）。",
  "num.partitions": "新主题的默认分区数。",
  "default.replication.factor": "新主题的默认副本数。",
  "auto.create.topics.enable": "客户端请求不存在的主题的元数据时，是否自动创建该主题。",
};

/** The server describes configs in English; only the common ones are translated. */
export function useConfigDescription(): (config: Config) => Config["documentation"] {
  const translations = useSettings().language === "zh" ? CHINESE_DESCRIPTIONS : {};
  return ({ name, documentation }) => translations[name.replace(/^log\./, "")] ?? documentation;
}
