/** The frame around all pages, and what works everywhere: places, keys, settings. */
import { Suspense, useEffect, useState } from "react";
import { AwayBar } from "./away_bar.tsx";
import { useNeedsLogin } from "./data/me.ts";
import { OutageBar } from "./outage_bar.tsx";
import { Palette } from "./palette.tsx";
import { type Place, placeLink, PLACES } from "./places.ts";
import { go, linkTo, useRoute } from "./router.ts";
import { Chosen, SettingsItems } from "./settings_menu.tsx";
import { SignIn } from "./sign_in.tsx";
import { texts } from "./text.ts";
import { usePlaceText } from "./text/places.ts";
import { Boundary } from "./ui/boundary.tsx";
import { LinkButton } from "./ui/button.tsx";
import { Icon } from "./ui/icon.tsx";
import { loadLater } from "./ui/later.ts";
import { Empty } from "./ui/notice.tsx";
import { Page } from "./ui/page.tsx";
import { SaidBar } from "./ui/said.tsx";

const useText = texts({
  places: "Places",
  jump: "Jump to…",
  nothing: "There is no such page",
  nothingWhy: "The link may be old, or cut off.",
  home: "Go to the overview",
}, {
  places: "导航",
  jump: "跳转到…",
  nothing: "没有这个页面",
  nothingWhy: "链接可能已过期或不完整。",
  home: "返回概览",
});

/** How long the first page has the line to itself, in milliseconds. */
const PRELOAD_MS = 1_500;

const IS_MAC = /mac|iphone|ipad/i.test(navigator.userAgent);

/** `/` goes to the page's filter, and Ctrl-K (on a Mac ⌘K) jumps anywhere. */
function useKeys(openPalette: () => void): void {
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      if (event.key.toLowerCase() === "k" && (event.ctrlKey || event.metaKey) && !event.altKey) {
        event.preventDefault();
        return openPalette();
      }
      const isWriting = event.target instanceof Element &&
        event.target.closest("input, textarea, [contenteditable], [role=dialog]") !== null;
      if (event.key !== "/" || isWriting || event.ctrlKey || event.metaKey) return;
      const filter = document.querySelector<HTMLInputElement>("[data-filter]");
      if (filter === null) return;
      event.preventDefault();
      filter.focus();
      filter.select();
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, [openPalette]);
}

function Side({ current, onJump }: { readonly current?: Place; readonly onJump: () => void }) {
  const text = useText();
  const names = usePlaceText();
  return (
    <nav className="side" aria-label={text.places}>
      <a className="brand" href="#/">
        <img src="icon.svg" alt="" />Takhin
      </a>
      <button type="button" className="jump" onClick={onJump}>
        {text.jump}
        <kbd className="key">{IS_MAC ? "⌘K" : "Ctrl K"}</kbd>
      </button>
      {PLACES.map((place) => (
        <a
          key={place.id}
          className="place"
          href={placeLink(place)}
          data-rare={place.isRare || undefined}
          aria-current={place === current ? "page" : undefined}
        >
          <Icon name={place.id} />
          {names[place.id]}
        </a>
      ))}
      <SettingsItems
        before={PLACES.filter(({ isRare }) => isRare).map((place) => ({
          icon: place.id,
          label: names[place.id],
          onClick: () => go(placeLink(place)),
        }))}
        trigger={
          <button type="button" className="place more">
            <Icon name="more" />
            {names.more}
          </button>
        }
      />
      <div className="side-foot">
        <Chosen />
      </div>
    </nav>
  );
}

function Missing() {
  const text = useText();
  return (
    <Page title="" name={text.nothing}>
      <Empty
        icon="search"
        title={text.nothing}
        actions={<LinkButton href="#/">{text.home}</LinkButton>}
      >
        {text.nothingWhy}
      </Empty>
    </Page>
  );
}

export function App() {
  const { segments: [first = "overview", ...rest] } = useRoute();
  const [isJumping, setJumping] = useState(false);
  useKeys(() => setJumping(true));
  // The rest comes while nobody waits, and is there at once later.
  useEffect(() => {
    const timer = setTimeout(loadLater, PRELOAD_MS);
    return () => clearTimeout(timer);
  }, []);
  const place = PLACES.find(({ id }) => id === first);
  if (useNeedsLogin()) return <SignIn />;
  return (
    <>
      <div className="frame">
        <Side current={place} onJump={() => setJumping(true)} />
        <main className="page">
          <AwayBar />
          <OutageBar />
          <Boundary key={first}>
            <Suspense>
              {place === undefined
                ? <Missing />
                : <place.Page key={linkTo(rest.slice(0, 1))} rest={rest} />}
            </Suspense>
          </Boundary>
        </main>
      </div>
      {isJumping && <Palette onClose={() => setJumping(false)} />}
      <SaidBar />
    </>
  );
}
