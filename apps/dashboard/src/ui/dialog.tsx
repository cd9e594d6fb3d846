import type { ComponentChildren, VNode } from "preact";
import { useId, useState } from "preact/hooks";
import { useAction } from "../api/use-action.ts";
import { useMessages } from "../i18n/language.ts";
import { Button, IconButton } from "./button.tsx";
import { messages } from "./messages.ts";
import { ActionError } from "./states.tsx";
import { useModal } from "./use-modal.ts";

interface DialogProps {
  readonly title: string;
  /** Called for Escape and the close button. The caller closes the dialog by no longer rendering it. */
  readonly onClose: () => void;
  readonly isWide?: boolean;
  readonly children: ComponentChildren;
}

/** A modal dialog, which is open while it is rendered. Its first control gets the focus. */
export function Dialog({ title, onClose, isWide = false, children }: DialogProps): VNode {
  const t = useMessages(messages);
  const titleId = useId();
  const ref = useModal();
  const cancel = (event: Event): void => {
    event.preventDefault();
    onClose();
  };
  // Browsers let a page refuse `cancel` only once in a row, and then close the dialog themselves.
  const takeEscape = (event: KeyboardEvent): void => {
    if (event.key !== "Escape" || event.isComposing) return;
    event.stopPropagation();
    cancel(event);
  };
  return (
    <dialog
      ref={ref}
      class={isWide ? "ui-dialog is-wide" : "ui-dialog"}
      aria-labelledby={titleId}
      onCancel={cancel}
      onKeyDown={takeEscape}
    >
      <h2 id={titleId}>{title}</h2>
      <div class="ui-stack">{children}</div>
      <IconButton icon="close" label={t.close} onClick={onClose} />
    </dialog>
  );
}

interface ConfirmDialogProps extends DialogProps {
  /** Names the action, such as "Revoke token". */
  readonly confirmLabel: string;
  readonly isDangerous?: boolean;
  /** False while the effect is still loading or the input is invalid. */
  readonly canConfirm?: boolean;
  /** Whether `onClose` is not called after the change, because the caller shows its result. */
  readonly staysOpen?: boolean;
  /** Whether the user has entered something, so that Escape and the close button ask before they discard it. */
  readonly hasChanges?: boolean;
  /** Makes the change. The dialog closes when it resolves, and shows the error when it rejects. */
  readonly onConfirm: () => Promise<unknown>;
}

/** Shows the effect of a change, with any fields that it needs, and asks before making it. */
export function ConfirmDialog(props: ConfirmDialogProps): VNode {
  const {
    confirmLabel,
    isDangerous = false,
    canConfirm = true,
    staysOpen,
    hasChanges = false,
    onConfirm,
    children,
    ...dialog
  } = props;
  const t = useMessages(messages);
  const { run, isRunning, error } = useAction(onConfirm);
  const [isAsking, setAsking] = useState(false);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (canConfirm && (await run()) && !staysOpen) dialog.onClose();
  };
  return (
    <Dialog {...dialog} onClose={hasChanges ? () => setAsking(true) : dialog.onClose}>
      <form class="ui-stack" onSubmit={submit}>
        {children}
        {error !== undefined && <ActionError error={error} />}
        <div class="ui-dialog-actions">
          <Button onClick={dialog.onClose}>{t.cancel}</Button>
          <Button
            type="submit"
            variant={isDangerous ? "danger" : "primary"}
            disabled={!canConfirm}
            aria-busy={isRunning}
          >
            {confirmLabel}
          </Button>
        </div>
      </form>
      {isAsking && (
        <Dialog title={t.discardTitle} onClose={() => setAsking(false)}>
          <div class="ui-dialog-actions">
            <Button onClick={() => setAsking(false)}>{t.keepEditing}</Button>
            <Button variant="danger" onClick={dialog.onClose}>
              {t.discard}
            </Button>
          </div>
        </Dialog>
      )}
    </Dialog>
  );
}
