/** A toast that confirms an action and disappears automatically. */
import { useEffect, useSyncExternalStore } from "react";
import { Listeners } from "../listeners.ts";
import { texts } from "../text.ts";
import { Icon } from "./icon.tsx";

interface Toast {
  readonly text: string;
  readonly link?: { readonly to: string; readonly text: string };
}

const TOAST_DURATION_MS = 7_000;

const useText = texts({ dismiss: "Dismiss" }, { dismiss: "关闭" });

let current: Toast | null = null;
const listeners = new Listeners();

export function showToast(text: string, link?: Toast["link"]): void {
  show({ text, link });
}

function show(toast: Toast | null): void {
  current = toast;
  listeners.notify();
}

export function ToastHost() {
  const text = useText();
  const toast = useSyncExternalStore(listeners.subscribe, () => current);
  useEffect(() => {
    if (toast === null) return;
    const timer = setTimeout(() => show(null), TOAST_DURATION_MS);
    return () => clearTimeout(timer);
  }, [toast]);
  return (
    <div role="status">
      {toast && (
        <div className="toast">
          <span>{toast.text}</span>
          {toast.link && <a href={toast.link.to} onClick={() => show(null)}>{toast.link.text}</a>}
          <button type="button" aria-label={text.dismiss} onClick={() => show(null)}>
            <Icon name="close" />
          </button>
        </div>
      )}
    </div>
  );
}
