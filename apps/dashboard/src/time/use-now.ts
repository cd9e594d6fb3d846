import { useEffect, useState } from "preact/hooks";
import { usePageTools } from "../shell/page-context.ts";

/** Returns the broker's time, and renders the component again after each period while the page is visible. */
export function useNow(periodMs = 1_000): number {
  const { clock } = usePageTools();
  const [, setTicks] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => document.hidden || setTicks((ticks) => ticks + 1), periodMs);
    return () => clearInterval(timer);
  }, [periodMs]);
  return clock.now();
}
