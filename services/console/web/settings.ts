/** What a person has chosen for this page. The browser keeps it. */
import { useSyncExternalStore } from "react";
import { Listeners } from "./listeners.ts";

export const THEMES = ["system", "light", "dark"] as const;
export type Theme = typeof THEMES[number];

export const LANGUAGES = { en: "English", zh: "中文" } as const;
export type Language = keyof typeof LANGUAGES;

export interface Settings {
  readonly theme: Theme;
  readonly language: Language;
  /** IANA's name of the zone in which all times are shown and read. */
  readonly zone: string;
}

/** `theme.js` reads it, too. */
const STORAGE_KEY = "takhin.settings";

export const OWN_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

function isZone(zone: unknown): zone is string {
  if (typeof zone !== "string") return false;
  try {
    return Intl.DateTimeFormat("en", { timeZone: zone }) !== null;
  } catch {
    return false;
  }
}

function stored(): Partial<Record<keyof Settings, unknown>> {
  try {
    const read = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "{}");
    return typeof read === "object" && read !== null ? read : {};
  } catch {
    return {}; // Without storage, or with something else in it, the defaults hold.
  }
}

function initial(): Settings {
  const { theme, language, zone } = stored();
  const preferred: Language = navigator.language.toLowerCase().startsWith("zh") ? "zh" : "en";
  return {
    theme: THEMES.find((each) => each === theme) ?? "system",
    language: language === "en" || language === "zh" ? language : preferred,
    zone: isZone(zone) ? zone : OWN_ZONE,
  };
}

let current = initial();
const listeners = new Listeners();

const systemIsDark = matchMedia("(prefers-color-scheme: dark)");

export function isDark({ theme }: Settings): boolean {
  return theme === "dark" || (theme === "system" && systemIsDark.matches);
}

function show(): void {
  document.documentElement.dataset.theme = isDark(current) ? "dark" : "light";
  document.documentElement.lang = current.language === "zh" ? "zh-CN" : "en";
}
show();

function apply(settings: Settings): void {
  current = settings;
  show();
  listeners.tell();
}
systemIsDark.addEventListener("change", () => apply({ ...current }));

export function changeSettings(change: Partial<Settings>): void {
  apply({ ...current, ...change });
  try {
    localStorage.setItem(STORAGE_KEY, JSON.stringify(current));
  } catch {
    // It holds as long as the page is open.
  }
}

export function useSettings(): Settings {
  return useSyncExternalStore(listeners.subscribe, () => current);
}
