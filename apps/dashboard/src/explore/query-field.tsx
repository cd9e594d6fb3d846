import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { usePageTools } from "../shell/page-context.ts";
import { Button } from "../ui/button.tsx";
import { TextArea } from "../ui/fields.tsx";
import { messages } from "./messages.ts";
import type { PromqlEditor } from "./promql-editor.ts";

interface QueryFieldProps {
  /** The query whose result is shown. A new one replaces the text in the editor. */
  readonly query: string;
  readonly onRun: (query: string) => void;
}

/** The PromQL editor with its Run button. The editor's code is loaded on demand; if that fails, a plain field replaces it. */
export function QueryField({ query, onRun }: QueryFieldProps): VNode {
  const t = useMessages(messages);
  const { connection } = usePageTools();
  const host = useRef<HTMLDivElement>(null);
  const [editor, setEditor] = useState<PromqlEditor | "failed" | null>(null);
  const [draft, setDraft] = useState(query);
  const [problem, setProblem] = useState<string | undefined>(undefined);
  const latestOnRun = useRef(onRun);
  latestOnRun.current = onRun;

  useEffect(() => {
    let isMounted = true;
    let created: PromqlEditor | undefined;
    import("./promql-editor.ts").then(
      ({ createEditor }) => {
        // The element is removed before the effect's cleanup runs.
        if (!isMounted || host.current === null) return;
        created = createEditor(host.current, {
          fetch: (path, init) => connection.fetch(path, init),
          onChange(text, found) {
            setDraft(text);
            setProblem(found);
          },
          onRun: (text) => latestOnRun.current(text),
        });
        setEditor(created);
      },
      () => setEditor("failed"),
    );
    return () => {
      isMounted = false;
      created?.destroy();
    };
  }, []);
  const loaded = editor === "failed" ? null : editor;
  useLayoutEffect(() => {
    setDraft(query);
    loaded?.setQuery(query);
  }, [loaded, query]);
  useLayoutEffect(() => loaded?.setTexts({ label: t.query, placeholder: t.queryPlaceholder }), [loaded, t]);

  // Outside the shadow root, a key seems to come from the host element, so the page would treat typed text as shortcuts.
  const keepTyping = (event: KeyboardEvent): void => {
    if (!event.ctrlKey && !event.metaKey) event.stopPropagation();
  };
  return (
    <div class="explore-query">
      {editor === "failed" ? (
        <TextArea label={t.query} isLabelHidden rows={2} value={draft} onValue={setDraft} />
      ) : (
        // biome-ignore lint/a11y/noStaticElementInteractions: the editor within it is the control
        <div ref={host} class="explore-editor" data-invalid={problem !== undefined} onKeyDown={keepTyping} />
      )}
      <Button variant="primary" onClick={() => onRun(draft)}>
        {t.run}
      </Button>
      <p role="status" class={problem === undefined ? "muted from-tablet" : "ui-field-error"}>
        {problem ?? t.editorKeys}
      </p>
    </div>
  );
}
