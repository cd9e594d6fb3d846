import { type Context, createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Broker } from "../api/broker.ts";
import type { BrokerClock } from "../api/broker-clock.ts";
import type { HostChanges } from "../hosts/host-changes.ts";
import type { Theme } from "./theme.ts";

/** What every part of the page may use. */
export interface PageTools {
  readonly broker: Broker;
  readonly clock: BrokerClock;
  readonly changes: HostChanges;
  /** The theme that is shown; charts take their colours from it. */
  readonly theme: Theme;
}

/** Hands the tools to the parts of the page. */
export const PageContext: Context<PageTools | null> = createContext<PageTools | null>(null);

/** The tools; only inside {@link PageContext}. */
export function usePageTools(): PageTools {
  const tools = useContext(PageContext);
  if (tools === null) throw new Error("this part of the page needs a PageContext around it");
  return tools;
}
