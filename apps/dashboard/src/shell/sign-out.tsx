import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { IconButton } from "../ui/button.tsx";
import { messages } from "./messages.ts";
import { usePageTools } from "./page-context.ts";

/** The button that signs out in all tabs. Without a session it shows nothing. */
export function SignOut(): VNode | null {
  const t = useMessages(messages);
  const { session } = usePageTools();
  if (session.header === undefined) return null;
  return <IconButton icon="signOut" label={t.signOut} onClick={() => session.signOut()} />;
}
