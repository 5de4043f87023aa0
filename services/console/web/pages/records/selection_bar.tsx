/** The selected records, and the actions on them. */
import { useMemo, useState } from "react";
import type { Record } from "../../../api/records.ts";
import { exportText, exportTopic } from "../../data/export.ts";
import { RequestError } from "../../data/request.ts";
import { count } from "../../format.ts";
import { useRoute } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { copyText } from "../../ui/copy.ts";
import { Menu } from "../../ui/menu.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";
import { useExportMenu } from "./export_menu.tsx";
import {
  changeSelection,
  type FilterInput,
  recordKey,
  SELECTED_MAX,
  selectedRange,
  selectionOf,
} from "./filter.ts";

const useText = texts({
  selected: (n: number) => `${count(n)} selected`,
  limit: (n: number) => `You can select up to ${count(n)} records. Use a search for more.`,
  marker: "Transaction markers cannot be selected.",
  copy: "Copy",
  export: "Export",
  replay: "Replay…",
  clear: "Clear selection",
  copied: (n: number) => `${pluralize(n, "record")} copied as JSON Lines.`,
  copiedSome: (n: number, all: number) =>
    `Only ${count(n)} of ${
      count(all)
    } records copied. The others were deleted or are not committed.`,
  missing: "Not copied: these records were deleted or are not committed.",
  tooLarge: "Not copied: the records are too large for the clipboard. Export them instead.",
  notCopied: "Not copied: the browser denied access to the clipboard. Retry, or export them.",
}, {
  selected: (n: number) => `已选择 ${count(n)} 条`,
  limit: (n: number) => `最多可选择 ${count(n)} 条消息。如需更多，请使用搜索。`,
  marker: "无法选择事务标记。",
  copy: "复制",
  export: "导出",
  replay: "重新投递…",
  clear: "取消选择",
  copied: (n: number) => `已以 JSON Lines 格式复制 ${count(n)} 条消息。`,
  copiedSome: (n: number, all: number) =>
    `仅复制了 ${count(all)} 条中的 ${count(n)} 条，其余消息已删除或未提交。`,
  missing: "未复制：这些消息已删除或未提交。",
  tooLarge: "未复制：消息过大，无法放入剪贴板。请改用导出。",
  notCopied: "未复制：浏览器拒绝访问剪贴板。请重试或导出。",
});

const COPIED_LENGTH_MAX = 16 * 1024 * 1024;

/** The grid's selection props. The selection is stored in the URL. */
export function useSelection(rows: readonly Record[]) {
  const text = useText();
  const { query } = useRoute();
  const selected = useMemo(() => selectionOf(query), [query.get("selected")]);
  const onSelect = (requested: ReadonlySet<string>) => {
    const markers = new Set(rows.filter(({ control }) => control !== null).map(recordKey));
    const keys = [...requested].filter((key) => !markers.has(key));
    const kept = keys.slice(0, SELECTED_MAX);
    if (kept.length !== selected.size || kept.some((key) => !selected.has(key))) {
      if (keys.length > kept.length) showToast(text.limit(SELECTED_MAX));
      return changeSelection(kept);
    }
    // If some rows cannot be selected, the header's checkbox stays unchecked but must still toggle.
    if (requested.size === rows.length && kept.length > 0) return changeSelection([]);
    showToast(keys.length > kept.length ? text.limit(SELECTED_MAX) : text.marker);
  };
  return { selected, onSelect };
}

interface SelectionBarProps {
  readonly topic: string;
  readonly selected: ReadonlySet<string>;
  readonly input: FilterInput;
  /** Undefined if the user may not produce. */
  readonly onReplay?: () => void;
}

export function SelectionBar({ topic, selected, input, onReplay }: SelectionBarProps) {
  const text = useText();
  const [error, setError] = useState<RequestError | null>(null);
  const { isolation, formats } = input;
  const scope = { ...selectedRange(selected), isolation, ...formats };
  const exports = useExportMenu((choice) => exportTopic(topic, choice, scope), isolation);
  const copy = async () => {
    setError(null);
    try {
      const lines = await exportText(topic, scope, COPIED_LENGTH_MAX);
      if (lines === null || lines === "") {
        return showToast(lines === "" ? text.missing : text.tooLarge);
      }
      if (!await copyText(lines)) return showToast(text.notCopied);
      const copied = lines.split("\n").length - 1;
      showToast(
        copied < selected.size ? text.copiedSome(copied, selected.size) : text.copied(copied),
      );
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      setError(error);
    }
  };
  return (
    <div className="bar record-selection">
      <strong role="status">{text.selected(selected.size)}</strong>
      <Button small icon="copy" onClick={() => void copy()}>{text.copy}</Button>
      <Menu trigger={<Button small icon="download">{text.export}</Button>} items={exports.items} />
      {onReplay && <Button small icon="back" onClick={onReplay}>{text.replay}</Button>}
      <Button
        small
        kind="quiet"
        icon="close"
        aria-label={text.clear}
        title={text.clear}
        onClick={() => changeSelection([])}
      />
      {error && <ErrorNotice error={error} />}
      {exports.notice}
    </div>
  );
}
