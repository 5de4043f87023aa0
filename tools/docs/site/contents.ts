/** Reads the table of contents from `docs/README.md`, so that pages are listed in one place. */

export interface Entry {
  readonly title: string;
  /** Relative to `docs/`. */
  readonly path: string;
  readonly summary: string;
}

export interface Chapter {
  readonly title: string;
  readonly entries: readonly Entry[];
}

/** A page of details is indented below its guide. */
const ENTRY = /^ *- +\[(.+?)\]\((.+?)\)(?:: (.+))?$/gm;

/** Returns a chapter for each subheading that is followed by a list of links. */
export function parseContents(index: string): Chapter[] {
  return index.split(/^#{2,} /m).slice(1).map((section) => ({
    title: section.split("\n", 1)[0],
    entries: [...section.matchAll(ENTRY)]
      .map(([, title, path, summary = ""]) => ({
        title: title.replaceAll("`", ""),
        path,
        summary,
      })),
  })).filter(({ entries }) => entries.length > 0);
}
