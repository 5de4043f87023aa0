import { cloneElement, type ReactElement, type ReactNode, Suspense, useState } from "react";
import type { IconName } from "./icon.tsx";
import { later } from "./later.ts";

export interface MenuItem {
  readonly label: ReactNode;
  readonly icon?: IconName;
  readonly isDangerous?: boolean;
  readonly isChosen?: boolean;
  readonly onClick: () => void;
}

export interface MenuProps {
  /** What opens it: an element that takes a button's properties. */
  readonly trigger: ReactElement<Record<string, unknown>>;
  readonly items: readonly MenuItem[];
}

const OpenMenu = later(() => import("./overlays.tsx"), ({ OpenMenu }) => OpenMenu);

export function Menu({ trigger, items }: MenuProps) {
  const [isWanted, setWanted] = useState(false);
  const closed = cloneElement(trigger, {
    "aria-haspopup": "menu",
    "aria-expanded": false,
    onClick: () => setWanted(true),
  });
  if (!isWanted) return closed;
  return (
    <Suspense fallback={closed}>
      <OpenMenu trigger={trigger} items={items} />
    </Suspense>
  );
}
