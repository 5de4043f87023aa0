/** A line at the bottom that tells what was done, and goes by itself. */
import { useEffect, useSyncExternalStore } from "react";
import { Listeners } from "../listeners.ts";
import { texts } from "../text.ts";
import { Icon } from "./icon.tsx";

interface Said {
  readonly text: string;
  readonly link?: { readonly to: string; readonly text: string };
}

/** How long it stays, in milliseconds. */
const STAYS_MS = 7_000;

const useText = texts({ dismiss: "Dismiss" }, { dismiss: "关闭" });

let current: Said | null = null;
const listeners = new Listeners();

export function say(text: string, link?: Said["link"]): void {
  show({ text, link });
}

function show(said: Said | null): void {
  current = said;
  listeners.tell();
}

export function SaidBar() {
  const text = useText();
  const said = useSyncExternalStore(listeners.subscribe, () => current);
  useEffect(() => {
    if (said === null) return;
    const timer = setTimeout(() => show(null), STAYS_MS);
    return () => clearTimeout(timer);
  }, [said]);
  return (
    <div role="status">
      {said && (
        <div className="said-bar">
          <span>{said.text}</span>
          {said.link && <a href={said.link.to} onClick={() => show(null)}>{said.link.text}</a>}
          <button type="button" aria-label={text.dismiss} onClick={() => show(null)}>
            <Icon name="close" />
          </button>
        </div>
      )}
    </div>
  );
}
