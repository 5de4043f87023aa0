/** The user's display settings, stored in `localStorage`. */
import { useSyncExternalStore } from "react";
import { Listeners } from "./listeners.ts";

export const THEMES = ["system", "light", "dark"] as const;
export type Theme = typeof THEMES[number];

export const LANGUAGES = { en: "English", zh: "中文" } as const;
export type Language = keyof typeof LANGUAGES;

export interface Settings {
  readonly theme: Theme;
  readonly language: Language;
  /** The IANA time zone in which all times are displayed and parsed. */
  readonly zone: string;
}

/** `theme.js` also reads this key. */
const STORAGE_KEY = "takhin.settings";

export const LOCAL_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

function isZone(zone: unknown): zone is string {
  if (typeof zone !== "string") return false;
  try {
    return Intl.DateTimeFormat("en", { timeZone: zone }) !== null;
  } catch {
    return false;
  }
}

function readStoredSettings(): Partial<Record<keyof Settings, unknown>> {
  try {
    const read = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "{}");
    return typeof read === "object" && read !== null ? read : {};
  } catch {
    return {}; // Use the defaults if storage is unavailable or its content is invalid.
  }
}

function initialSettings(): Settings {
  const { theme, language, zone } = readStoredSettings();
  const preferred: Language = navigator.language.toLowerCase().startsWith("zh") ? "zh" : "en";
  return {
    theme: THEMES.find((each) => each === theme) ?? "system",
    language: language === "en" || language === "zh" ? language : preferred,
    zone: isZone(zone) ? zone : LOCAL_ZONE,
  };
}

let current = initialSettings();
const listeners = new Listeners();

const systemIsDark = matchMedia("(prefers-color-scheme: dark)");

export function isDark({ theme }: Settings): boolean {
  return theme === "dark" || (theme === "system" && systemIsDark.matches);
}

function updateDocument(): void {
  document.documentElement.dataset.theme = isDark(current) ? "dark" : "light";
  document.documentElement.lang = current.language === "zh" ? "zh-CN" : "en";
}
updateDocument();

function apply(settings: Settings): void {
  current = settings;
  updateDocument();
  listeners.notify();
}
systemIsDark.addEventListener("change", () => apply({ ...current }));

export function changeSettings(change: Partial<Settings>): void {
  apply({ ...current, ...change });
  try {
    localStorage.setItem(STORAGE_KEY, JSON.stringify(current));
  } catch {
    // Without storage, the settings last until the page is closed.
  }
}

/** For code outside components. A component must also call `useSettings` to re-render on a change. */
export function currentSettings(): Settings {
  return current;
}

export function useSettings(): Settings {
  return useSyncExternalStore(listeners.subscribe, currentSettings);
}
