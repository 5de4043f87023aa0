import type { ComponentProps, ReactNode } from "react";
import { Icon, type IconName } from "./icon.tsx";

interface Look {
  readonly kind?: "main" | "danger" | "quiet";
  readonly small?: boolean;
  readonly icon?: IconName;
}

function lookOf({ kind, small, icon }: Look, children: ReactNode) {
  const isIcon = icon !== undefined && children === undefined;
  return {
    className: "button",
    "data-kind": kind,
    "data-small": small || undefined,
    "data-icon": isIcon || undefined,
  };
}

/** A button that shows an icon alone needs an `aria-label`. */
export function Button(
  { kind, small, icon, children, ...others }: Look & ComponentProps<"button">,
) {
  return (
    <button type="button" {...lookOf({ kind, small, icon }, children)} {...others}>
      {icon && <Icon name={icon} />}
      {children}
    </button>
  );
}

export function LinkButton({ kind, small, icon, children, ...others }: Look & ComponentProps<"a">) {
  return (
    <a {...lookOf({ kind, small, icon }, children)} {...others}>
      {icon && <Icon name={icon} />}
      {children}
    </a>
  );
}
