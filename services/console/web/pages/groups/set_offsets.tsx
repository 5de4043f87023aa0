/**
 * Where a group is to go on. What the preview shows is what is sent: the very offsets, each only if the group
 * is still where it was.
 */
import { useMemo, useState } from "react";
import type { GroupDetails, OffsetsSet, OffsetTarget, SetOffsets } from "../../../api/groups.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { path } from "../../data/request.ts";
import { count } from "../../format.ts";
import { useSettings } from "../../settings.ts";
import { counted, texts } from "../../text.ts";
import { parseTime, zoneLabel } from "../../time.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { SelectField, TextField } from "../../ui/field.tsx";
import { Notice } from "../../ui/notice.tsx";
import { say } from "../../ui/said.tsx";
import { parsePartitions } from "../messages/filter.ts";

const useText = texts({
  title: (id: string) => `Where ${id} goes on`,
  to: "Go on",
  earliest: "at the beginning",
  latest: "at the end, with what comes next",
  time: "at a time",
  offset: "at an offset",
  shift: "some records further, or back",
  topic: "In",
  allTopics: "all topics",
  partitions: "Partitions",
  allPartitions: "all",
  wrongPartitions: "Numbers, such as 0, 2, 5-7",
  timeHint: (zone: string) => `Such as 2026-12-31 18:05, in ${zone}`,
  offsetLabel: "Offset",
  shiftLabel: "Records",
  shiftHint: "With a minus it goes back: -100",
  set: "Set",
  active: "Stop the consumers of this group first: as long as they run, they overwrite this.",
  topicColumn: "Topic",
  partitionColumn: "Partition",
  before: "Now",
  after: "Then",
  lag: "Then behind",
  done: (n: number) => `${counted(n, "partition")} set.`,
}, {
  title: (id: string) => `${id} 从哪里继续`,
  to: "继续位置",
  earliest: "从头开始",
  latest: "从末尾开始，只读新消息",
  time: "指定时间",
  offset: "指定位移",
  shift: "向前或向后移动若干条",
  topic: "范围",
  allTopics: "全部主题",
  partitions: "分区",
  allPartitions: "全部",
  wrongPartitions: "请输入编号，例如 0, 2, 5-7",
  timeHint: (zone: string) => `例如 2026-12-31 18:05，时区 ${zone}`,
  offsetLabel: "位移",
  shiftLabel: "记录数",
  shiftHint: "负数表示回退，例如 -100",
  set: "设置",
  active: "请先停止该消费组的消费者：它们运行时会覆盖这里的设置。",
  topicColumn: "主题",
  partitionColumn: "分区",
  before: "当前",
  after: "修改后",
  lag: "修改后积压",
  done: (n: number) => `已设置 ${n} 个分区。`,
});

const WAYS = ["earliest", "latest", "time", "offset", "shift"] as const;
type Way = typeof WAYS[number];

interface Written {
  readonly way: Way;
  readonly value: string;
  /** Empty for all. */
  readonly topic: string;
  readonly partitions: string;
}

/** What the API is to be asked; null while something is missing. */
function targetOf({ way, value, topic, partitions }: Written, zone: string): OffsetTarget | null {
  const numbers = parsePartitions(partitions);
  if (numbers === null) return null;
  const where = {
    ...(topic === "" ? {} : { topic }),
    ...(numbers.length === 0 ? {} : { partitions: numbers }),
  };
  const number = value.replaceAll(",", "").trim();
  if (way === "time") {
    const timestamp = parseTime(value, zone);
    return timestamp === null ? null : { to: way, ...where, timestamp };
  }
  if (way === "offset") {
    return /^\d{1,19}$/.test(number) ? { to: way, ...where, offset: number } : null;
  }
  if (way === "shift") {
    return /^[+-]?\d{1,18}$/.test(number)
      ? { to: way, ...where, by: number.replace("+", "") }
      : null;
  }
  return { to: way, ...where };
}

type Planned = OffsetsSet["partitions"];

/** The very offsets that a plan has shown. */
function exactly(partitions: Planned): OffsetTarget[] {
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
    <div className="scrolls">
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
              <td className="end muted">{before === null ? "–" : count(before)}</td>
              <td className="end">{count(after)}</td>
              <td className="end">{count(lag)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

interface SetGroupOffsetsProps {
  readonly group: GroupDetails;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

interface ResetFormProps {
  readonly group: GroupDetails;
  readonly written: Written;
  readonly onChange: (written: Written) => void;
}

function ResetForm({ group, written, onChange }: ResetFormProps) {
  const text = useText();
  const { zone } = useSettings();
  const change = (change: Partial<Written>) => onChange({ ...written, ...change });
  const { way, value, topic, partitions } = written;
  const topics = [...new Set(group.partitions.map(({ topic }) => topic))].sort();
  return (
    <>
      {group.memberDetails.length > 0 && <Notice>{text.active}</Notice>}
      <div className="columns">
        <SelectField<Way>
          label={text.to}
          value={way}
          choices={WAYS.map((value) => ({ value, label: text[value] }))}
          onChange={(way) => change({ way, value: "" })}
        />
        {way === "time" && (
          <TextField
            label={text.time}
            hint={text.timeHint(zoneLabel(zone))}
            value={value}
            onChange={(value) => change({ value })}
          />
        )}
        {way === "offset" && (
          <TextField
            label={text.offsetLabel}
            inputMode="numeric"
            value={value}
            onChange={(value) => change({ value })}
          />
        )}
        {way === "shift" && (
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
          error={parsePartitions(partitions) === null ? text.wrongPartitions : undefined}
          value={partitions}
          onChange={(partitions) => change({ partitions })}
        />
      </div>
    </>
  );
}

export function SetGroupOffsets({ group, onClose, onDone }: SetGroupOffsetsProps) {
  const text = useText();
  const { zone } = useSettings();
  const [written, setWritten] = useState<Written>({
    way: "earliest",
    value: "",
    topic: "",
    partitions: "",
  });
  const target = targetOf(written, zone);
  const url = path("groups", group.groupId, "offsets");
  const asked: Change[] | null = target && [{
    method: "POST",
    path: url,
    body: { targets: [target] } satisfies SetOffsets,
  }];
  const plan = usePlan<OffsetsSet>(asked);
  const planned = plan.outcomes?.[0].answer?.partitions;
  const changes = useMemo(
    () => planned && [{ method: "POST" as const, path: url, body: { targets: exactly(planned) } }],
    [planned],
  );
  return (
    <ChangeDialog
      title={text.title(group.groupId)}
      isWide
      changes={changes ?? null}
      plan={plan}
      action={text.set}
      canApply={([{ partitions }]) => partitions.length > 0}
      onClose={onClose}
      onDone={([{ partitions }]) => {
        say(text.done(partitions.length));
        onDone();
      }}
      form={<ResetForm group={group} written={written} onChange={setWritten} />}
    >
      {([{ partitions }]) => <Preview partitions={partitions} />}
    </ChangeDialog>
  );
}
