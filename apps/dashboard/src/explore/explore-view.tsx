import type { VNode } from "preact";
import { BoardList } from "../boards/board-list.tsx";
import { BoardPage } from "../boards/board-page.tsx";
import { useMessages } from "../i18n/language.ts";
import { NotFound } from "../shell/not-found.tsx";
import { useRoute } from "../shell/router.ts";
import { ButtonLink } from "../ui/button.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { Tabs } from "../ui/tabs.tsx";
import { messages } from "./messages.ts";
import { QueryPage } from "./query-page.tsx";
import "./explore.css";

/** The views at `#/explore`, `#/explore/boards` and `#/explore/boards/<name>`. */
export function ExploreView(): VNode {
  const t = useMessages(messages);
  const [, section, board, ...rest] = useRoute().segments;
  if ((section !== undefined && section !== "boards") || rest.length > 0) return <NotFound />;
  if (board !== undefined) return <BoardPage key={board} name={board} />;
  const tabs = [
    { to: "/explore", label: t.queryTab },
    { to: "/explore/boards", label: t.boards },
  ];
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
      <Tabs label={t.explore} tabs={tabs} current={section === undefined ? "/explore" : "/explore/boards"} />
      {section === undefined ? <QueryPage /> : <BoardList />}
    </>
  );
}
