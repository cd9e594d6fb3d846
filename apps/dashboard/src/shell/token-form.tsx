import type { VNode } from "preact";
import { useId, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { Button } from "../ui/button.tsx";
import { TextField } from "../ui/fields.tsx";
import { messages } from "./messages.ts";
import { usePageTools } from "./page-context.ts";

interface TokenFormProps {
  /** Why the broker refused the request, if it has. */
  readonly reason?: string;
  /** The role that the token needs. */
  readonly needed?: "reader" | "admin";
}

/** Asks for a token, and reloads the page with it. */
export function TokenForm({ reason, needed = "reader" }: TokenFormProps): VNode {
  const t = useMessages(messages);
  const { token } = usePageTools();
  const titleId = useId();
  const [text, setText] = useState("");
  const [isKept, setKept] = useState(true);
  const submit = (event: Event): void => {
    event.preventDefault();
    if (token.keep(text)) location.reload();
    else setKept(false);
  };
  return (
    <form class="ui-card ui-stack token-form" aria-labelledby={titleId} onSubmit={submit}>
      <h2 id={titleId}>
        {needed === "admin" ? t.adminNeeded : token.text === null ? t.tokenAsked : t.tokenRefused}
      </h2>
      {reason !== undefined && (
        <p class="muted" role="status">
          {t.tokenReason(reason)}
        </p>
      )}
      <TextField
        type="password"
        label={t.token}
        placeholder="mon_…"
        required
        value={text}
        error={isKept ? undefined : t.tokenNotKept}
        onValue={setText}
      />
      <Button type="submit" variant="primary">
        {t.signIn}
      </Button>
      <p class="muted">
        {t.tokenHelp} <code>monctl token create {needed}</code>
      </p>
    </form>
  );
}
