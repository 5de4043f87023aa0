/**
 * Resets a group's offsets. The request contains exactly the previewed offsets, and each applies
 * only if the committed offset has not changed since the preview.
 */
import { useMemo, useState } from "react";
import type { GroupDetails, OffsetsSet, OffsetTarget, SetOffsets } from "../../../api/groups.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { count } from "../../format.ts";
import { useSettings } from "../../settings.ts";
import { pluralize, texts } from "../../text.ts";
import { parseTime, zoneLabel } from "../../time.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { SelectField, TextField } from "../../ui/field.tsx";
import { Callout } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";
import { parsePartitions } from "../records/filter.ts";

const useText = texts({
  title: (id: string) => `Reset offsets for ${id}`,
  resetTo: "Reset to",
  earliest: "Earliest",
  latest: "Latest",
  time: "Timestamp",
  offset: "Specific offset",
  shift: "Shift by",
  topic: "Topic",
  allTopics: "All topics",
  partitions: "Partitions",
  allPartitions: "All",
  invalidPartitions: "Enter partition numbers, such as 0, 2, 5-7",
  timeHint: (zone: string) => `For example, 2026-12-31 18:05 (${zone})`,
  offsetLabel: "Offset",
  shiftLabel: "Records",
  shiftHint: "Use a negative number to rewind, such as -100",
  reset: "Reset",
  skipTitle: (id: string) => `Skip a record for ${id}`,
  skipDescription: (name: string, offset: string) =>
    `The group will not process offset ${offset} of ${name}. The record stays in the topic.`,
  skip: "Skip record",
  moved: "The group's offset has changed, so there is nothing to skip here.",
  active: "Stop the group's consumers first, or they would overwrite the new offsets. The " +
    "preview appears once they have left the group.",
  members: (names: string) => `Active members: ${names}`,
  skipped: "Record skipped. Start the consumers again.",
  share: "A reset discards the acknowledgements and delivery counts of these partitions.",
  topicColumn: "Topic",
  partitionColumn: "Partition",
  before: "Current",
  after: "New",
  lag: "New lag",
  done: (n: number) => `Offsets reset for ${pluralize(n, "partition")}.`,
}, {
  title: (id: string) => `重置 ${id} 的消费位移`,
  resetTo: "重置到",
  earliest: "最早位移",
  latest: "最新位移",
  time: "指定时间",
  offset: "指定位移",
  shift: "按条数偏移",
  topic: "主题",
  allTopics: "全部主题",
  partitions: "分区",
  allPartitions: "全部",
  invalidPartitions: "请输入分区号，例如 0, 2, 5-7",
  timeHint: (zone: string) => `例如 2026-12-31 18:05（${zone}）`,
  offsetLabel: "位移",
  shiftLabel: "消息数",
  shiftHint: "负数表示回退，例如 -100",
  reset: "重置",
  skipTitle: (id: string) => `为 ${id} 跳过一条消息`,
  skipDescription: (name: string, offset: string) =>
    `该消费组将不再处理 ${name} 中位移为 ${offset} 的消息，消息仍保留在主题中。`,
  skip: "跳过消息",
  moved: "消费组的位移已变化，无需再跳过这条消息。",
  active: "请先停止该组的消费者，否则它们会覆盖新的位移。消费者全部退出后，预览会自动显示。",
  members: (names: string) => `活跃成员：${names}`,
  skipped: "消息已跳过，请重新启动消费者。",
  share: "重置会清除这些分区的确认状态和投递次数。",
  topicColumn: "主题",
  partitionColumn: "分区",
  before: "当前",
  after: "重置后",
  lag: "重置后积压",
  done: (n: number) => `已重置 ${n} 个分区的位移。`,
});

const STRATEGIES = ["earliest", "latest", "time", "offset", "shift"] as const;
type Strategy = typeof STRATEGIES[number];

interface ResetInput {
  readonly strategy: Strategy;
  readonly value: string;
  /** Empty for all topics. */
  readonly topic: string;
  readonly partitions: string;
}

/** Returns the reset target for the API, or null if the form is incomplete. */
function targetOf(
  { strategy, value, topic, partitions }: ResetInput,
  zone: string,
): OffsetTarget | null {
  const numbers = parsePartitions(partitions);
  if (numbers === null) return null;
  const where = {
    ...(topic === "" ? {} : { topic }),
    ...(numbers.length === 0 ? {} : { partitions: numbers }),
  };
  const number = value.replaceAll(",", "").trim();
  if (strategy === "time") {
    const timestamp = parseTime(value, zone);
    return timestamp === null ? null : { to: strategy, ...where, timestamp };
  }
  if (strategy === "offset") {
    return /^\d{1,19}$/.test(number) ? { to: strategy, ...where, offset: number } : null;
  }
  if (strategy === "shift") {
    return /^[+-]?\d{1,18}$/.test(number)
      ? { to: strategy, ...where, by: number.replace("+", "") }
      : null;
  }
  return { to: strategy, ...where };
}

type Planned = OffsetsSet["partitions"];

/** Returns targets for exactly the offsets that the preview showed. */
function previewedTargets(partitions: Planned): OffsetTarget[] {
  return partitions.map(({ topic, partition, before, after }) => ({
    to: "offset",
    topic,
    partitions: [partition],
    offset: after,
    ifCommitted: before,
  }));
}

