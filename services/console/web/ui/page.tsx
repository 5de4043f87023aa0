import { type ReactNode, useEffect } from "react";

interface PageProps {
  readonly title: ReactNode;
  /** For the browser's tab, where `title` is no text. */
  readonly name?: string;
  readonly crumb?: ReactNode;
  readonly facts?: ReactNode;
  readonly actions?: ReactNode;
  readonly children: ReactNode;
}

/** Title, a few facts, what can be done here; then the rest. */
export function Page({ title, name, crumb, facts, actions, children }: PageProps) {
  const shown = name ?? (typeof title === "string" ? title : "");
  useEffect(() => {
    document.title = shown === "" ? "Takhin" : `${shown} · Takhin`;
  }, [shown]);
  return (
    <>
      <header className="page-head">
        <div className="page-title">
          {crumb && <div className="crumb">{crumb}</div>}
          <h1>{title}</h1>
          {facts && <div className="page-facts">{facts}</div>}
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

/** Each is a link: a view can be opened beside this one, or sent to somebody. */
export function Tabs({ label, tabs, current }: TabsProps) {
  return (
    <nav className="tabs" aria-label={label}>
      {tabs.map(({ id, title, link }) => (
        <a key={id} href={link} aria-current={id === current ? "page" : undefined}>{title}</a>
      ))}
    </nav>
  );
}
