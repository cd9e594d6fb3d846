import { useMemo } from "preact/hooks";
import { usePageTools } from "../shell/page-context.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { Format } from "./format.ts";
import { useLanguage } from "./language.ts";

/** Returns the formatters for the page's language and time zone. */
export function useFormat(): Format {
  const language = useLanguage();
  const { zone } = useTimeRange();
  const { clock } = usePageTools();
  return useMemo(() => new Format(language, zone, () => clock.now()), [language, zone, clock]);
}
