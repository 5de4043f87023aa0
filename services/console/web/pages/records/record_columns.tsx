/** The columns of the record list. */
import { type ReactNode, useCallback, useSyncExternalStore } from "react";
import type { Record } from "../../../api/records.ts";
import { useSettings } from "../../settings.ts";
import { useRecordsText } from "../../text/records.ts";
import { formatTime, zoneLabel } from "../../time.ts";
import type { Column } from "../../ui/grid.tsx";
import { ContentLine } from "./content.tsx";

/** Columns are sized for this many rows from the top, and for the last row. */
const MEASURED_ROWS = 200;
const KEY_CHARACTERS_MAX = 38;
/** The approximate width of a monospace character, and the padding of a cell, in pixels. */
const CHARACTER_PX = 7.6;
const PADDING_PX = 18;

const NARROW = matchMedia("(max-width: 1100px)");
const PHONE = matchMedia("(max-width: 520px)");

function useMatches(media: MediaQueryList): boolean {
  const subscribe = useCallback((notify: () => void) => {
    media.addEventListener("change", notify);
    return () => media.removeEventListener("change", notify);
  }, [media]);
  return useSyncExternalStore(subscribe, () => media.matches);
}

function widthOf(rows: readonly Record[], lengthOf: (record: Record) => number): number {
  const lengths = [...rows.slice(0, MEASURED_ROWS), ...rows.slice(-1)].map(lengthOf);
  return Math.ceil(Math.max(0, ...lengths) * CHARACTER_PX + PADDING_PX);
}

/** Hex has a space after each byte. */
function keyLength({ key }: Record): number {
  const length = (key?.data.length ?? 0) * (key?.encoding === "hex" ? 1.5 : 1);
  return Math.min(KEY_CHARACTERS_MAX, length);
}

function Key({ record: { key } }: { readonly record: Record }) {
  return key === null ? <span className="muted">–</span> : <ContentLine content={key} />;
}

function twoLines(first: ReactNode, second: ReactNode): ReactNode {
  return (
    <span className="two-lines">
      <span>{first}</span>
      <span>{second}</span>
    </span>
  );
}

function Value({ record: { value, control, transaction } }: { readonly record: Record }) {
  const text = useRecordsText();
  return (
    <>
      {(transaction === "aborted" || transaction === "pending") && (
        <>
          <span className="tag" data-kind={transaction === "aborted" ? "bad" : "warn"}>
            {text[transaction]}
          </span>
          {" "}
        </>
      )}
      {control !== null || value === null
        ? <span className="tag">{control ?? text.tombstone}</span>
        : <ContentLine content={value} />}
    </>
  );
}

/** If space is short, the time, partition and offset share one column. On a phone, so do the key and value. */
export function useRecordColumns(rows: readonly Record[], isPaneOpen: boolean): Column<Record>[] {
  const text = useRecordsText();
  const { zone } = useSettings();
  const isCompact = useMatches(NARROW) || isPaneOpen;
  const isPhone = useMatches(PHONE);
  const zoneName = zoneLabel(zone).split(", ").at(-1)!;
  const timeOf = ({ timestamp }: Record) =>
    timestamp === null ? "–" : formatTime(Number(timestamp), zone, !isCompact);
  const position: Column<Record> = {
    id: "position",
    title: twoLines(zoneName, text.position),
    width: "128px",
    cell: (record) =>
      twoLines(timeOf(record), <span className="muted">{record.partition} · {record.offset}</span>),
  };
  if (isPhone) {
    return [position, {
      id: "content",
      title: twoLines(text.key, text.value),
      width: "minmax(0, 1fr)",
      cell: (record) => twoLines(<Key record={record} />, <Value record={record} />),
    }];
  }
  const separate: Column<Record>[] = [
    { id: "time", title: text.timeColumn(zoneName), width: "186px", cell: timeOf },
    {
      id: "partition",
      title: text.partition,
      width: "76px",
      isNumber: true,
      cell: ({ partition }) => partition,
    },
    {
      id: "offset",
      title: text.offsetColumn,
      width: `${Math.max(72, widthOf(rows, ({ offset }) => offset.length + 1))}px`,
      isNumber: true,
      cell: ({ offset }) => offset,
    },
  ];
  return [...isCompact ? [position] : separate, {
    id: "key",
    title: text.key,
    width: `minmax(48px, ${Math.max(48, widthOf(rows, keyLength))}px)`,
    cell: (record) => <Key record={record} />,
  }, {
    id: "value",
    title: text.value,
    width: "minmax(110px, 1fr)",
    cell: (record) => <Value record={record} />,
  }];
}
