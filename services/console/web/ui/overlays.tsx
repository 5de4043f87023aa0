/**
 * Dialogs, menus, dropdowns and tooltips. Their library is as large as the rest of the console, so
 * this module loads lazily. `dialog.tsx`, `menu.tsx`, `select.tsx` and `tooltip.tsx` render
 * placeholders until then.
 */
import { CSPProvider } from "@base-ui/react/csp-provider";
import { Dialog } from "@base-ui/react/dialog";
import { Menu } from "@base-ui/react/menu";
import { Select } from "@base-ui/react/select";
import { Tooltip } from "@base-ui/react/tooltip";
import type { ReactElement, ReactNode } from "react";
import { Button } from "./button.tsx";
import type { DialogProps } from "./dialog.tsx";
import { Icon } from "./icon.tsx";
import type { MenuProps } from "./menu.tsx";
import type { SelectProps } from "./select.tsx";
import { SelectText } from "./select.tsx";

export function OpenDialog(props: DialogProps & { readonly close: string }) {
  const { title, description, isWide, onClose, children, footer, onSubmit, close } = props;
  return (
    <Dialog.Root open onOpenChange={(isOpen) => !isOpen && onClose()}>
      <Dialog.Portal>
        <Dialog.Backdrop className="backdrop" />
        <Dialog.Popup
          className="dialog"
          data-wide={isWide || undefined}
          render={
            <form
              onSubmit={(event) => {
                event.preventDefault();
                // React events bubble through portals, so a nested dialog would also submit its
                // parent.
                event.stopPropagation();
                onSubmit?.();
              }}
            />
          }
        >
          <div className="dialog-head">
            <div>
              <Dialog.Title>{title}</Dialog.Title>
              {description && (
                <Dialog.Description className="muted" render={<div />}>
                  {description}
                </Dialog.Description>
              )}
            </div>
            <Button icon="close" kind="quiet" aria-label={close} onClick={onClose} />
          </div>
          <div className="dialog-body">{children}</div>
          {footer && <div className="dialog-foot">{footer}</div>}
        </Dialog.Popup>
      </Dialog.Portal>
    </Dialog.Root>
  );
}

/** Starts open, because it is mounted when the user activates the placeholder. */
export function OpenMenu({ trigger, items }: MenuProps) {
  return (
    <Menu.Root defaultOpen>
      <Menu.Trigger render={trigger} />
      <Menu.Portal>
        <Menu.Positioner className="overlay" sideOffset={4} align="end">
          <Menu.Popup className="popup">
            {items.map(({ label, icon, isDangerous, isSelected, disabledReason, onClick }, i) => (
              <Menu.Item
                key={i}
                className="choice"
                data-danger={isDangerous || undefined}
                data-selected={isSelected || undefined}
                disabled={disabledReason !== undefined}
                title={disabledReason}
                onClick={onClick}
              >
                {icon && <Icon name={icon} />}
                {label}
              </Menu.Item>
            ))}
          </Menu.Popup>
        </Menu.Positioner>
      </Menu.Portal>
    </Menu.Root>
  );
}

/** Starts open, like `OpenMenu`. */
export function OpenSelect<V extends string>(props: SelectProps<V>) {
  const { label, value, choices, onChange, id } = props;
  return (
    <CSPProvider disableStyleElements>
      <Select.Root
        defaultOpen
        value={value}
        onValueChange={(value) => value !== null && onChange(value)}
        items={choices}
      >
        <Select.Trigger id={id} className="select" aria-label={label}>
          <SelectText {...props} />
        </Select.Trigger>
        <Select.Portal>
          <Select.Positioner className="overlay" sideOffset={4} alignItemWithTrigger={false}>
            <Select.Popup className="popup">
              <Select.List>
                {choices.map(({ value, label }) => (
                  <Select.Item key={value} value={value} className="choice">
                    <Select.ItemText>{label}</Select.ItemText>
                  </Select.Item>
                ))}
              </Select.List>
            </Select.Popup>
          </Select.Positioner>
        </Select.Portal>
      </Select.Root>
    </CSPProvider>
  );
}

export interface TooltipProps {
  readonly text: ReactNode;
  /** The trigger, which must be focusable. */
  readonly children: ReactElement<Record<string, unknown>>;
}

const TOOLTIP_DELAY_MS = 400;

export function DelayedTooltip({ text, children }: TooltipProps) {
  return (
    <Tooltip.Root>
      <Tooltip.Trigger delay={TOOLTIP_DELAY_MS} render={children} />
      <Tooltip.Portal>
        <Tooltip.Positioner className="overlay" sideOffset={6}>
          <Tooltip.Popup className="tooltip">{text}</Tooltip.Popup>
        </Tooltip.Positioner>
      </Tooltip.Portal>
    </Tooltip.Root>
  );
}
