import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { ButtonLink } from "../ui/button.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { EmptyState } from "../ui/states.tsx";
import { messages } from "./messages.ts";

/** The view of a path that does not exist. */
export function NotFound(): VNode {
  const t = useMessages(messages);
  return (
    <>
      <PageHeader title={t.notFound} />
      <EmptyState
        icon="search"
        title={t.notFoundDetail}
        action={<ButtonLink to="/">{t.toOverview}</ButtonLink>}
      />
    </>
  );
}
