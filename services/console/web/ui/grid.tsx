/**
 * A list of any length: only the rows in view exist, and all of it works by keyboard. Arrows, Page keys,
 * Home and End move, Enter opens, the space bar chooses.
 */
import { useVirtualizer } from "@tanstack/react-virtual";
import {
  type KeyboardEvent,
  type MouseEvent,
  type ReactNode,
  useEffect,
  useId,
  useLayoutEffect,
  useRef,
  useState,
} from "react";
import type { SortOrder } from "../../api/common.ts";
import { texts } from "../text.ts";
import { Icon } from "./icon.tsx";

const ROW_PX = 34;
const HEAD_PX = 32;
/** Rows beyond the view on each side. */
const OVERSCAN = 12;

const useText = texts(
  { chooseAll: "Choose all that are loaded", choose: (name: string) => `Choose ${name}` },
  { chooseAll: "选择全部已加载的行", choose: (name: string) => `选择 ${name}` },
);

export interface Column<T> {
  readonly id: string;
  readonly title: ReactNode;
  /** As in `grid-template-columns`. */
  readonly width: string;
  readonly isNumber?: boolean;
  /** The name by which the list can be sorted by this. */
  readonly sort?: string;
  /** It is left out where the list is narrower, in pixels. */
  readonly from?: number;
  readonly cell: (row: T, index: number) => ReactNode;
}

export interface Sort {
  readonly by: string;
  readonly order: SortOrder;
}

export interface GridProps<T> {
  readonly label: string;
  readonly columns: readonly Column<T>[];
  readonly rows: readonly T[];
  /** Of all rows, also of those that are not loaded yet. */
  readonly total?: number;
  readonly keyOf: (row: T) => string;
  readonly sort?: Sort;
  readonly onSort?: (sort: Sort) => void;
  readonly onOpen?: (row: T) => void;
  /**
   * How many rows have come before the first one since the list began. Whoever has scrolled down goes on seeing
   * what he sees.
   */
  readonly grown?: number;
  /** The row that is open beside the list. */
  readonly opened?: string;
  /** Goes to the next row at once, where opening costs nothing. */
  readonly opensOnMove?: boolean;
  readonly chosen?: ReadonlySet<string>;
  readonly onChoose?: (chosen: ReadonlySet<string>) => void;
  /** Told which rows are in view, and whether somebody wants to see the very last one. */
  readonly onLook?: (first: number, last: number, toTheEnd: boolean) => void;
}

function useWidth(element: React.RefObject<HTMLElement | null>): number {
  const [width, setWidth] = useState(globalThis.innerWidth);
  useEffect(() => {
    const observer = new ResizeObserver(([{ contentRect }]) => setWidth(contentRect.width));
    observer.observe(element.current!);
    return () => observer.disconnect();
  }, []);
  return width;
}

/** Virtualizes the rows, and tracks the active row as the user moves and as rows are added. */
function useRows<T>(props: GridProps<T>, total: number) {
  const { rows, onOpen, onLook, grown = 0, opened, opensOnMove = false } = props;
  const scroller = useRef<HTMLDivElement>(null);
  const [active, setActive] = useState(0);

  const virtualizer = useVirtualizer({
    count: total,
    getScrollElement: () => scroller.current,
    estimateSize: () => ROW_PX,
    overscan: OVERSCAN,
    scrollPaddingStart: HEAD_PX,
    paddingStart: 0,
  });
  const items = virtualizer.getVirtualItems();
  const [first, last] = [items[0]?.index ?? 0, items.at(-1)?.index ?? 0];
  // Whoever went to the end stays there while more is loaded, as far as there is any.
  const staysAtEnd = useRef(false);
  useEffect(() => onLook?.(first, last, staysAtEnd.current), [first, last, onLook]);

  const grownBefore = useRef(grown);
  useLayoutEffect(() => {
    const more = grown - grownBefore.current;
    grownBefore.current = grown;
    if (more <= 0 || scroller.current!.scrollTop === 0) return;
    scroller.current!.scrollTop += more * ROW_PX;
    setActive((active) => active + more);
  }, [grown]);

  const move = (to: number) => {
    const index = Math.max(0, Math.min(total - 1, to));
    staysAtEnd.current = to === Infinity;
    setActive(index);
    virtualizer.scrollToIndex(index, { align: "auto" });
    if (opensOnMove && opened !== undefined && rows[index] !== undefined) onOpen?.(rows[index]);
  };
  useEffect(() => {
    if (staysAtEnd.current) move(Infinity);
  }, [total]);

  const releaseEnd = () => {
    staysAtEnd.current = false;
  };
  const height = virtualizer.getTotalSize();
  return { scroller, items, height, active, setActive, move, releaseEnd };
}

function toggleRow<T>({ keyOf, chosen, onChoose }: GridProps<T>, row: T): void {
  const next = new Set(chosen);
  if (!next.delete(keyOf(row))) next.add(keyOf(row));
  onChoose?.(next);
}

function handleKey<T>(
  event: KeyboardEvent,
  grid: GridProps<T>,
  { scroller, active, move }: ReturnType<typeof useRows>,
): void {
  // Links and checkboxes inside a row handle their own keys.
  if (event.target !== event.currentTarget || event.ctrlKey || event.metaKey || event.altKey) {
    return;
  }
  const { rows, onOpen, onChoose } = grid;
  const page = Math.max(1, Math.floor((scroller.current?.clientHeight ?? 0) / ROW_PX) - 2);
  const steps: Record<string, () => void> = {
    ArrowDown: () => move(active + 1),
    ArrowUp: () => move(active - 1),
    PageDown: () => move(active + page),
    PageUp: () => move(active - page),
    Home: () => move(0),
    End: () => move(Infinity),
    Enter: () => rows[active] !== undefined && onOpen?.(rows[active]),
    " ": () => rows[active] !== undefined && onChoose && toggleRow(grid, rows[active]),
  };
  if (steps[event.key] === undefined) return;
  event.preventDefault();
  steps[event.key]();
}

