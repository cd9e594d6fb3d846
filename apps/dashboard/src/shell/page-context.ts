import { type Context, createContext } from "preact";
import { useContext } from "preact/hooks";
import type { BrokerClock } from "../api/broker-clock.ts";
import type { Connection } from "../api/connection.ts";
import type { Session } from "../api/session.ts";
import type { Theme } from "./theme.ts";

/** What every part of the page may use. */
export interface PageTools {
  readonly connection: Connection;
  readonly session: Session;
  readonly clock: BrokerClock;
  /** The theme that is shown; charts take their colours from it. */
  readonly theme: Theme;
}

/** Provides the tools to all components. */
export const PageContext: Context<PageTools | null> = createContext<PageTools | null>(null);

/** Returns the tools. It must be called below {@link PageContext}. */
export function usePageTools(): PageTools {
  const tools = useContext(PageContext);
  if (tools === null) throw new Error("usePageTools needs a PageContext around it");
  return tools;
}
