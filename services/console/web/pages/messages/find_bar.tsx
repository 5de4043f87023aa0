/** The line that searches the whole topic, and how far that is. */
import { useEffect, useState } from "react";
import { exportSearch } from "../../data/export.ts";
import type { Found } from "../../data/search.ts";
import { bytes, count } from "../../format.ts";
import { changeQuery } from "../../router.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Menu } from "../../ui/menu.tsx";
import { Notice, Problem } from "../../ui/notice.tsx";
import { useExportMenu } from "./export_menu.tsx";

const useText = texts({
  search: "Search all messages",
  how: "How to search",
  forText: "paid",
  text: "text anywhere in key, value or headers",
  key: "this very key",
  field: "a field of JSON; numbers are exact",
  tombstones: "messages without a value",
  progress: (share: string, total: string, found: string) =>
    `Searched ${share} of ${total}, ${found} found`,
  all: (total: string, found: string) => `Searched all of ${total}, ${found} found`,
  matches: "There may be more.",
  bytes: "It pauses after so much.",
  nobody: "It has paused.",
  waiting: "Other searches run; this one waits.",
  stop: "Stop",
  goOn: "Go on",
  end: "Show all messages",
  export: "Export all",
}, {
  search: "搜索全部消息",
  how: "如何搜索",
  forText: "paid",
  text: "键、值或消息头中的任意文本",
  key: "键完全匹配",
  field: "JSON 字段，数字精确比较",
  tombstones: "没有值的消息",
  progress: (share: string, total: string, found: string) =>
    `已搜索 ${total} 中的 ${share}，找到 ${found} 条`,
  all: (total: string, found: string) => `已搜索全部 ${total}，找到 ${found} 条`,
  matches: "可能还有更多。",
  bytes: "已达单次搜索上限，暂停。",
  nobody: "搜索已暂停。",
  waiting: "其他搜索正在进行，请稍候。",
  stop: "停止",
  goOn: "继续",
  end: "显示全部消息",
  export: "全部导出",
});

export function FindField({ value }: { readonly value: string }) {
  const text = useText();
  const [written, setWritten] = useState(value);
  useEffect(() => setWritten(value), [value]);
  const find = (find: string) => changeQuery({ find, live: null, record: null });
  const examples = [
    [text.forText, text.text],
    ["key:c-17", text.key],
    ["$.customer.id == 17", text.field],
    ["tombstones", text.tombstones],
  ];
  return (
    <div className="filter find">
      <Icon name="search" />
      <input
        className="input"
        type="search"
        data-filter
        aria-label={text.search}
        placeholder={text.search}
        autoComplete="off"
        spellCheck={false}
        value={written}
        onChange={(event) => setWritten(event.target.value)}
        onKeyDown={(event) => {
          if (event.key === "Enter" && !event.nativeEvent.isComposing) find(written);
          if (event.key !== "Escape") return;
          if (written === "") event.currentTarget.blur();
          setWritten("");
          if (value !== "") find("");
        }}
      />
      {written === "" && <kbd className="key">/</kbd>}
      <Menu
        trigger={<Button small icon="down" kind="quiet" aria-label={text.how} title={text.how} />}
        items={examples.map(([example, about]) => ({
          label: (
            <span>
              <code>{example}</code>
              <span className="muted beside">{about}</span>
            </span>
          ),
          onClick: () => setWritten(example),
        }))}
      />
    </div>
  );
}

export function Progress({ found }: { readonly found: Found }) {
  const text = useText();
  const { search, error, stop, goOn } = found;
  const exports = useExportMenu((choice) => exportSearch(search!.id, choice));
  if (error !== null) {
    return (
      <div className="bar">
        <Problem error={error} />
      </div>
    );
  }
  if (search === null) return <div className="progress" />;
  const { state, pausedBy, searchedBytes, totalBytes, found: matches } = search;
  const share = totalBytes === 0 ? 1 : Math.min(1, searchedBytes / totalBytes);
  const percent = `${Math.floor(share * 100)}%`;
  return (
    <div className="progress" role="status">
      <div className="meter">
        <div style={{ width: state === "done" ? "100%" : percent }} />
      </div>
      <span className="number">
        {state === "done"
          ? text.all(bytes(totalBytes), count(matches))
          : text.progress(percent, bytes(totalBytes), count(matches))}
        {state === "waiting" && ` ${text.waiting}`}
        {state === "paused" && pausedBy !== null && ` ${text[pausedBy]}`}
      </span>
      {(state === "running" || state === "waiting") && (
        <Button small icon="stop" onClick={stop}>{text.stop}</Button>
      )}
      {state === "paused" && <Button small onClick={goOn}>{text.goOn}</Button>}
      <Menu
        trigger={<Button small icon="download">{text.export}</Button>}
        items={exports.items}
      />
      {state === "failed" && <Notice kind="bad">{search.error}</Notice>}
      {exports.notice}
      <Button small kind="quiet" onClick={() => changeQuery({ find: null, record: null })}>
        {text.end}
      </Button>
    </div>
  );
}
