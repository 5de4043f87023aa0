import type { ComponentProps, ReactNode } from "react";
import { Icon, type IconName } from "./icon.tsx";

interface Appearance {
  readonly kind?: "primary" | "danger" | "quiet";
  readonly small?: boolean;
  readonly icon?: IconName;
}

function attributesOf({ kind, small, icon }: Appearance, children: ReactNode) {
  const isIcon = icon !== undefined && children === undefined;
  return {
    className: "button",
    "data-kind": kind,
    "data-small": small || undefined,
    "data-icon": isIcon || undefined,
  };
}

/** An icon-only button needs an `aria-label`. */
export function Button(
  { kind, small, icon, children, ...rest }: Appearance & ComponentProps<"button">,
) {
  return (
    <button type="button" {...attributesOf({ kind, small, icon }, children)} {...rest}>
      {icon && <Icon name={icon} />}
      {children}
    </button>
  );
}

export function LinkButton(
  { kind, small, icon, children, ...rest }: Appearance & ComponentProps<"a">,
) {
  return (
    <a {...attributesOf({ kind, small, icon }, children)} {...rest}>
      {icon && <Icon name={icon} />}
      {children}
    </a>
  );
}
