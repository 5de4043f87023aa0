/** The form field for a replication throttle, and the dialog that changes the current one. */
import { useState } from "react";
import { parseBytes } from "../../../../../lib/text/units.ts";
import type { ReassignmentThrottleSet } from "../../../api/reassignments.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { bytes } from "../../format.ts";
import { texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { TextField } from "../../ui/field.tsx";
import { showToast } from "../../ui/toast.tsx";

const useText = texts({
  label: "Throttle (optional)",
  hint: "Limits the copy rate of each broker, such as 50 MB/s. Leave it empty for no limit.",
  invalid: "Enter a rate of at least 1 KB/s, such as 50 MB/s.",
  none: "no limit",
  title: "Change the throttle",
  action: "Change throttle",
  preview: (before: string, after: string) => `The throttle changes from ${before} to ${after}.`,
  done: "Throttle changed.",
}, {
  label: "限速（可选）",
  hint: "限制每个 Broker 的复制速率，例如 50 MB/s。留空表示不限速。",
  invalid: "请输入不低于 1 KB/s 的速率，例如 50 MB/s。",
  none: "不限速",
  title: "修改限速",
  action: "修改限速",
  preview: (before: string, after: string) => `限速将从 ${before} 改为 ${after}。`,
  done: "限速已修改。",
});

/** The API's minimum. Importing it would add the API's schemas to the bundle. */
const BYTES_PER_SECOND_MIN = 1_000;

export const byteRate = (bytesPerSecond: number): string => `${bytes(bytesPerSecond)}/s`;

/** Returns bytes per second, null for no throttle, or undefined if the input is invalid. */
export function parseThrottle(input: string): number | null | undefined {
  if (input.trim() === "") return null;
  const rate = parseBytes(input.trim().replace(/\s*\/\s*(s|秒)$/i, ""));
  return rate !== null && rate >= BYTES_PER_SECOND_MIN ? rate : undefined;
}

interface ThrottleFieldProps {
  readonly value: string;
  readonly onChange: (value: string) => void;
}

export function ThrottleField({ value, onChange }: ThrottleFieldProps) {
  const text = useText();
  const error = parseThrottle(value) === undefined ? text.invalid : undefined;
  return (
    <TextField
      label={text.label}
      hint={text.hint}
      error={error}
      value={value}
      onChange={onChange}
    />
  );
}

interface ChangeThrottleProps {
  readonly current: number | null;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function ChangeThrottle({ current, onClose, onDone }: ChangeThrottleProps) {
  const text = useText();
  const [input, setInput] = useState(current === null ? "" : byteRate(current));
  const throttleBytesPerSecond = parseThrottle(input);
  const changes: Change[] | null = throttleBytesPerSecond === undefined
    ? null
    : [{ method: "PUT", path: "reassignments/throttle", body: { throttleBytesPerSecond } }];
  const plan = usePlan<ReassignmentThrottleSet>(changes);
  const format = (rate: number | null) => rate === null ? text.none : byteRate(rate);
  return (
    <ChangeDialog
      title={text.title}
      changes={changes}
      plan={plan}
      action={text.action}
      canApply={([{ before, after }]) => before !== after}
      form={<ThrottleField value={input} onChange={setInput} />}
      onClose={onClose}
      onDone={() => {
        showToast(text.done);
        onDone();
      }}
    >
      {([{ before, after }]) => <p>{text.preview(format(before), format(after))}</p>}
    </ChangeDialog>
  );
}
