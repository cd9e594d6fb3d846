import { textOf } from "@mon/config-file/internal";
import { type Board, type BoardOmission, BoardService } from "@mon/proto";
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { useQuery } from "../api/use-query.ts";
import { useClient } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useRoute } from "../shell/router.ts";
import { Button } from "../ui/button.tsx";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { Checkbox, TextArea, TextField } from "../ui/fields.tsx";
import { Loading, Notice } from "../ui/states.tsx";
import { boardPath, NAME_LENGTH_MAX } from "./board.ts";
import { messages } from "./messages.ts";

/** Decodes a file strictly. `File.text` would silently replace the characters of another encoding. */
async function readText(file: File, notUtf8: string): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  try {
    return textOf(bytes);
  } catch (cause) {
    throw new Error(notUtf8, { cause });
  }
}

/** Reads a Grafana dashboard or an exported board, shows what would be left out, and then stores the board. */
export function ImportDialog({
  title: heading,
  boards,
  onClose,
}: {
  title: string;
  boards: readonly Board[];
  onClose: () => void;
}): VNode {
  const t = useMessages(messages);
  const { navigate } = useRoute();
  const client = useClient(BoardService);
  const picker = useRef<HTMLInputElement>(null);
  const [file, setFile] = useState<File>();
  const [pasted, setPasted] = useState("");
  const [typedName, setTypedName] = useState<string>();
  // This is the revision that the user has agreed to replace.
  const [replaced, setReplaced] = useState<number>();
  const { data, error, isLoading } = useQuery(
    file === undefined ? pasted.trim() || null : `${file.name} ${file.size} ${file.lastModified}`,
    async (signal) => {
      const json = file === undefined ? pasted : await readText(file, t.notUtf8(file.name));
      return await client.convertGrafanaDashboard({ json }, { signal });
    },
    { intervalMs: null, debounceMs: 200 },
  );
  const name = (typedName ?? data?.name ?? "").trim();
  const revision = boards.find((board) => board.name === name)?.revision;
  const store = async (): Promise<void> => {
    const content = { name, layout: data?.layout };
    await (revision === undefined
      ? client.createBoard(content)
      : client.updateBoard({ ...content, revision }));
    navigate(boardPath(name));
  };
  const changesMeaning = data?.omissions.some(({ kind }) => kind !== "style");
  const canConfirm =
    name !== "" &&
    data !== undefined &&
    (data.panelsConverted > 0 || data.omissions.length === 0) &&
    (revision === undefined || revision === replaced);
  return (
    <ConfirmDialog
      title={heading}
      isWide
      confirmLabel={t.import}
      canConfirm={canConfirm}
      onConfirm={store}
      onClose={onClose}
    >
      <div class="ui-row">
        <Button onClick={() => picker.current?.click()}>{t.chooseFile}</Button>
        <span class="muted board-name">{file?.name ?? t.importHint}</span>
        {/* Closing the file chooser fires `cancel`, which would close the dialog. */}
        <input
          ref={picker}
          type="file"
          accept=".json,application/json"
          hidden
          onChange={(event) => setFile(event.currentTarget.files?.[0])}
          onCancel={(event) => event.stopPropagation()}
        />
      </div>
      {file === undefined && <TextArea label={t.pasteJson} rows={5} value={pasted} onValue={setPasted} />}
      {isLoading && <Loading />}
      {error !== undefined && (
        <Notice tone="bad" title={t.notConverted}>
          {error.rawMessage}
        </Notice>
      )}
      {data !== undefined && (
        <>
          <TextField
            label={t.name}
            maxLength={NAME_LENGTH_MAX}
            value={typedName ?? data.name}
            onValue={setTypedName}
          />
          {revision !== undefined && (
            <Checkbox
              label={t.replaceExisting(name)}
              checked={revision === replaced}
              onChecked={(isOn) => setReplaced(isOn ? revision : undefined)}
            />
          )}
          <Notice
            tone={changesMeaning ? "warning" : "good"}
            title={t.converted(data.panelsConverted, data.panelsFound)}
          />
          {changesMeaning && <h3>{t.meaningChanges}</h3>}
          {Object.entries(t.omitted).map(([kind, title]) => (
            <OmissionList
              key={kind}
              title={title}
              isOpen
              omissions={data.omissions.filter((each) => each.kind === kind)}
            />
          ))}
          <OmissionList
            title={t.styleChanges}
            isOpen={false}
            omissions={data.omissions.filter(({ kind }) => kind === "style")}
          />
        </>
      )}
    </ConfirmDialog>
  );
}

function OmissionList({
  title,
  isOpen,
  omissions,
}: {
  title: string;
  isOpen: boolean;
  omissions: readonly BoardOmission[];
}): VNode | null {
  if (omissions.length === 0) return null;
  return (
    <details class="board-omissions" open={isOpen}>
      <summary>{title}</summary>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <ul tabIndex={0} aria-label={title}>
        {omissions.map(({ detail, places }) => (
          <li key={detail}>
            <code>{detail}</code>
            <span class="muted">{places.join(" · ")}</span>
          </li>
        ))}
      </ul>
    </details>
  );
}
