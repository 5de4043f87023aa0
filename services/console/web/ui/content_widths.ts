/** Measures grid columns in the browser, so that no code has to know the fonts or the padding. */
import { type RefObject, useLayoutEffect, useState } from "react";
import type { ContentWidths } from "./column_tracks.ts";

function measure(grid: HTMLElement, known: ContentWidths): ContentWidths {
  const cells = grid.querySelectorAll<HTMLElement>("[data-measured]");
  let widths = known;
  grid.toggleAttribute("data-measuring", true);
  for (const cell of cells) {
    const id = cell.dataset.measured!;
    const width = Math.ceil(cell.getBoundingClientRect().width);
    if (width > (widths[id] ?? 0)) widths = { ...widths, [id]: width };
  }
  grid.toggleAttribute("data-measuring", false);
  return widths;
}

/**
 * Measures the rendered cells whenever `dependencies` change. Widths only grow, so that columns do not
 * jump back and forth while the user scrolls.
 */
export function useContentWidths(
  grid: RefObject<HTMLElement | null>,
  dependencies: readonly unknown[],
): ContentWidths {
  const [widths, setWidths] = useState<ContentWidths>({});
  useLayoutEffect(() => setWidths(measure(grid.current!, widths)), dependencies);
  return widths;
}
