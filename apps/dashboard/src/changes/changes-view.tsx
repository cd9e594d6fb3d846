import type { VNode } from "preact";
import { messages } from "../charts/messages.ts";
import { useMessages } from "../i18n/language.ts";
import { PageHeader } from "../ui/page-header.tsx";

/** The view at `#/changes`. */
export function ChangesView(): VNode {
  return <PageHeader title={useMessages(messages).whatChanged} />;
}
