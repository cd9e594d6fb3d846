import type { VNode } from "preact";
import { NotFound } from "../shell/not-found.tsx";
import { useRoute } from "../shell/router.ts";
import { BoardList } from "./board-list.tsx";
import { BoardPage } from "./board-page.tsx";
import "./boards.css";

/** The views at `#/boards` and `#/boards/<name>`. */
export function BoardsView(): VNode {
  const [, name, ...rest] = useRoute().segments;
  if (rest.length > 0) return <NotFound />;
  return name === undefined ? <BoardList /> : <BoardPage key={name} name={name} />;
}
