/** Strings and formatting for values that are unknown or incomplete during an outage. */
import { count } from "../format.ts";
import { pluralize, texts } from "../text.ts";

/** A notice names at most this many partitions or brokers. */
const LISTED_MAX = 20;

function formatList(items: readonly (number | string)[]): string {
  return items.slice(0, LISTED_MAX).join(", ") + (items.length > LISTED_MAX ? ", …" : "");
}

const isAre = (n: number) => n === 1 ? "is" : "are";
const brokers = (ids: readonly number[]) =>
  `${ids.length === 1 ? "broker" : "brokers"} ${formatList(ids)}`;

export const useUnavailableText = texts({
  atLeast: (value: string) => `at least ${value}`,
  unavailable: "unavailable",
  noController: "There is no active controller. The quorum may be lost.",
  brokersDown: (ids: readonly number[]) =>
    `${ids.length === 1 ? "Broker" : "Brokers"} ${formatList(ids)} ${isAre(ids.length)} offline.`,
  partitionCount: (n: number) =>
    `${pluralize(n, "partition")} ${isAre(n)} unavailable, so counts and lists may be incomplete.`,
  partitions: (indexes: readonly number[]) =>
    indexes.length === 1
      ? `Partition ${indexes[0]} is unavailable. Its records are not shown.`
      : `Partitions ${formatList(indexes)} are unavailable. Their records are not shown.`,
  unreadable: "Records cannot be read right now",
  unreadableHint: "The unavailable partitions may contain records.",
  lag: (partitions: readonly string[]) =>
    `Lag is unknown for unavailable partitions: ${formatList(partitions)}.`,
  lagUnknown: "Lag unknown",
  someLagUnknown: "The lag of some groups is unknown.",
  list: (ids: readonly number[]) => `This list is incomplete: no data from ${brokers(ids)}.`,
  usage: "Some brokers are unavailable, so there may be other consumers or producers.",
  reload: "Reload",
  viewBrokers: "View brokers",
}, {
  atLeast: (value: string) => `至少 ${value}`,
  unavailable: "不可用",
  noController: "没有活跃的 Controller，可能已失去多数派。",
  brokersDown: (ids: readonly number[]) => `Broker ${formatList(ids)} 已离线。`,
  partitionCount: (n: number) => `${count(n)} 个分区不可用，数量和列表可能不完整。`,
  partitions: (indexes: readonly number[]) =>
    `分区 ${formatList(indexes)} 不可用，其中的消息未显示。`,
  unreadable: "暂时无法读取消息",
  unreadableHint: "不可用的分区中可能有消息。",
  lag: (partitions: readonly string[]) => `以下分区不可用，积压未知：${formatList(partitions)}。`,
  lagUnknown: "积压未知",
  someLagUnknown: "部分消费组的积压未知。",
  list: (ids: readonly number[]) => `此列表不完整：缺少 Broker ${formatList(ids)} 的数据。`,
  usage: "部分 Broker 不可用，可能还有其他消费者或生产者。",
  reload: "重新加载",
  viewBrokers: "查看 Broker",
});

/** Formats a total: "–" if it is null, and "at least 200" if any parts are `missing`. */
export type FormatTotal = (
  value: number | null,
  missing: readonly unknown[],
  format?: (value: number) => string,
) => string;

export function useTotal(): FormatTotal {
  const { atLeast } = useUnavailableText();
  return (value, missing, format = count) => {
    if (value === null) return "–";
    return missing.length > 0 ? atLeast(format(value)) : format(value);
  };
}
