/** Shows a topic's mirror state, and why the topic is read-only. */
import type { TopicMirror } from "../../../api/mirror.ts";
import { useMirrorText } from "../../text/mirror.ts";
import { Callout } from "../../ui/notice.tsx";

interface MirrorProps {
  readonly mirror: TopicMirror;
}

const TAG_KINDS = {
  mirroring: "accent",
  failed: "bad",
  sealed: "warn",
  promoted: undefined,
  "rolled-back": "warn",
} as const;

export function MirrorTag({ mirror: { state } }: MirrorProps) {
  return <span className="tag" data-kind={TAG_KINDS[state]}>{useMirrorText()[state]}</span>;
}

export function MirrorNotice({ mirror: { state, reason, unverified, skipped } }: MirrorProps) {
  const text = useMirrorText();
  if (state === "promoted") return null;
  return (
    <div className="bar">
      <Callout kind={state === "failed" ? "bad" : "warn"}>
        <div>{text[`${state}Hint`]}</div>
        {reason !== null && <div>{text.cause(reason)}</div>}
        {unverified !== null && <div>{text.unverified(unverified)}</div>}
        {skipped !== null && <div>{text.skipped(skipped)}</div>}
      </Callout>
    </div>
  );
}
