/** Translations of the notices about share groups. */
import type { Translation } from "./notices.ts";

const HUNG_HANDLER =
  "如果处理函数已挂起，请重启该消费者，并限制每条消息的处理时间（takhin/queue 的 jobTimeoutMs）。";

export const CHINESE_SHARE_PROBLEMS: Readonly<Record<string, Translation>> = {
  jobsOverdue: ({ minutes, isIdle }) => ({
    message: `延迟任务已逾期 ${minutes} 分钟，因为没有消费者${isIdle ? "在运行" : "转发它们"}。`,
    remedy: isIdle
      ? "请启动消费者。只有消费者会将到期任务移入队列。"
      : "请检查消费者的日志，以及它们对 .takhin-delayed 主题和消费组的 ACL。",
  }),
  delayedJobs: ({ queue, jobs, effect }) => ({
    message: `队列 ${queue} 的${jobs ? ` ${jobs} 个` : "未知数量的"}延迟任务` + {
      discarded: "将被丢弃，不再运行。",
      atRisk: "可能被丢弃，除非保留不受限且 cleanup.policy 为 delete。",
      kept: "会在重新创建该主题后运行，除非同时删除其 .takhin-delayed 主题。",
    }[effect],
  }),
  windowBlocked: ({ limit }) => ({
    message: `一条未完成的消息阻塞了在途窗口（${limit} 条），新消息无法投递。`,
    remedy: `${HUNG_HANDLER}为该组设置 takhin.share.retry.backoff.ms 后，后续消息可以越过慢消息。`,
  }),
  windowFull: ({ limit }) => ({
    message: `在途窗口中的 ${limit} 条消息均未完成，新消息无法投递。`,
    remedy:
      "请排查失败或延迟的原因。如果这些消息正在处理中，请调大该组的 share.partition.max.record.locks。",
  }),
  recordsFailing: () => ({
    message: "有消息多次处理失败，正在重试。",
    remedy: "请在消费者日志中查找处理错误、崩溃或锁过期。",
  }),
  slowRecord: ({ seconds }) => ({
    message: `消费者持有的一条消息已超过 ${seconds} 秒未完成。`,
    remedy: HUNG_HANDLER,
  }),
  notFetching: ({ seconds }) => ({
    message: `消息已等待超过 ${seconds} 秒，但分配到的消费者没有拉取。`,
    remedy: "如果消费者繁忙，请增加消费者或提高并发数；否则请查看其日志。",
  }),
  deadLettersFailing: ({ cause, topic, setting }) => ({
    message: "死信未能写入。写入成功之前，相应消息会一直占用在途窗口。",
    remedy: cause === undefined
      ? "请检查死信主题的 ISR、ACL 和加密配置。原因详见分区 Leader 的日志。"
      : `请${cause === "missingTopic" ? "创建" : "修改"}主题 ${topic}，设置 ${setting}。`,
  }),
  discardsRecords: ({ limit }) => ({
    message: `该组没有死信主题，被拒绝或失败 ${limit} 次的消息会被丢弃。`,
    remedy: "请调用 takhin/queue 的 setup()，或设置该组的 errors.deadletterqueue.topic.name。",
  }),
  deadLettersWithoutCopy: () => ({
    message: "死信不含原消息的副本，原消息过期删除后将无法重投。",
    remedy: "请为该组设置 errors.deadletterqueue.copy.record.enable=true。",
  }),
};
