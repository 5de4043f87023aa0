/** How the page looks, speaks and tells the time. The zone is always named. */
import { type ReactElement, useState } from "react";
import { useMe } from "./data/me.ts";
import { logOut } from "./data/session.ts";
import {
  changeSettings,
  type Language,
  LANGUAGES,
  OWN_ZONE,
  type Theme,
  THEMES,
  useSettings,
} from "./settings.ts";
import { texts } from "./text.ts";
import { zoneLabel } from "./time.ts";
import { Dialog } from "./ui/dialog.tsx";
import { Filter } from "./ui/field.tsx";
import { Icon } from "./ui/icon.tsx";
import { Menu, type MenuItem } from "./ui/menu.tsx";

const useText = texts({
  system: "Colours as the system",
  light: "Light",
  dark: "Dark",
  times: (zone: string) => `Times: ${zone}`,
  zone: "Time zone",
  zoneAbout: "All times on this page are shown and read in this zone.",
  own: "this computer",
  logOut: (user: string) => `Log out ${user}`,
}, {
  system: "颜色跟随系统",
  light: "浅色",
  dark: "深色",
  times: (zone: string) => `时区：${zone}`,
  zone: "时区",
  zoneAbout: "本页所有时间都按此时区显示和解析。",
  own: "本机",
  logOut: (user: string) => `退出 ${user}`,
});

/** Whoever needs no login. */
const NOBODY = "User:ANONYMOUS";

function useThemeItems(): MenuItem[] {
  const text = useText();
  const { theme } = useSettings();
  return THEMES.map((each: Theme) => ({
    label: text[each],
    isChosen: each === theme,
    onClick: () => changeSettings({ theme: each }),
  }));
}

function useLanguageItems(): MenuItem[] {
  const { language } = useSettings();
  return Object.entries(LANGUAGES).map(([id, name]) => ({
    label: name,
    isChosen: id === language,
    onClick: () => changeSettings({ language: id as Language }),
  }));
}

/** Who somebody is, if that is known, and the way out. */
function useLogOut(): MenuItem[] {
  const text = useText();
  const me = useMe();
  if (me === undefined || me.user === NOBODY) return [];
  return [{ label: text.logOut(me.user), icon: "key", onClick: () => void logOut() }];
}

/** What is chosen, at the side of the page. */
export function Chosen() {
  const text = useText();
  const leave = useLogOut();
  const { zone, theme, language } = useSettings();
  const [isChoosing, setChoosing] = useState(false);
  return (
    <>
      <button type="button" className="chosen" onClick={() => setChoosing(true)}>
        <Icon name="clock" />
        <span>{text.times(zoneLabel(zone))}</span>
      </button>
      <Menu
        trigger={
          <button type="button" className="chosen">
            <Icon name="theme" />
            {text[theme]}
          </button>
        }
        items={useThemeItems()}
      />
      <Menu
        trigger={
          <button type="button" className="chosen">
            <Icon name="language" />
            {LANGUAGES[language]}
          </button>
        }
        items={useLanguageItems()}
      />
      {leave.map(({ label, onClick }, i) => (
        <button key={i} type="button" className="chosen" onClick={onClick}>
          <Icon name="key" />
          {label}
        </button>
      ))}
      {isChoosing && <ZoneDialog onClose={() => setChoosing(false)} />}
    </>
  );
}

interface SettingsItemsProps {
  readonly before: readonly MenuItem[];
  readonly trigger: ReactElement<Record<string, unknown>>;
}

/** The same for a phone, in one menu. */
export function SettingsItems({ before, trigger }: SettingsItemsProps) {
  const text = useText();
  const { zone } = useSettings();
  const [isChoosing, setChoosing] = useState(false);
  const items = [
    ...before,
    { icon: "clock", label: text.times(zoneLabel(zone)), onClick: () => setChoosing(true) },
    ...useThemeItems().map((item) => ({ ...item, icon: "theme" })),
    ...useLanguageItems().map((item) => ({ ...item, icon: "language" })),
    ...useLogOut(),
  ] as MenuItem[];
  return (
    <>
      <Menu trigger={trigger} items={items} />
      {isChoosing && <ZoneDialog onClose={() => setChoosing(false)} />}
    </>
  );
}

/** So many zones are shown; a word finds the others. */
const SHOWN_MAX = 60;

function ZoneDialog({ onClose }: { readonly onClose: () => void }) {
  const text = useText();
  const { zone } = useSettings();
  const [wanted, setWanted] = useState("");
  const words = wanted.toLowerCase().replaceAll(" ", "_");
  const all = [...new Set(["UTC", OWN_ZONE, zone, ...Intl.supportedValuesOf("timeZone")])];
  const found = all.filter((each) => each.toLowerCase().includes(words)).slice(0, SHOWN_MAX);
  return (
    <Dialog title={text.zone} about={text.zoneAbout} onClose={onClose}>
      <Filter value={wanted} onChange={setWanted} autoFocus />
      <ul className="scrolls zones">
        {found.map((each) => (
          <li key={each}>
            <button
              type="button"
              className="chosen"
              aria-pressed={each === zone}
              onClick={() => {
                changeSettings({ zone: each });
                onClose();
              }}
            >
              {zoneLabel(each)}
              {each === OWN_ZONE && <span className="tag">{text.own}</span>}
              {each === zone && <Icon name="check" />}
            </button>
          </li>
        ))}
      </ul>
    </Dialog>
  );
}
