/** Explains why the record list is empty. */
import type { ReactNode } from "react";
import { count } from "../../format.ts";
import { pluralize, texts } from "../../text.ts";
import { useUnavailableText } from "../../text/unavailable.ts";
import { Button } from "../../ui/button.tsx";
import { EmptyState } from "../../ui/notice.tsx";
import { clearFilters, type FilterProblem, hasRange } from "./filter.ts";
import type { Clause } from "./search_query.ts";
import type { RecordList } from "./use_record_list.ts";

const useText = texts({
  empty: "No records yet",
  emptyHint: "Produce one here, or with any Kafka client.",
  waiting: "Waiting for new records",
  noCommitted: "No committed records",
  committedHint: "read_committed hides aborted records and open transactions.",
  noneInRange: "No records in this range",
  rangeHint: "Change the start, the end time or the partitions.",
  noMatch: "No matching records",
  noMatchYet: "No matches so far",
  pausedHint: "The search has not reached the end. Select Continue to scan the rest.",
  scanned: (n: string) => `${pluralize(n, "record")} scanned for:`,
  withinRange: "Only the selected partitions, times and offsets were searched.",
  fieldHint: 'Field names and values are case-sensitive, and 17 differs from "17".',
  keyHint: "The whole key must match, in the selected key format.",
  maskHint: "Masked fields never match.",
  clearFilters: "Clear filters",
  text: "Text",
  key: "Exact key",
  regex: "Regular expression",
  field: "JSON field",
  header: "Header",
  tombstones: "Null value",
}, {
  empty: "暂无消息",
  emptyHint: "可以在这里生产消息，也可以使用任意 Kafka 客户端。",
  waiting: "等待新消息",
  noCommitted: "没有已提交的消息",
  committedHint: "read_committed 不显示已中止的消息和未结束的事务。",
  noneInRange: "此范围内没有消息",
  rangeHint: "请调整起点、结束时间或分区。",
  noMatch: "没有匹配的消息",
  noMatchYet: "暂未找到匹配的消息",
  pausedHint: "搜索尚未完成，点击“继续”扫描其余部分。",
  scanned: (n: string) => `已按以下条件扫描 ${n} 条消息：`,
  withinRange: "仅搜索了所选的分区、时间和位移范围。",
  fieldHint: '字段名和值区分大小写，且 17 不等于 "17"。',
  keyHint: "键须按所选的键格式完全匹配。",
  maskHint: "脱敏字段不参与匹配。",
  clearFilters: "清除筛选条件",
  text: "文本",
  key: "键完全匹配",
  regex: "正则表达式",
  field: "JSON 字段",
  header: "消息头",
  tombstones: "值为 null",
});

export const useProblemText = texts({
  title: "Invalid filter",
  partitions: "Enter partition numbers, such as 0, 2, 5-7.",
  offset: "Enter the offset as an integer, such as 1200.",
  start: "Enter the start time like 2026-12-31 18:05, or as Unix time in milliseconds.",
  end: "Enter the end time like 2026-12-31 18:05, or as Unix time in milliseconds.",
  endTooEarly: "The end time must be after the start time.",
  or: "OR is not supported. Use a regular expression, such as $.state matches paid|sent.",
  twoKeys: "A record has only one key. Remove one key: part, or use regex:a|b.",
  incomplete: "A condition has no value. Complete it, as in $.state == paid or header:trace.",
  tooLong: "The search is too long. Shorten it.",
}, {
  title: "筛选条件无效",
  partitions: "请输入分区号，例如 0, 2, 5-7。",
  offset: "位移须为整数，例如 1200。",
  start: "请按 2026-12-31 18:05 的格式输入起始时间，或输入 Unix 毫秒时间戳。",
  end: "请按 2026-12-31 18:05 的格式输入结束时间，或输入 Unix 毫秒时间戳。",
  endTooEarly: "结束时间必须晚于起始时间。",
  or: "不支持 OR。请使用正则表达式，例如 $.state matches paid|sent。",
  twoKeys: "一条消息只有一个键。请删除多余的 key: 条件，或使用 regex:a|b。",
  incomplete: "条件缺少值。请补全，例如 $.state == paid 或 header:trace。",
  tooLong: "搜索条件过长，请缩短。",
});

/** Shows how the query was understood. */
export function ClauseList({ clauses }: { readonly clauses: readonly Clause[] }) {
  const text = useText();
  return (
    <ul className="clause-list">
      {clauses.map((clause, i) => (
        <li key={i}>
          {text[clause.kind]}
          {"text" in clause && <code>{clause.text}</code>}
          {clause.kind === "header" && (
            <code>{clause.name}{clause.value !== undefined && `=${clause.value}`}</code>
          )}
        </li>
      ))}
    </ul>
  );
}

function ClearFilters() {
  return <Button onClick={clearFilters}>{useText().clearFilters}</Button>;
}

export function InvalidFilter({ problem }: { readonly problem: FilterProblem }) {
  const text = useProblemText();
  return (
    <EmptyState icon="warning" title={text.title} actions={<ClearFilters />}>
      <span role="alert">{text[problem]}</span>
    </EmptyState>
  );
}

interface NoRecordsProps {
  readonly list: RecordList;
  /** Whether the topic is known to have no offsets at all. */
  readonly isTopicEmpty: boolean;
  readonly produceButton: ReactNode;
}

export function NoRecords({ list, isTopicEmpty, produceButton }: NoRecordsProps) {
  const text = useText();
  const outage = useUnavailableText();
  const { isUnreadable, unavailable, isLive, found: { search } } = list;
  const filter = list.filter!;
  const isCommitted = filter.criteria.isolation === "committed";
  if (isUnreadable) {
    return (
      <EmptyState icon="warning" title={outage.unreadable}>
        {unavailable.length > 0 && outage.unreadableHint}
      </EmptyState>
    );
  }
  const explain = (title: string, hint: ReactNode) => (
    <EmptyState title={title} actions={<ClearFilters />}>{hint}</EmptyState>
  );
  if (search?.state === "paused") return explain(text.noMatchYet, text.pausedHint);
  if (search !== null && search.searchedRecords > 0 && filter.clauses.length > 0) {
    const has = (kind: Clause["kind"]) => filter.clauses.some((each) => each.kind === kind);
    const hints = [
      has("field") && text.fieldHint,
      has("key") && text.keyHint,
      hasRange(filter) && text.withinRange,
      isCommitted && text.committedHint,
      text.maskHint,
    ];
    return explain(
      text.noMatch,
      <>
        <p>{text.scanned(count(search.searchedRecords))}</p>
        <ClauseList clauses={filter.clauses} />
        <p>{hints.filter(Boolean).join(" ")}</p>
      </>,
    );
  }
  if (!isTopicEmpty && hasRange(filter)) {
    return explain(text.noneInRange, `${text.rangeHint} ${isCommitted ? text.committedHint : ""}`);
  }
  if (!isTopicEmpty && isCommitted) return explain(text.noCommitted, text.committedHint);
  return (
    <EmptyState
      icon={isLive ? "live" : "inbox"}
      title={isLive ? text.waiting : text.empty}
      actions={produceButton}
    >
      {text.emptyHint}
    </EmptyState>
  );
}
