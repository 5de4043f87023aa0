/** Turns the declared widths of grid columns, and the measured widths of their content, into CSS tracks. */

/** Pixels by column ID, including the padding. */
export type ContentWidths = Readonly<Record<string, number>>;

export interface SizedColumn {
  readonly id: string;
  /**
   * `90px` or `minmax(90px, 1fr)`. The pixels are a minimum, which grows with the content if the grid has
   * room. A function receives the pixels that the widest cell needs, and returns any CSS track.
   */
  readonly width: string | ((contentPx: number, all: ContentWidths) => string);
}

/** Content up to this width, such as a UUID, is short. Longer content shares the remaining space. */
export const SHORT_CONTENT_PX_MAX = 340;

const MINIMUM = /\d+(?=px)/;

/** The width of a column that is exactly as wide as its widest cell. */
export function fitContent(contentPx: number): string {
  return `${contentPx}px`;
}

/** If not all content fits, the narrowest goes first, so that a name wraps before a number does. */
export function columnTracks(
  columns: readonly SizedColumn[],
  widths: ContentWidths,
  gridPx: number,
): string[] {
  const tracks = columns.map(({ id, width }) => {
    const contentPx = widths[id] ?? 0;
    const css = typeof width === "string" ? width : width(contentPx, widths);
    const neededPx = typeof width === "string" ? Math.min(contentPx, SHORT_CONTENT_PX_MAX) : 0;
    return { css, neededPx, minimumPx: Number(MINIMUM.exec(css)?.[0] ?? 0) };
  });
  let freePx = Math.floor(gridPx) - tracks.reduce((sum, { minimumPx }) => sum + minimumPx, 0);
  for (const track of tracks.toSorted((a, b) => a.neededPx - b.neededPx)) {
    const addedPx = track.neededPx - track.minimumPx;
    if (addedPx <= 0 || addedPx > freePx) continue;
    track.css = track.css.replace(MINIMUM, String(track.neededPx));
    freePx -= addedPx;
  }
  return tracks.map(({ css }) => css);
}
