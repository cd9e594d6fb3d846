import { AccessRole } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useCaller } from "../shell/broker-state.tsx";
import { TextField } from "../ui/fields.tsx";
import { messages } from "./messages.ts";

/** Shows the name that an action will carry. Only a user without a token or a certificate can enter one. */
export function AuthorField(props: { value: string; onValue: (name: string) => void }): VNode {
  const label = useMessages(messages).silence.author;
  const { role = AccessRole.UNSPECIFIED, displayName = "" } = useCaller().data ?? {};
  if (role === AccessRole.UNSPECIFIED) return <TextField label={label} maxLength={100} {...props} />;
  return <TextField disabled label={label} value={displayName} />;
}
