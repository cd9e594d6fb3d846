import { useMemo } from "preact/hooks";
import { messages as hostMessages } from "../hosts/messages.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { messages } from "./messages.ts";
import type { Wording } from "./problems.ts";

/** Returns the catalogues and the formatter of the Overview. */
export function useWording(): Wording {
  const t = useMessages(messages);
  const hostText = useMessages(hostMessages);
  const format = useFormat();
  return useMemo(() => ({ t, hostText, format }), [t, hostText, format]);
}
