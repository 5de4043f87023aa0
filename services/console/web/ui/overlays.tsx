/**
 * What opens above the page. Its library is as large as all the rest, so it comes once the page is there:
 * `dialog.tsx`, `menu.tsx`, `select.tsx` and `tip.tsx` stand in for it until then.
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
  const { title, about, isWide, onClose, children, foot, onSubmit, close } = props;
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
                // What opens from a dialog is its child for React, though not on the page.
                event.stopPropagation();
                onSubmit?.();
              }}
            />
          }
        >
          <div className="dialog-head">
            <div>
              <Dialog.Title>{title}</Dialog.Title>
              {about && (
                <Dialog.Description className="muted" render={<div />}>{about}</Dialog.Description>
              )}
            </div>
            <Button icon="close" kind="quiet" aria-label={close} onClick={onClose} />
          </div>
          <div className="dialog-body">{children}</div>
          {foot && <div className="dialog-foot">{foot}</div>}
        </Dialog.Popup>
      </Dialog.Portal>
    </Dialog.Root>
  );
}

/** It is open at first: somebody has asked for it. */
export function OpenMenu({ trigger, items }: MenuProps) {
  return (
    <Menu.Root defaultOpen>
      <Menu.Trigger render={trigger} />
      <Menu.Portal>
        <Menu.Positioner className="above" sideOffset={4} align="end">
          <Menu.Popup className="popup">
            {items.map(({ label, icon, isDangerous, isChosen, onClick }, i) => (
              <Menu.Item
                key={i}
                className="choice"
                data-danger={isDangerous || undefined}
                data-selected={isChosen || undefined}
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

/** It is open at first, too. */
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
          <Select.Positioner className="above" sideOffset={4} alignItemWithTrigger={false}>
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

export interface TipProps {
  readonly text: ReactNode;
  /** What it belongs to: an element that can have the focus. */
  readonly children: ReactElement<Record<string, unknown>>;
}

/** How long somebody has to rest on something, in milliseconds. */
const REST_MS = 400;

export function RestingTip({ text, children }: TipProps) {
  return (
    <Tooltip.Root>
      <Tooltip.Trigger delay={REST_MS} render={children} />
      <Tooltip.Portal>
        <Tooltip.Positioner className="above" sideOffset={6}>
          <Tooltip.Popup className="tip">{text}</Tooltip.Popup>
        </Tooltip.Positioner>
      </Tooltip.Portal>
    </Tooltip.Root>
  );
}
