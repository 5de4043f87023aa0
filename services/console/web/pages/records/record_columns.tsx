/** The columns of the record list. */
import { type ReactNode, useCallback, useSyncExternalStore } from "react";
import type { Record } from "../../../api/records.ts";
import { useSettings } from "../../settings.ts";
import { useRecordsText } from "../../text/records.ts";
import { formatTime, zoneLabel } from "../../time.ts";
import { fitContent, SHORT_CONTENT_PX_MAX } from "../../ui/column_tracks.ts";
import type { Column } from "../../ui/grid.tsx";
import { ContentLine } from "./content.tsx";

const NARROW = matchMedia("(max-width: 1100px)");
const PHONE = matchMedia("(max-width: 520px)");

function useMatches(media: MediaQueryList): boolean {
  const subscribe = useCallback((notify: () => void) => {
    media.addEventListener("change", notify);
    return () => media.removeEventListener("change", notify);
  }, [media]);
  return useSyncExternalStore(subscribe, () => media.matches);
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
export function useRecordColumns(isPaneOpen: boolean, extra?: Column<Record>): Column<Record>[] {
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
    width: fitContent,
    cell: (record) =>
      twoLines(timeOf(record), <span className="muted">{record.partition} · {record.offset}</span>),
  };
  if (isPhone) {
    return [extra ?? position, {
      id: "content",
      title: twoLines(text.key, text.value),
      width: "minmax(0, 1fr)",
      cell: (record) => twoLines(<Key record={record} />, <Value record={record} />),
    }];
  }
  const separate: Column<Record>[] = [
    { id: "time", title: text.timeColumn(zoneName), width: fitContent, cell: timeOf },
    {
      id: "partition",
      title: text.partition,
      width: fitContent,
      isNumber: true,
      cell: ({ partition }) => partition,
    },
    {
      id: "offset",
      title: text.offsetColumn,
      width: fitContent,
      isNumber: true,
      cell: ({ offset }) => offset,
    },
  ];
  return [...isCompact ? [position] : separate, ...extra ? [extra] : [], {
    id: "key",
    title: text.key,
    width: (px) => `minmax(48px, ${px}px)`,
    cell: (record) => <Key record={record} />,
  }, {
    id: "value",
    title: text.value,
    // A short key takes priority over the value.
    width: (px, { key }) =>
      `minmax(min(${px}px, ${key > SHORT_CONTENT_PX_MAX ? "40%" : "110px"}), 1fr)`,
    cell: (record) => <Value record={record} />,
  }];
}
