/** Copies text to the clipboard, even on pages served over plain HTTP. */

/** The Clipboard API exists only in secure contexts; a copy event works everywhere. */
function copyByEvent(text: string): boolean {
  let isSet = false;
  const onCopy = (event: ClipboardEvent) => {
    if (event.clipboardData === null) return;
    event.clipboardData.setData("text/plain", text);
    event.preventDefault();
    isSet = true;
  };
  // Safari fires the event only if something is selected.
  const focused = document.activeElement as HTMLElement | null;
  const field = Object.assign(document.createElement("textarea"), { value: " ", readOnly: true });
  field.style.position = "fixed";
  field.style.opacity = "0";
  document.body.append(field);
  field.select();
  document.addEventListener("copy", onCopy);
  try {
    return document.execCommand("copy") && isSet;
  } finally {
    document.removeEventListener("copy", onCopy);
    field.remove();
    focused?.focus();
  }
}

/** Returns whether the browser accepted the text. */
export async function copyText(text: string): Promise<boolean> {
  if (!isSecureContext || navigator.clipboard === undefined) return copyByEvent(text);
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch (error) {
    if (!(error instanceof DOMException)) throw error;
    return copyByEvent(text);
  }
}
