import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { IconButton } from "../ui/button.tsx";
import { messages } from "./messages.ts";
import { usePageTools } from "./page-context.ts";

/** Forgets the token, and reloads the page so that none of its data stays in memory. Without a token it shows nothing. */
export function SignOut(): VNode | null {
  const t = useMessages(messages);
  const { token } = usePageTools();
  if (token.text === null) return null;
  const signOut = (): void => {
    token.forget();
    location.reload();
  };
  return <IconButton icon="signOut" label={t.signOut} onClick={signOut} />;
}
