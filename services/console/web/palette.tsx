/** Ctrl-K: goes to any page, topic or group by a few letters of its name. */
import { type KeyboardEvent, useId, useLayoutEffect, useRef, useState } from "react";
import type { Groups } from "../api/groups.ts";
import type { Topics } from "../api/topics.ts";
import { withQuery } from "./data/request.ts";
import { useResource } from "./data/resource.ts";
import { placeLink, PLACES } from "./places.ts";
import { go, linkTo } from "./router.ts";
import { texts } from "./text.ts";
import { usePlaceText } from "./text/places.ts";
import { Icon, type IconName } from "./ui/icon.tsx";

const useText = texts({
  title: "Jump to",
  ask: "Page, topic or group",
  nothing: "Nothing has that in its name.",
  topic: "topic",
  group: "group",
}, {
  title: "跳转到",
  ask: "页面、主题或消费组",
  nothing: "没有名称匹配的内容。",
  topic: "主题",
  group: "消费组",
});

/** Found names of each kind. */
const FOUND_MAX = 8;

interface Target {
  readonly name: string;
  readonly icon: IconName;
  readonly kind?: string;
  readonly link: string;
}

function useTargets(wanted: string): readonly Target[] {
  const text = useText();
  const names = usePlaceText();
  const query = { q: wanted, limit: FOUND_MAX };
  const isAsked = wanted !== "";
  const topics = useResource<Topics>(isAsked ? withQuery("topics", query) : null, {
    keepsLast: true,
  });
  const groups = useResource<Groups>(isAsked ? withQuery("groups", query) : null, {
    keepsLast: true,
  });
  const places = PLACES
    .map((place) => ({ name: names[place.id], icon: place.id, link: placeLink(place) }))
    .filter(({ name, icon }) => `${name} ${icon}`.toLowerCase().includes(wanted.toLowerCase()));
  if (!isAsked) return places;
  return [
    ...(topics.data?.items ?? []).map(({ name }) => ({
      name,
      icon: "topics" as const,
      kind: text.topic,
      link: linkTo(["topics", name]),
    })),
    ...(groups.data?.items ?? []).map(({ groupId }) => ({
      name: groupId,
      icon: "groups" as const,
      kind: text.group,
      link: linkTo(["groups", groupId]),
    })),
    ...places,
  ];
}

interface ResultListProps {
  readonly id: string;
  readonly targets: readonly Target[];
  /** The highlighted result. */
  readonly index: number;
  readonly onHighlight: (index: number) => void;
  readonly onOpen: (target: Target) => void;
}

function ResultList({ id, targets, index, onHighlight, onOpen }: ResultListProps) {
  const text = useText();
  return (
    <ul id={id} role="listbox" aria-label={text.title}>
      {targets.map((target, i) => (
        <li
          key={target.link}
          id={`${id}-${i}`}
          ref={(item) => {
            if (i === index) item?.scrollIntoView({ block: "nearest" });
          }}
          className="choice"
          role="option"
          aria-selected={i === index}
          data-highlighted={i === index || undefined}
          onPointerMove={() => onHighlight(i)}
          onClick={() => onOpen(target)}
        >
          <Icon name={target.icon} />
          {target.name}
          {target.kind && <span className="muted">{target.kind}</span>}
        </li>
      ))}
      {targets.length === 0 && <li className="choice muted">{text.nothing}</li>}
    </ul>
  );
}

export function Palette({ onClose }: { readonly onClose: () => void }) {
  const text = useText();
  const id = useId();
  const [wanted, setWanted] = useState("");
  const [active, setActive] = useState(0);
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const { current } = dialog;
    current!.showModal();
    // The focus goes back to where it was.
    return () => current!.close();
  }, []);
  const targets = useTargets(wanted.trim());
  const index = Math.min(active, targets.length - 1);

  const open = (target: Target | undefined) => {
    if (target === undefined) return;
    onClose();
    go(target.link);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const steps: Record<string, () => void> = {
      ArrowDown: () => setActive((index + 1) % targets.length),
      ArrowUp: () => setActive((index + targets.length - 1) % targets.length),
      Enter: () => open(targets[index]),
    };
    // Enter may also end the writing of a Chinese word.
    if (steps[event.key] === undefined || event.nativeEvent.isComposing) return;
    event.preventDefault();
    if (targets.length > 0) steps[event.key]();
  };
  return (
    // The browser's own: whoever goes on typing after Ctrl-K waits for nothing.
    <dialog
      ref={dialog}
      className="dialog palette"
      aria-label={text.title}
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
      onClick={(event) => event.target === event.currentTarget && onClose()}
    >
      <input
        className="input"
        role="combobox"
        aria-expanded
        aria-controls={id}
        aria-activedescendant={targets.length > 0 ? `${id}-${index}` : undefined}
        aria-label={text.ask}
        placeholder={text.ask}
        autoComplete="off"
        spellCheck={false}
        value={wanted}
        onChange={(event) => {
          setWanted(event.target.value);
          setActive(0);
        }}
        onKeyDown={onKeyDown}
      />
      <ResultList id={id} targets={targets} index={index} onHighlight={setActive} onOpen={open} />
    </dialog>
  );
}
