import { cloneElement, type ReactElement, type ReactNode, Suspense, useState } from "react";
import type { IconName } from "./icon.tsx";
import { lazyComponent } from "./lazy_component.ts";

export interface MenuItem {
  readonly label: ReactNode;
  readonly icon?: IconName;
  readonly isDangerous?: boolean;
  readonly isSelected?: boolean;
  /** If it is set, the item is disabled. */
  readonly disabledReason?: string;
  readonly onClick: () => void;
}

export interface MenuProps {
  /** The element that opens the menu. It must accept button props. */
  readonly trigger: ReactElement<Record<string, unknown>>;
  readonly items: readonly MenuItem[];
}

const OpenMenu = lazyComponent(() => import("./overlays.tsx"), ({ OpenMenu }) => OpenMenu);

export function Menu({ trigger, items }: MenuProps) {
  const [isActivated, setActivated] = useState(false);
  const closed = cloneElement(trigger, {
    "aria-haspopup": "menu",
    "aria-expanded": false,
    onClick: () => setActivated(true),
  });
  if (!isActivated) return closed;
  return (
    <Suspense fallback={closed}>
      <OpenMenu trigger={trigger} items={items} />
    </Suspense>
  );
}
