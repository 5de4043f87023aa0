/** The differences between two versions of a subject, in one column. */
import { useMemo, useState } from "react";
import type { Schema } from "../../data/schemas.ts";
import { pluralize, texts } from "../../text.ts";
import { Callout } from "../../ui/notice.tsx";
import { diffLines, type Hunk } from "./diff_lines.ts";
import { readableText } from "./parts.tsx";

const useText = texts({
  summary: (from: number, to: number, added: number, removed: number) =>
    `From version ${from} to version ${to}: ${pluralize(added, "line")} added, ${removed} removed`,
  same: "These versions have the same schema and references.",
  tooLarge: "These versions differ in too many lines to compare. Open each one separately.",
  unfold: (n: number) => `Show ${pluralize(n, "unchanged line")}`,
  added: "Added:",
  removed: "Removed:",
}, {
  summary: (from: number, to: number, added: number, removed: number) =>
    `从版本 ${from} 到版本 ${to}：新增 ${added} 行，删除 ${removed} 行`,
  same: "这两个版本的 Schema 和引用完全相同。",
  tooLarge: "这两个版本的差异过多，无法比较。请分别查看。",
  unfold: (n: number) => `显示 ${n} 行未变更内容`,
  added: "新增：",
  removed: "删除：",
});

/** References are compared too, because a version may change nothing else. */
function comparedText(schema: Schema): string {
  const references = (schema.references ?? [])
    .map(({ name, subject, version }) => `// ${name} → ${subject} v${version}`);
  return [...references, readableText(schema)].join("\n");
}

function Lines({ hunk: { kind, lines } }: { readonly hunk: Hunk }) {
  const text = useText();
  const [isUnfolded, setUnfolded] = useState(false);
  if (kind === "folded" && !isUnfolded) {
    return (
      <button type="button" className="diff-fold" onClick={() => setUnfolded(true)}>
        {text.unfold(lines.length)}
      </button>
    );
  }
  if (kind === "same" || kind === "folded") {
    return lines.length > 0 && <div className="diff-same">{`${lines.join("\n")}\n`}</div>;
  }
  const Change = kind === "added" ? "ins" : "del";
  return (
    <Change>
      <span className="hidden-text">{text[kind]}</span>
      {lines.map((line, i) => <span key={i} className="diff-line">{line || " "}</span>)}
    </Change>
  );
}

export function SchemaDiff({ from, to }: { readonly from: Schema; readonly to: Schema }) {
  const text = useText();
  const hunks = useMemo(() => diffLines(comparedText(from), comparedText(to)), [from, to]);
  if (hunks === null) return <Callout>{text.tooLarge}</Callout>;
  const [added, removed] = ["added", "removed"].map((kind) =>
    hunks.reduce((sum, hunk) => sum + (hunk.kind === kind ? hunk.lines.length : 0), 0)
  );
  if (added + removed === 0) return <p className="muted">{text.same}</p>;
  return (
    <div className="stack-small">
      <p className="muted">{text.summary(from.version, to.version, added, removed)}</p>
      <div className="code mono diff" key={`${from.version} ${to.version}`}>
        {hunks.map((hunk, i) => <Lines key={i} hunk={hunk} />)}
      </div>
    </div>
  );
}
