import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { Button } from "./button.tsx";
import { copyText } from "./clipboard.ts";
import { messages } from "./messages.ts";
import { useToast } from "./toast.tsx";

const CONFIRMATION_MS = 2_000;

/** A command, expression or file, with a button that copies it. Long lines wrap. */
export function CodeBlock({ text }: { text: string }): VNode {
  const t = useMessages(messages);
  const toast = useToast();
  const [isCopied, setCopied] = useState(false);
  useEffect(() => {
    if (!isCopied) return;
    const timer = setTimeout(() => setCopied(false), CONFIRMATION_MS);
    return () => clearTimeout(timer);
  }, [isCopied]);
  const copy = async (): Promise<void> => {
    if (await copyText(text)) setCopied(true);
    else toast(t.copyFailed, "warning");
  };
  return (
    <div class="ui-code">
      <pre>
        <code>{text}</code>
      </pre>
      <Button isSmall icon={isCopied ? "good" : "copy"} aria-live="polite" onClick={copy}>
        {isCopied ? t.copied : t.copy}
      </Button>
    </div>
  );
}
