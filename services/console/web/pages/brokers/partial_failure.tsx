/** The result of a change that the server applied to only some partitions. */
import type { Notice } from "../../../api/common.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { ServerNotice } from "../../ui/notice.tsx";

const useText = texts(
  { title: "Some partitions were not changed", done: "OK" },
  { title: "部分分区未能变更", done: "确定" },
);

/** The response has status 200, and reports the other partitions in a warning with one of these codes. */
const FAILURE_CODES = ["electionsFailed", "cancelFailed"];

export function failureIn(warnings: readonly Notice[]): Notice | null {
  return warnings.find(({ code }) => FAILURE_CODES.includes(code)) ?? null;
}

interface PartialFailureProps {
  readonly failure: Notice;
  readonly onClose: () => void;
}

export function PartialFailure({ failure, onClose }: PartialFailureProps) {
  const text = useText();
  return (
    <Dialog
      title={text.title}
      onClose={onClose}
      footer={<Button onClick={onClose}>{text.done}</Button>}
    >
      <ServerNotice notice={failure} />
    </Dialog>
  );
}
