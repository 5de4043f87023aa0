/** The controls for theme, language and time zone. The sidebar always shows the time zone. */
import { type ReactElement, useState } from "react";
import { useMe } from "./data/me.ts";
import { logOut } from "./data/session.ts";
import {
  changeSettings,
  type Language,
  LANGUAGES,
  LOCAL_ZONE,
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
  system: "System theme",
  light: "Light theme",
  dark: "Dark theme",
  currentZone: (zone: string) => `Time zone: ${zone}`,
  zone: "Time zone",
  zoneDescription: "All times in the console are displayed and entered in this time zone.",
  local: "local",
  logOut: (user: string) => `Log out (${user})`,
}, {
  system: "跟随系统",
  light: "浅色",
  dark: "深色",
  currentZone: (zone: string) => `时区：${zone}`,
  zone: "时区",
  zoneDescription: "控制台中的所有时间都按此时区显示和输入。",
  local: "本机",
  logOut: (user: string) => `退出登录（${user}）`,
});

/** The principal of an unauthenticated user. */
const ANONYMOUS = "User:ANONYMOUS";

function useThemeItems(): MenuItem[] {
  const text = useText();
  const { theme } = useSettings();
  return THEMES.map((each: Theme) => ({
    label: text[each],
    isSelected: each === theme,
    onClick: () => changeSettings({ theme: each }),
  }));
}

function useLanguageItems(): MenuItem[] {
  const { language } = useSettings();
  return Object.entries(LANGUAGES).map(([id, name]) => ({
    label: name,
    isSelected: id === language,
    onClick: () => changeSettings({ language: id as Language }),
  }));
}

/** Returns the logout item, or no items if the user is anonymous. */
function useLogOut(): MenuItem[] {
  const text = useText();
  const me = useMe();
  if (me === undefined || me.user === ANONYMOUS) return [];
  return [{ label: text.logOut(me.user), icon: "key", onClick: () => void logOut() }];
}

/** The current settings, at the bottom of the sidebar. */
export function SidebarSettings() {
  const text = useText();
  const logOutItems = useLogOut();
  const { zone, theme, language } = useSettings();
  const [isZoneDialogOpen, setZoneDialogOpen] = useState(false);
  return (
    <>
      <button
        type="button"
        className="setting-button"
        aria-label={text.currentZone(zoneLabel(zone))}
        onClick={() => setZoneDialogOpen(true)}
      >
        <Icon name="clock" />
        <span>{zoneLabel(zone)}</span>
      </button>
      <Menu
        trigger={
          <button type="button" className="setting-button">
            <Icon name="theme" />
            {text[theme]}
          </button>
        }
        items={useThemeItems()}
      />
      <Menu
        trigger={
          <button type="button" className="setting-button">
            <Icon name="language" />
            {LANGUAGES[language]}
          </button>
        }
        items={useLanguageItems()}
      />
      {logOutItems.map(({ label, onClick }, i) => (
        <button key={i} type="button" className="setting-button" onClick={onClick}>
          <Icon name="key" />
          {label}
        </button>
      ))}
      {isZoneDialogOpen && <ZoneDialog onClose={() => setZoneDialogOpen(false)} />}
    </>
  );
}

interface MobileMenuProps {
  readonly before: readonly MenuItem[];
  readonly trigger: ReactElement<Record<string, unknown>>;
}

/** The same settings in a single menu, for phones. */
export function MobileMenu({ before, trigger }: MobileMenuProps) {
  const text = useText();
  const { zone } = useSettings();
  const [isZoneDialogOpen, setZoneDialogOpen] = useState(false);
  const items = [
    ...before,
    {
      icon: "clock",
      label: text.currentZone(zoneLabel(zone)),
      onClick: () => setZoneDialogOpen(true),
    },
    ...useThemeItems().map((item) => ({ ...item, icon: "theme" })),
    ...useLanguageItems().map((item) => ({ ...item, icon: "language" })),
    ...useLogOut(),
  ] as MenuItem[];
  return (
    <>
      <Menu trigger={trigger} items={items} />
      {isZoneDialogOpen && <ZoneDialog onClose={() => setZoneDialogOpen(false)} />}
    </>
  );
}

/** At most this many time zones are listed. The filter finds the rest. */
const VISIBLE_ZONES_MAX = 60;

function ZoneDialog({ onClose }: { readonly onClose: () => void }) {
  const text = useText();
  const { zone } = useSettings();
  const [filter, setFilter] = useState("");
  const words = filter.toLowerCase().replaceAll(" ", "_");
  const all = [...new Set(["UTC", LOCAL_ZONE, zone, ...Intl.supportedValuesOf("timeZone")])];
  const found = all.filter((each) => each.toLowerCase().includes(words)).slice(
    0,
    VISIBLE_ZONES_MAX,
  );
  return (
    <Dialog title={text.zone} description={text.zoneDescription} onClose={onClose}>
      <Filter value={filter} onChange={setFilter} autoFocus />
      <ul className="scrollable zones">
        {found.map((each) => (
          <li key={each}>
            <button
              type="button"
              className="setting-button"
              aria-pressed={each === zone}
              onClick={() => {
                changeSettings({ zone: each });
                onClose();
              }}
            >
              {zoneLabel(each)}
              {each === LOCAL_ZONE && <span className="tag">{text.local}</span>}
              {each === zone && <Icon name="check" />}
            </button>
          </li>
        ))}
      </ul>
    </Dialog>
  );
}