function Preview({ partitions }: { readonly partitions: Planned }) {
  const text = useText();
  return (
    <div className="scrollable">
      <table className="changes">
        <thead>
          <tr>
            <th>{text.topicColumn}</th>
            <th className="end">{text.partitionColumn}</th>
            <th className="end">{text.before}</th>
            <th className="end">{text.after}</th>
            <th className="end">{text.lag}</th>
          </tr>
        </thead>
        <tbody>
          {partitions.map(({ topic, partition, before, after, lag }) => (
            <tr key={`${topic}-${partition}`}>
              <td>{topic}</td>
              <td className="end">{partition}</td>
              <td className="end muted">{before ?? "–"}</td>
              <td className="end">{after}</td>
              <td className="end">{count(lag)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

export interface SkippedRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: string;
}

function initialInput(skipped: SkippedRecord | undefined): ResetInput {
  if (skipped === undefined) return { strategy: "earliest", value: "", topic: "", partitions: "" };
  const { topic, partition, offset } = skipped;
  return { strategy: "offset", value: `${BigInt(offset) + 1n}`, topic, partitions: `${partition}` };
}

/** Consumers may get past the record while they stop. Skipping it would then rewind the group. */
function isNextRecord({ partitions }: GroupDetails, skipped: SkippedRecord): boolean {
  return partitions.some(({ topic, partition, nextRecord }) =>
    topic === skipped.topic && partition === skipped.partition && nextRecord === skipped.offset
  );
}

/** At most this many members are named. */
const MEMBERS_MAX = 5;

function ActiveMembers({ group }: { readonly group: GroupDetails }) {
  const text = useText();
  const names = [...new Set(group.memberDetails.map((each) => `${each.clientId} (${each.host})`))];
  if (names.length === 0) return null;
  const listed = names.slice(0, MEMBERS_MAX).join(", ") + (names.length > MEMBERS_MAX ? ", …" : "");
  return (
    <Callout>
      <div>{text.active}</div>
      <div className="muted">{text.members(listed)}</div>
    </Callout>
  );
}

interface ResetOffsetsProps {
  readonly group: GroupDetails;
  /** Prefills the form with the offset after this record. */
  readonly skipped?: SkippedRecord;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

interface ResetFormProps {
  readonly group: GroupDetails;
  readonly input: ResetInput;
  readonly onChange: (input: ResetInput) => void;
}

function ResetForm({ group, input, onChange }: ResetFormProps) {
  const text = useText();
  const { zone } = useSettings();
  const change = (change: Partial<ResetInput>) => onChange({ ...input, ...change });
  const { strategy, value, topic, partitions } = input;
  const topics = [...new Set(group.partitions.map(({ topic }) => topic))].sort();
  return (
    <>
      <ActiveMembers group={group} />
      <div className="columns">
        <SelectField<Strategy>
          label={text.resetTo}
          value={strategy}
          choices={STRATEGIES.map((value) => ({ value, label: text[value] }))}
          onChange={(strategy) => change({ strategy, value: "" })}
        />
        {strategy === "time" && (
          <TextField
            label={text.time}
            hint={text.timeHint(zoneLabel(zone))}
            value={value}
            onChange={(value) => change({ value })}
          />
        )}
        {strategy === "offset" && (
          <TextField
            label={text.offsetLabel}
            inputMode="numeric"
            value={value}
            onChange={(value) => change({ value })}
          />
        )}
        {strategy === "shift" && (
          <TextField
            label={text.shiftLabel}
            hint={text.shiftHint}
            value={value}
            onChange={(value) => change({ value })}
          />
        )}
      </div>
      <div className="columns">
        <SelectField
          label={text.topic}
          value={topic}
          choices={[
            { value: "", label: text.allTopics },
            ...topics.map((value) => ({ value, label: value })),
          ]}
          onChange={(topic) => change({ topic })}
        />
        <TextField
          label={text.partitions}
          placeholder={text.allPartitions}
          error={parsePartitions(partitions) === null ? text.invalidPartitions : undefined}
          value={partitions}
          onChange={(partitions) => change({ partitions })}
        />
      </div>
    </>
  );
}

export function ResetOffsets({ group, skipped, onClose, onDone }: ResetOffsetsProps) {
  const text = useText();
  const { zone } = useSettings();
  const [edited, setInput] = useState<ResetInput | null>(null);
  const input = edited ?? initialInput(skipped);
  // Once the user edits the form, it is an ordinary reset.
  const skip = edited === null ? skipped : undefined;
  const hasMoved = skip !== undefined && !isNextRecord(group, skip);
  const target = group.memberDetails.length > 0 || hasMoved ? null : targetOf(input, zone);
  const url = path("groups", group.groupId, "offsets");
  const requested: Change[] | null = target && [{
    method: "POST",
    path: url,
    body: { targets: [target] } satisfies SetOffsets,
  }];
  const plan = usePlan<OffsetsSet>(requested);
  const planned = plan.outcomes?.[0].response?.partitions;
  const changes = useMemo(
    () =>
      planned &&
      [{ method: "POST" as const, path: url, body: { targets: previewedTargets(planned) } }],
    [planned],
  );
  return (
    <ChangeDialog
      title={(skip ? text.skipTitle : text.title)(group.groupId)}
      description={skip
        ? text.skipDescription(`${skip.topic}-${skip.partition}`, skip.offset)
        : group.share && text.share}
      isWide
      changes={changes ?? null}
      plan={plan}
      action={skip ? text.skip : text.reset}
      canApply={([{ partitions }]) => partitions.length > 0}
      onClose={onClose}
      onDone={([{ partitions }]) => {
        showToast(skip ? text.skipped : text.done(partitions.length));
        onDone();
      }}
      form={
        <>
          {hasMoved && <Callout>{text.moved}</Callout>}
          <ResetForm group={group} input={input} onChange={setInput} />
        </>
      }
    >
      {([{ partitions }]) => <Preview partitions={partitions} />}
    </ChangeDialog>
  );
}
