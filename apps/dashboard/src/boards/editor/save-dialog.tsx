import { Code, ConnectError } from "@connectrpc/connect";
import { type Board, BoardService } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient } from "../../api/use-rpc.ts";
import { useMessages } from "../../i18n/language.ts";
import { ConfirmDialog } from "../../ui/dialog.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import { Notice } from "../../ui/states.tsx";
import { useToast } from "../../ui/toast.tsx";
import { NAME_LENGTH_MAX } from "../board.ts";
import { messages as boardMessages } from "../messages.ts";
import { messages } from "./messages.ts";
import type { Draft } from "./use-draft.ts";

interface SaveDialogProps {
  readonly draft: Draft;
  readonly onSaved: (board: Board | undefined) => void;
  readonly onClose: () => void;
}

/** Saves, renames or copies a board. If another user has changed it, the user chooses between a copy and replacing their version. */
export function SaveDialog({ draft: { base, layout }, onSaved, onClose }: SaveDialogProps): VNode {
  const t = useMessages(messages);
  const shared = useMessages(boardMessages);
  const toast = useToast();
  const client = useClient(BoardService);
  const [typed, setTyped] = useState(base.name);
  const [isCopy, setCopy] = useState(false);
  // This is the stored revision as the user knows it, or undefined if the board no longer exists.
  const [revision, setRevision] = useState<number | undefined>(base.revision);
  const name = typed.trim();
  const copyName = t.copyOf(base.name).slice(0, NAME_LENGTH_MAX);
  const chooseCopy = (isOn: boolean): void => {
    setCopy(isOn);
    if (typed === base.name || typed === copyName) setTyped(isOn ? copyName : base.name);
  };
  const save = async (): Promise<void> => {
    const creates = isCopy || revision === undefined;
    try {
      const { board } = await (creates
        ? client.createBoard({ name, layout })
        : client.updateBoard({ name: base.name, revision, newName: name, layout }));
      toast(t.saved);
      onSaved(board);
    } catch (error) {
      const { code } = ConnectError.from(error);
      if (code === Code.AlreadyExists) throw new ConnectError(shared.nameInUse(name), code);
      if (creates || (code !== Code.Aborted && code !== Code.NotFound)) throw error;
      // A cluster that is being upgraded refuses with the same code as a conflict.
      const { board } = await client.getBoard({ name: base.name });
      if (board?.revision === revision) throw error;
      setRevision(board?.revision);
      chooseCopy(board !== undefined);
    }
  };
  const hasConflict = revision !== base.revision;
  const overwrites = hasConflict && revision !== undefined && !isCopy;
  return (
    <ConfirmDialog
      title={t.saveBoard}
      confirmLabel={overwrites ? t.overwrite : isCopy ? t.saveCopy : t.saveBoard}
      isDangerous={overwrites}
      canConfirm={name !== ""}
      staysOpen
      onConfirm={save}
      onClose={onClose}
    >
      {hasConflict && (
        <Notice tone="warning" title={t.notSaved}>
          {revision === undefined ? t.gone : t.conflict}
        </Notice>
      )}
      <TextField
        label={shared.name}
        hint={shared.shared}
        maxLength={NAME_LENGTH_MAX}
        value={typed}
        onValue={setTyped}
      />
      {revision !== undefined && <Checkbox label={t.asCopy} checked={isCopy} onChecked={chooseCopy} />}
    </ConfirmDialog>
  );
}
