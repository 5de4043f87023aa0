/** The menu items that export records, and the notice about the last export. */
import { type ReactNode, useState } from "react";
import type { ExportChoice, ExportGaps } from "../../data/export.ts";
import { RequestError } from "../../data/request.ts";
import { pluralize, texts } from "../../text.ts";
import type { MenuItem } from "../../ui/menu.tsx";
import { Callout, ErrorNotice } from "../../ui/notice.tsx";

const useText = texts({
  committed: (format: string) => `Export all as ${format}`,
  uncommitted: (format: string) => `Export as ${format}, including uncommitted`,
  blocked: (n: number) =>
    `The export stops at an open transaction in ${pluralize(n, "partition")}. ` +
    "To include later records, export with read_uncommitted or wait until it ends.",
  omitted: (n: number) =>
    `The export omits ${pluralize(n, "selected record")} (deleted or not committed).`,
}, {
  committed: (format: string) => `全部导出为 ${format}`,
  uncommitted: (format: string) => `导出并包含未提交消息（${format}）`,
  blocked: (n: number) =>
    `${n} 个分区中有未结束的事务，导出到该事务为止。如需之后的消息，请导出并包含未提交消息，或等待事务结束。`,
  omitted: (n: number) => `所选消息中有 ${n} 条已删除或未提交，未被导出。`,
});

const FORMATS = [["jsonl", "JSON Lines"], ["csv", "CSV"]] as const;
const ISOLATIONS = ["committed", "uncommitted"] as const;

export interface ExportMenu {
  readonly items: readonly MenuItem[];
  /** Null unless the last export failed or is incomplete. */
  readonly notice: ReactNode;
}

/** Without a `fixedIsolation`, the menu offers both isolation levels. */
export function useExportMenu(
  start: (choice: ExportChoice) => Promise<ExportGaps>,
  fixedIsolation?: ExportChoice["isolation"],
): ExportMenu {
  const text = useText();
  const [outcome, setOutcome] = useState<RequestError | ExportGaps | null>(null);
  const run = async (choice: ExportChoice) => {
    setOutcome(null);
    try {
      setOutcome(await start(choice));
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      setOutcome(error);
    }
  };
  const items = (fixedIsolation ? [fixedIsolation] : ISOLATIONS).flatMap((isolation) =>
    FORMATS.map(([format, name]): MenuItem => ({
      icon: "download",
      label: fixedIsolation ? name : text[isolation](name),
      onClick: () => void run({ format, isolation }),
    }))
  );
  if (outcome instanceof RequestError) return { items, notice: <ErrorNotice error={outcome} /> };
  const gaps = (["omitted", "blocked"] as const)
    .flatMap((kind) => outcome?.[kind] ? [text[kind](outcome[kind])] : []);
  return { items, notice: gaps.length === 0 ? null : <Callout>{gaps.join(" ")}</Callout> };
}
