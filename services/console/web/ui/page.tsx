import { type ReactNode, useEffect, useRef } from "react";

interface PageProps {
  readonly title: ReactNode;
  /** The document title, if `title` is not a string. */
  readonly name?: string;
  readonly breadcrumb?: ReactNode;
  readonly summary?: ReactNode;
  readonly actions?: ReactNode;
  readonly children: ReactNode;
}

/** The page layout: a header with title, summary and actions, followed by the content. */
export function Page({ title, name, breadcrumb, summary, actions, children }: PageProps) {
  const documentTitle = name ?? (typeof title === "string" ? title : "");
  useEffect(() => {
    document.title = documentTitle === "" ? "Takhin" : `${documentTitle} · Takhin`;
  }, [documentTitle]);
  return (
    <>
      <header className="page-head">
        <div className="page-title">
          {breadcrumb && <div className="crumb">{breadcrumb}</div>}
          <h1>{title}</h1>
          {summary && <div className="page-summary">{summary}</div>}
        </div>
        {actions && <div className="page-actions">{actions}</div>}
      </header>
      {children}
    </>
  );
}

export interface Tab {
  readonly id: string;
  readonly title: string;
  readonly link: string;
}

interface TabsProps {
  readonly label: string;
  readonly tabs: readonly Tab[];
  readonly current: string;
}

/** Tabs are links, so that each can be shared or opened in a new browser tab. */
export function Tabs({ label, tabs, current }: TabsProps) {
  const nav = useRef<HTMLElement>(null);
  // On a phone, the tabs scroll sideways, and a link may open one that is off the screen.
  useEffect(() => {
    const tab = nav.current?.querySelector("[aria-current]")?.getBoundingClientRect();
    if (nav.current === null || tab === undefined) return;
    // Not `scrollIntoView`, which can also move the starting point of keyboard navigation.
    const bar = nav.current.getBoundingClientRect();
    nav.current.scrollLeft += (tab.left + tab.right - bar.left - bar.right) / 2;
  }, [current, tabs.length]);
  return (
    <nav ref={nav} className="tabs" aria-label={label}>
      {tabs.map(({ id, title, link }) => (
        <a key={id} href={link} aria-current={id === current ? "page" : undefined}>{title}</a>
      ))}
    </nav>
  );
}
