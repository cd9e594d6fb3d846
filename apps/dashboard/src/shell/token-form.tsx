import { Code } from "@connectrpc/connect";
import type { VNode } from "preact";
import { useId, useState } from "preact/hooks";
import { useAction } from "../api/use-action.ts";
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

/** Asks for a token, signs in with it, and reloads the page. */
export function TokenForm({ reason, needed = "reader" }: TokenFormProps): VNode {
  const t = useMessages(messages);
  const { session } = usePageTools();
  const titleId = useId();
  const [text, setText] = useState("");
  const { run, isRunning, error } = useAction(() => session.signIn(text));
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (session.canKeep && (await run())) location.reload();
  };
  const title =
    needed === "admin" ? t.adminNeeded : session.header === undefined ? t.tokenAsked : t.sessionEnded;
  const refusal = error?.rawMessage ?? reason;
  return (
    <form class="ui-card ui-stack token-form" aria-labelledby={titleId} onSubmit={submit}>
      <h2 id={titleId}>{error === undefined ? title : t.tokenRefused}</h2>
      {refusal !== undefined && (
        <p class="muted" role="status">
          {t.tokenReason(refusal)} {error?.code === Code.PermissionDenied && t.rolesNeeded}
        </p>
      )}
      <TextField
        type="password"
        label={t.token}
        placeholder="mon_…"
        required
        value={text}
        error={session.canKeep ? undefined : t.tokenNotKept}
        onValue={setText}
      />
      <Button type="submit" variant="primary" aria-busy={isRunning}>
        {t.signIn}
      </Button>
      <p class="muted">
        {t.tokenHelp} <code>monctl token create {needed}</code>
      </p>
    </form>
  );
}