export function Grid<T>(props: GridProps<T>) {
  const { label, columns, rows, total = rows.length, keyOf, onChoose } = props;
  const id = useId();
  const state = useRows(props, total);
  const { scroller, items, height, active, setActive, releaseEnd } = state;
  const width = useWidth(scroller);
  const shown = columns.filter(({ from = 0 }) => width >= from);
  const template = [onChoose && "42px", ...shown.map((column) => column.width)]
    .filter(Boolean).join(" ");
  return (
    <div
      ref={scroller}
      className="grid"
      role="grid"
      aria-label={label}
      aria-rowcount={total + 1}
      aria-activedescendant={total > 0 ? `${id}-${active}` : undefined}
      tabIndex={0}
      onKeyDown={(event) => handleKey(event, props, state)}
      onWheel={releaseEnd}
      onPointerDown={releaseEnd}
    >
      <div role="rowgroup">
        <HeaderRow grid={props} columns={shown} template={template} />
      </div>
      <div role="rowgroup" style={{ height, position: "relative" }}>
        {items.map(({ index, start }) => (
          <Row
            key={rows[index] === undefined ? index : keyOf(rows[index])}
            id={`${id}-${index}`}
            grid={props}
            columns={shown}
            template={template}
            index={index}
            top={start}
            isActive={index === active}
            onActivate={setActive}
          />
        ))}
      </div>
    </div>
  );
}

interface RowLayout<T> {
  readonly grid: GridProps<T>;
  /** The columns that fit the current width. */
  readonly columns: readonly Column<T>[];
  /** The value of `grid-template-columns`. */
  readonly template: string;
}

function HeaderRow<T>({ grid, columns, template }: RowLayout<T>) {
  const { rows, keyOf, sort, onSort, chosen, onChoose } = grid;
  const text = useText();
  const isAllChosen = rows.length > 0 && chosen !== undefined &&
    rows.every((row) => chosen.has(keyOf(row)));
  return (
    <div
      className="grid-head"
      role="row"
      aria-rowindex={1}
      style={{ gridTemplateColumns: template }}
    >
      {onChoose && (
        <div className="cell" role="columnheader">
          <input
            type="checkbox"
            aria-label={text.chooseAll}
            checked={isAllChosen}
            onChange={() => onChoose(new Set(isAllChosen ? [] : rows.map(keyOf)))}
          />
        </div>
      )}
      {columns.map((column) => (
        <Head
          key={column.id}
          column={column}
          sort={sort}
          onSort={onSort}
        />
      ))}
    </div>
  );
}

interface RowProps<T> extends RowLayout<T> {
  readonly id: string;
  readonly index: number;
  /** The distance from the first row, in pixels. */
  readonly top: number;
  readonly isActive: boolean;
  readonly onActivate: (index: number) => void;
}

/** Shows placeholders until the row is loaded. */
function Row<T>({ id, grid, columns, template, index, top, isActive, onActivate }: RowProps<T>) {
  const { rows, keyOf, opened, chosen, onOpen, onChoose } = grid;
  const text = useText();
  const row = rows[index];
  const key = row === undefined ? null : keyOf(row);
  const onClick = (event: MouseEvent) => {
    if (row === undefined || event.defaultPrevented) return;
    if ((event.target as Element).closest("a, button, input") !== null) return;
    // Selecting text must not navigate away.
    if (getSelection()?.type === "Range") return;
    onActivate(index);
    onOpen?.(row);
  };
  return (
    <div
      id={id}
      className="grid-row"
      role="row"
      aria-rowindex={index + 2}
      aria-selected={key !== null && (chosen?.has(key) || key === opened) || undefined}
      data-active={isActive || undefined}
      data-opens={onOpen !== undefined || undefined}
      style={{ gridTemplateColumns: template, transform: `translateY(${top}px)` }}
      onClick={onClick}
    >
      {onChoose && (
        <div className="cell" role="gridcell">
          {row !== undefined && (
            <input
              type="checkbox"
              tabIndex={-1}
              aria-label={text.choose(keyOf(row))}
              checked={chosen?.has(keyOf(row)) ?? false}
              onChange={() => toggleRow(grid, row)}
            />
          )}
        </div>
      )}
      {columns.map((column) => (
        <div
          key={column.id}
          className="cell"
          role="gridcell"
          data-end={column.isNumber || undefined}
        >
          {row === undefined ? <span className="ghost" /> : column.cell(row, index)}
        </div>
      ))}
    </div>
  );
}

interface HeadProps<T> {
  readonly column: Column<T>;
  readonly sort?: Sort;
  readonly onSort?: (sort: Sort) => void;
}

function Head<T>({ column: { title, sort: by, isNumber }, sort, onSort }: HeadProps<T>) {
  const isSorted = by !== undefined && sort?.by === by;
  const direction = sort?.order === "asc" ? "ascending" : "descending";
  // Numbers are wanted from the largest down.
  const usual: SortOrder = isNumber ? "desc" : "asc";
  const turned: SortOrder = sort?.order === "asc" ? "desc" : "asc";
  return (
    <div
      className="cell"
      role="columnheader"
      data-end={isNumber || undefined}
      aria-sort={isSorted ? direction : undefined}
    >
      {by === undefined || onSort === undefined ? title : (
        <button
          type="button"
          className="sorter"
          onClick={() => onSort({ by, order: isSorted ? turned : usual })}
        >
          {title}
          {isSorted && <Icon name={sort!.order === "asc" ? "up" : "down"} />}
        </button>
      )}
    </div>
  );
}
