import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { NotFound } from "../shell/not-found.tsx";
import { useRoute } from "../shell/router.ts";
import { ButtonLink } from "../ui/button.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { messages } from "./messages.ts";
import { QueryPage } from "./query-page.tsx";
import "./explore.css";

/** The view at `#/explore`. */
export function ExploreView(): VNode {
  const t = useMessages(messages);
  if (useRoute().segments.length > 1) return <NotFound />;
  return (
    <>
      <PageHeader
        title={t.explore}
        actions={
          <ButtonLink icon="changes" to="/changes">
            {t.whatChanged}
          </ButtonLink>
        }
      />
      <QueryPage />
    </>
  );
}
