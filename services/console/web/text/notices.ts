/** Translations of server notices. Notices without a translation are shown in English. */
import type { Notice } from "../../api/common.ts";
import { useSettings } from "../settings.ts";
import { CHINESE_ISSUES } from "./issues.ts";
import { CHINESE_PLANS } from "./plans.ts";
import { CHINESE_SHARE_PROBLEMS } from "./share_problems.ts";

export type Translation = (
  values: Notice["values"],
  english: string,
) => { readonly message: string; readonly remedy?: string };

/** A node that runs an older version reports no count. */
function partitionCount({ partitions }: Notice["values"]): string {
  return partitions === undefined ? "部分分区" : `${partitions} 个分区`;
}

/** The cause is an error message, which has no translation. */
function causeOf(english: string): string {
  return `原因：${english.replace(/^.*?Cause: /, "")}`;
}

/** Keyed by notice code. */
const CHINESE: Readonly<Record<string, Translation>> = {
  ...CHINESE_ISSUES,
  ...CHINESE_PLANS,
  ...CHINESE_SHARE_PROBLEMS,
  apiKeysRevoked: ({ keys }) => ({ message: `删除该用户还会吊销其 API 密钥：${keys}。` }),
  recovering: () => ({
    message: "Broker 上次未正常关闭，正在恢复日志。",
    remedy: "请等待恢复完成。",
  }),
  notServing: () => ({ message: "Broker 尚未就绪。", remedy: "请查看日志的最后几行。" }),
  keyMissing: () => ({
    message: "部分消息已加密，而此 Broker 没有对应的密钥。",
    remedy: "请将密钥加入 takhin.encryption.keys.file；在此之前无法读取这些消息。",
  }),
  replicasUnusable: () => ({
    message: "此 Broker 上有副本已离线。",
    remedy: "损坏的文件或离线的目录详见 Broker 日志。",
  }),
  diskFull: ({ rejectsProduce }) =>
    rejectsProduce
      ? {
        message: "磁盘已满，写入请求会被拒绝。",
        remedy: "请删除主题、缩短保留时间或扩容磁盘，无需重启。",
      }
      : {
        message: "磁盘空间不足。",
        remedy: "缩短大主题的保留时间，或将分区迁移到其他 Broker。",
      },
  diskStalled: ({ seconds, hasEnded }) => ({
    message: hasEnded
      ? `磁盘刚才无响应，导致整个节点阻塞了 ${seconds} 秒。`
      : `磁盘已有 ${seconds} 秒无响应。`,
    remedy: "请检查磁盘和内核日志。磁盘恢复响应后，节点会自动恢复。",
  }),
  kafkaNodeUnsafe: () => ({
    message: "有节点正在运行 Apache Kafka，而它无法处理此集群已使用的功能。",
    remedy: "请立即停止 Kafka，并按更换磁盘的步骤在该节点上启动 Takhin。",
  }),
  replicasColocated: (values) => ({
    message: `${partitionCount(values)}的所有副本都位于同一台机器上。`,
    remedy:
      "请将 broker.rack 设为所在机器的名称，逐个重启 Broker，再运行 takhin cluster rebalance。",
  }),
  quorumAtRisk: () => ({
    message: "元数据仲裁的投票者少于三个，无法容忍其中任何一个故障。",
    remedy: "请运行“takhin cluster add-voter NODE HOST:PORT”，直到有三个投票者。",
  }),
  internalTopicsAtRisk: ({ topics }) => ({
    message: `只要一个 Broker 故障，${topics} 个内部主题就会拒绝写入。`,
    remedy: "请运行“takhin cluster status”，查看这些主题及修复命令。",
  }),
  replicaCopying: (values) => ({
    message: `此节点正在完整复制 ${partitionCount(values)}的日志。`,
    remedy:
      "请等待其加入 ISR。请勿重启此节点或这些分区的 Leader，否则 compact 主题的复制可能从头开始。",
  }),
  replicaDamaged: (values) => ({
    message: `${partitionCount(values)}的副本已损坏，尚未修复完成。`,
    remedy: "请确保其他副本所在的 Broker 在线，并检查磁盘。修复会自动进行。",
  }),
  replicaUnrepairable: (values) => ({
    message: `${partitionCount(values)}的副本已损坏，且没有完好的副本。`,
    remedy:
      "请停止该节点并从快照恢复分区，或运行“takhin log repair”接受数据丢失。详见 Broker 页面。",
  }),
  recordsLost: (values) => ({
    message: `${partitionCount(values)}最早的日志段在所有副本上都已缺失，日志起始偏移量已前移。`,
    remedy:
      "消费者会从丢失的记录之后继续。如果还保留着这些日志段文件，请先停止所有副本，将文件复制回每个副本，再启动它们。",
  }),
  lastStableOffsetBlocked: (values) => ({
    message: `${partitionCount(values)}存在长时间未结束的事务，阻塞了 read_committed 消费者。`,
    remedy:
      "请检查其生产者，或在事务页面中止它。如果长事务符合预期，请调高 takhin.transaction.blocked.ms。",
  }),
  transactionHanging: (values) => ({
    message: `${partitionCount(values)}存在悬挂事务，阻塞了 read_committed 消费者。`,
    remedy:
      "请在事务页面查找并中止它，或运行“takhin transaction find-hanging”和“takhin transaction abort”。",
  }),
  transactionInDoubt: (values) => ({
    message: `${
      partitionCount(values)
    }中，曾经悬挂或在断电时尚未结束的事务可能被错误地提交或中止。`,
    remedy:
      "请核对受影响的消息，其位置详见该节点的 /health。设置 log.flush.interval.messages=1 可避免再次发生。此问题会在一天后或重启后消失。",
  }),
  metadataDamaged: () => ({
    message: "此节点的元数据日志已损坏。",
    remedy: "请启动所有 Controller 并检查磁盘；节点会自动修复。",
  }),
  credentialReloadFailed: (_, english) => ({
    message: `凭证重新加载失败，节点保留了旧版本。${causeOf(english)}`,
    remedy: "请先更正文件、配置或端点，再重启节点：重启会丢弃旧版本并加载无效的版本。",
  }),
  peerUnreachable: ({ peer, seconds }, english) => ({
    message: `发往节点 ${peer} 的请求已持续失败 ${seconds} 秒。${causeOf(english)}`,
    remedy:
      `如果节点 ${peer} 正在运行，请检查两个节点之间的防火墙、DNS 和凭证，以及其磁盘是否无响应。`,
  }),
  dnsFailing: ({ peer, seconds }, english) => ({
    message: `节点 ${peer} 的 DNS 解析缓慢或失败，已持续 ${seconds} 秒。${causeOf(english)}`,
    remedy:
      "请检查 /etc/resolv.conf 中的域名服务器和 DNS 记录。请保持节点运行：它正在使用上次解析到的地址。",
  }),
  cpuThrottled: ({ peer, seconds }) => ({
    message: `节点 ${peer} 因 CPU 上限被限流，已持续 ${seconds} 秒。`,
    remedy: "请提高或取消该上限。它会拖慢该节点上所有分区的写入。",
  }),
  followerSlow: ({ peer, seconds }) => ({
    message: `节点 ${peer} 响应缓慢，拖慢了写入，已持续 ${seconds} 秒。`,
    remedy:
      `请检查节点 ${peer} 的网络、磁盘和 CPU。除非禁用了降级，否则在它恢复之前，不依赖它的 ISR 会将它排除在外。`,
  }),
  clockStepped: () => ({
    message: "系统时钟发生了跳变。",
    remedy:
      "如果时间有误，请校正。基于时间的删除会在一小时内忽略此次跳变。如果时间正确，可逐个重启 Broker 以立即生效。",
  }),
  clockSkewed: () => ({
    message: "系统时钟与其他 Broker 不一致。",
    remedy: "请同步所有 Broker 的时钟。",
  }),
  heapFull: () => ({
    message: "堆内存即将耗尽。",
    remedy: "请提高节点的内存上限，或减少分区、消费组或客户端。",
  }),
  budgetFilling: ({ used, limit }, english) => ({
    message: `预算 ${english.split('"')[1]} 即将用尽或已用尽：已用 ${used}，上限 ${limit}。`,
  }),
  producersEvicted: () => ({
    message: "为限制内存，已清除空闲生产者的状态。它们的重试会产生重复消息。",
    remedy: "请复用生产者，或调低 producer.id.expiration.ms。",
  }),
  opIdGuardMissing: (_, english) => ({
    message: `未能启用针对 Deno 操作 ID 回绕的防护，节点可能在 2^31 次 I/O 操作后崩溃。${
      causeOf(english)
    }`,
    remedy:
      "请使用本版本自带的 Deno，且不要冻结或加固 Promise.prototype。在此之前，每处理 5 亿个请求至少重启一次节点。",
  }),
  directoryOffline: () => ({
    message: "有日志目录已离线。",
    remedy: "修复磁盘或更正权限，然后重启 Broker。",
  }),
  remoteStoreUnavailable: (_, english) => ({
    message: `对象存储不可用。${causeOf(english)}`,
    remedy: "请检查对象存储和网络。本地读写不受影响，但在上传恢复之前，磁盘占用会持续增长。",
  }),
  remoteStoreMisconfigured: (_, english) => ({
    message: `无法使用对象存储。${causeOf(english)}`,
    remedy: "请检查 takhin.remote.url、takhin.remote.endpoint、凭证及其权限。",
  }),
  remoteStoreDiverged: (_, english) => ({
    message: `本集群的克隆或恢复出的集群已写入对象存储，因此本节点拒绝向需要上传的主题写入记录。${
      causeOf(english)
    }`,
    remedy:
      "如果本集群是克隆，请将其停止；如果数据目录已回滚，请运行“takhin remote restore”。参见 docs/operate/store-ownership.md。",
  }),
  remoteStoreShared: () => ({
    message:
      "本集群的一个克隆正在使用同一个对象存储。对象存储归本集群所有，但在此期间不会删除任何对象。",
    remedy: "请停止克隆出的那个集群。参见 docs/operate/store-ownership.md。",
  }),
  remoteDataUnreadable: (_, english) => ({
    message: `对象存储中有对象丢失或损坏。${causeOf(english)}`,
    remedy:
      "请运行“takhin remote verify”，并确认所有 Broker 使用同一个对象存储，且没有生命周期规则删除其中的对象。",
  }),
  tieringFailed: (_, english) => ({
    message: `分层存储操作持续失败。${causeOf(english)}`,
    remedy: "请查看 Broker 日志。该操作会一直重试，直到成功。",
  }),
  leaderAwaitsStore: (values) => ({
    message: `${
      partitionCount(values)
    }暂时不可用：对象存储中可能有本地日志缺少的消息，Leader 必须先读取对象存储。`,
    remedy: "请恢复对对象存储的访问。",
  }),
  uploadsLate: (values) => ({
    message: `${partitionCount(values)}的上传延迟超过了 takhin.remote.lag.ms。`,
    remedy:
      "请检查对象存储的延迟和带宽，以及 remote.log.manager.copy.max.bytes.per.second 和 remote.log.manager.copier.thread.pool.size。",
  }),
  uploadsBlocked: (values) => ({
    message: `未结束的事务阻塞了 ${partitionCount(values)}的上传。`,
    remedy: "请等待事务结束或超时，或在“客户端 → 事务”中中止它。",
  }),
  deadLettersBlocked: (values, english) => ({
    message: `${partitionCount(values)}的死信无法写入。${causeOf(english)}`,
    remedy:
      "请修复死信主题，或从共享组中移除 errors.deadletterqueue.topic.name。在此之前，该组会在在途窗口占满后停滞。",
  }),
  internalTopicUnsafe: () => ({
    message: "有内部主题的 cleanup.policy 不安全。Broker 已忽略该配置并请求修复。",
    remedy: "如果问题持续，请查看 Broker 日志。",
  }),
  internalTopicRepaired: () => ({
    message: "有内部主题的 cleanup.policy 不安全，现已修复。主题名称见 Broker 日志。",
    remedy: "请修正设置该配置的工具。此提示在修复一小时后消失。",
  }),
  internalTopicIncomplete: () => ({
    message:
      "主题 _schemas 丢失了消息或有多个分区。为避免 ID 重复，Schema Registry 不再分配新 ID。",
    remedy:
      "请选择大于所有已用 ID 的数字 N，然后运行“takhin topic alter _schemas --config takhin.schemas.first.id=N”。",
  }),
  internalTopicNotReplicated: () => ({
    message: "主题 _schemas 只有一个副本，一块磁盘故障就会使其丢失。",
    remedy: "请重新分配其副本，或运行“takhin cluster rebalance --replication-factor N”。",
  }),
  overloaded: () => ({
    message: "Broker 负载过高，响应变慢。",
    remedy:
      "先检查 CPU 是否被其他进程占用或受到限额。如果不是，让客户端发送更大的批次、设置配额，或增加 Broker。",
  }),
  openTransaction: ({ whose, seconds }) => ({
    message:
      `${whose === undefined ? "" : `“${whose}”的`}未结束事务阻塞了 read_committed 消费者。` +
      (seconds === undefined ? "" : `其生产者上次写入是在 ${seconds} 秒前。`),
    remedy: "请等待生产者结束事务或事务超时，也可以中止该事务。",
  }),
  noProgress: ({ seconds }) => ({
    message: `消费组有消费者，也有待消费的消息，但已提交位移超过 ${
      Number(seconds) / 60
    } 分钟没有前进。`,
    remedy: "请查看消费者日志。如果消费者卡住，请重启；如果总在某条消息上失败，可以跳过该消息。",
  }),
  noMember: () => ({
    message: "此分区未分配给任何成员。",
    remedy: "请检查成员是否订阅了该主题。如果不再消费该主题，可以删除其位移。",
  }),
  connectorNotRunning: ({ connector }) => ({
    message: `该消费组属于 Sink 连接器 ${connector}，该连接器目前没有消费。`,
    remedy: "请检查连接器的状态，然后重启或恢复它。删除该消费组会重置连接器的消费位置。",
  }),
  noMembers: () => ({
    message: "消费组有积压，但没有活跃成员。",
    remedy:
      "请启动消费者；如不再需要，可删除该消费组。如果消费者总在某条消息上崩溃，可以跳过该消息。",
  }),
  topologyNotReady: () => ({
    message: "拓扑中有主题不存在或分区数不正确，因此未分配任何任务。",
    remedy: "请创建源主题。具体的主题和原因见应用日志。",
  }),
  replayPosition: () => ({
    message: "此组用于保存死信重投的进度，不需要成员。",
    remedy: "删除此组或回退其位移后，下次重投会再次发送这些消息。",
  }),
  largeBatch: ({ bytes }) => ({
    message: `下一个消息批次的大小为 ${bytes} 字节。`,
    remedy: "请为消费者分配足够的内存。",
  }),
  subjectConfigDropped: ({ settings }) => ({
    message: `该 Subject 的其他配置也会被删除：${settings}。`,
    remedy: "如需保留这些配置，请直接选择相同的兼容性级别。",
  }),
  outsideLog: ({ partition, wanted, taken }) => ({
    message: `${partition} 中没有位移 ${wanted}，将使用 ${taken}。`,
  }),
  ignoredConfig: ({ name, reason }) => ({ message: `${name} 不会生效。原因：${reason}` }),
  brokersDiffer: ({ name, values }) => ({
    message: `修改后，各 Broker 的 ${name} 不一致：${values}。每个 Broker 对其副本使用自己的值。`,
    remedy: "如需统一，请设置集群默认值，并移除各 Broker 的覆盖项。",
  }),
  defaultShadowed: ({ name, brokers, values }) => ({
    message: `Broker ${brokers} 覆盖了 ${name} 的集群默认值。修改后的值为：${values}。`,
    remedy: `如需让默认值全部生效，请移除 Broker ${brokers} 的覆盖项。`,
  }),
  brokersNotCompared: ({ brokers }) => ({
    message: `无法读取 Broker ${brokers} 的配置，其值可能不同。`,
    remedy: "请在所有 Broker 在线后再次检查。",
  }),
  internalTopic: ({ topic }, english) => ({
    message: `${topic} 是内部主题，删除其数据会影响集群。${english}`,
  }),
  keysMove: ({ after }) => ({
    message: `分区数变为 ${after}，同一个键的新消息可能写入其他分区。`,
    remedy: "如果同键消息的顺序很重要，请先让消费者读完。",
  }),
  incompletePreview: () => ({
    message: "部分 Broker 不可用，该主题的消息、消费组或生产者可能多于此处显示的数量。",
    remedy: "请恢复相关 Broker 以获得完整的预览。",
  }),
  replicationSlotRemains: ({ slot }) => ({
    message:
      `复制槽 ${slot} 仍留在 PostgreSQL 中。删除它之前，WAL 会一直保留，可能占满数据库磁盘。`,
    remedy:
      `如果没有其他连接器要使用它，请在删除连接器后执行 SELECT pg_drop_replication_slot('${slot}');`,
  }),
  isRead: ({ groups }) => ({
    message: `有 ${groups} 个活跃的消费组正在消费此主题。`,
    remedy: "如果这些消费者要改用其他主题，请先停止它们。",
  }),
  isWritten: ({ producers }) => ({
    message: `近期有 ${producers} 个生产者写入。`,
    remedy: "请先停止生产者，否则该主题可能被自动重新创建。",
  }),
};

export function useNoticeText(notice: Notice): { message: string; remedy: string | null } {
  const { language } = useSettings();
  const translation = language === "zh"
    ? CHINESE[notice.code]?.(notice.values, notice.message)
    : undefined;
  return {
    message: translation?.message ?? notice.message,
    remedy: translation?.remedy ?? notice.remedy,
  };
}
