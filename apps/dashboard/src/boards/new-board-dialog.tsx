import { BoardService } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useRoute } from "../shell/router.ts";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { TextField } from "../ui/fields.tsx";
import { boardPath, NAME_LENGTH_MAX } from "./board.ts";
import { draftOf, keepDraft } from "./editor/use-draft.ts";
import { messages } from "./messages.ts";

/** Creates an empty board, and opens its editor. */
export function NewBoardDialog({ names, onClose }: { names: readonly string[]; onClose: () => void }): VNode {
  const t = useMessages(messages);
  const { navigate } = useRoute();
  const client = useClient(BoardService);
  const [typed, setTyped] = useState("");
  const name = typed.trim();
  const error = names.includes(name) ? t.nameInUse(name) : undefined;
  const create = async (): Promise<void> => {
    const { board } = await client.createBoard({ name, layout: { rows: [{}] } });
    keepDraft(name, board && draftOf(board));
    navigate(boardPath(name));
  };
  return (
    <ConfirmDialog
      title={t.createBoard}
      confirmLabel={t.create}
      canConfirm={name !== "" && error === undefined}
      onConfirm={create}
      onClose={onClose}
    >
      <TextField
        label={t.name}
        hint={t.shared}
        error={error}
        maxLength={NAME_LENGTH_MAX}
        value={typed}
        onValue={setTyped}
      />
    </ConfirmDialog>
  );
}
