/** What the node tells in its own words, in other languages where there are words for it. */
import type { Notice } from "../../api/common.ts";
import { useSettings } from "../settings.ts";

type Words = (values: Notice["values"]) => { readonly message: string; readonly remedy?: string };

/** By the notice's code. */
const CHINESE: Readonly<Record<string, Words>> = {
  recovering: () => ({ message: "节点上次未正常停止，正在恢复日志。", remedy: "请等待恢复完成。" }),
  notServing: () => ({ message: "节点尚未为客户端提供服务。", remedy: "请查看日志的最后几行。" }),
  keyMissing: () => ({
    message: "部分记录已加密，而此节点没有对应的密钥。",
    remedy: "请将密钥加入 takhin.encryption.keys.file；在此之前无法读取这些记录。",
  }),
  replicasUnusable: () => ({
    message: "此节点上有副本无法使用。",
    remedy: "日志中有损坏的文件或离线目录的名称。",
  }),
  diskFull: () => ({
    message: "磁盘空间不足，详见下方的节点与磁盘。",
    remedy: "缩短大主题的保留时间，或将分区迁移到其他节点。",
  }),
  directoryOffline: () => ({
    message: "有日志目录已离线，详见下方的节点与磁盘。",
    remedy: "腾出空间或修复磁盘，然后重启节点。",
  }),
  nodeAway: ({ id }) => ({
    message: "该节点未为客户端提供服务。",
    remedy: `请启动它；如已永久移除，请运行“takhin cluster unregister ${id}”。`,
  }),
  noController: () => ({
    message: "没有可用的控制器。",
    remedy: "多数控制器必须运行并能互相连接。",
  }),
  withoutLeader: () => ({
    message: "有分区没有领导者。",
    remedy: "请恢复保存这些分区同步副本的节点。",
  }),
  underMinIsr: () => ({
    message: "有分区的同步副本数少于 min.insync.replicas。",
    remedy: "请恢复相关节点；在此之前，acks=all 的写入会被拒绝。",
  }),
  underReplicated: () => ({
    message: "有分区的副本未同步。",
    remedy: "请恢复相关节点，或检查运行中节点的磁盘和网络。",
  }),
  internalTopicUnsafe: () => ({
    message: "有内部主题的 cleanup.policy 不安全。节点已忽略该配置并请求修复。",
    remedy: "如果问题持续，请查看节点日志。",
  }),
  internalTopicRepaired: () => ({
    message: "有内部主题的 cleanup.policy 不安全，现已修复。主题名称见节点日志。",
    remedy: "请修正设置该配置的工具。此提示在修复一小时后消失。",
  }),
  internalTopicIncomplete: () => ({
    message:
      "主题 _schemas 丢失了记录或有多个分区。为避免 ID 重复，Schema Registry 不再分配新 ID。",
    remedy:
      "请选择大于所有已用 ID 的数字 N，然后运行“takhin topic alter _schemas --config takhin.schemas.first.id=N”。",
  }),
  internalTopicNotReplicated: () => ({
    message: "主题 _schemas 只有一个副本，一块磁盘故障就会使其丢失。",
    remedy: "请重新分配其副本，或运行“takhin cluster rebalance --replication-factor N”。",
  }),
  overloaded: () => ({
    message: "节点负载过高，响应变慢。",
    remedy: "让客户端发送更大的批次、设置配额，或增加节点。",
  }),
  openTransaction: ({ whose, seconds }) => ({
    message: `“${whose}”的未结束事务阻塞了后面的记录，其生产者上次写入是在 ${seconds} 秒前。`,
    remedy: "事务会随生产者结束或超时而结束；也可以在“客户端 → 事务”中立即中止。",
  }),
  noMember: () => ({
    message: "消费组中没有成员读取此分区。",
    remedy: "请检查成员是否订阅了该主题。",
  }),
  noMembers: () => ({
    message: "消费组没有成员，积压的记录无人消费。",
    remedy: "请启动消费者；如不再需要，可删除该消费组。",
  }),
  largeBatch: ({ bytes }) => ({
    message: `接下来的记录是一个 ${bytes} 字节的整体。`,
    remedy: "请为消费者分配足够的内存。",
  }),
  outsideLog: ({ partition, wanted, taken }) => ({
    message: `${partition} 中没有位移 ${wanted}，将使用 ${taken}。`,
  }),
  keysMove: ({ after }) => ({
    message: `分区数变为 ${after}，同一个键的新记录可能写入其他分区。`,
    remedy: "如果同键记录的顺序很重要，请先让消费者读完。",
  }),
  incompletePreview: () => ({
    message: "部分 Broker 不可用，该主题的记录、消费组或生产者可能多于此处显示的数量。",
    remedy: "请恢复相关 Broker 以获得完整的预览。",
  }),
  isRead: ({ groups }) => ({
    message: `有 ${groups} 个带成员的消费组正在读取。`,
    remedy: "如需继续使用，请先停止它们。",
  }),
  isWritten: ({ producers }) => ({
    message: `近期有 ${producers} 个生产者写入。`,
    remedy: "请先停止它们；允许自动创建主题时，该主题会重新出现。",
  }),
};

export function useNoticeText(notice: Notice): { message: string; remedy: string | null } {
  const { language } = useSettings();
  const words = language === "zh" ? CHINESE[notice.code]?.(notice.values) : undefined;
  return {
    message: words?.message ?? notice.message,
    remedy: words?.remedy ?? notice.remedy,
  };
}
