/** Display names of consumer group and transaction states. */
import { useSettings } from "../settings.ts";

const CHINESE: Readonly<Record<string, string>> = {
  Stable: "稳定",
  Empty: "空闲",
  Dead: "已失效",
  Unknown: "未知",
  NotReady: "未就绪",
  PreparingRebalance: "准备重平衡",
  CompletingRebalance: "重平衡中",
  Assigning: "分配中",
  Reconciling: "协调中",
  Ongoing: "进行中",
  PrepareCommit: "提交中",
  PrepareAbort: "中止中",
  PrepareEpochFence: "隔离中",
  CompleteCommit: "已提交",
  CompleteAbort: "已中止",
};

/** Falls back to Kafka's name for the state, which is also the English label. */
export function useStateName(): (state: string) => string {
  const { language } = useSettings();
  return (state) => language === "zh" ? CHINESE[state] ?? state : state;
}
