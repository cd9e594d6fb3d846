import { HostState } from "@mon/proto";
import { useMemo } from "preact/hooks";
import { useAnswer } from "../api/use-answer.ts";
import { usePageTools } from "../shell/page-context.ts";
import { type Fleet, fleetFrom } from "./fleet.ts";
import { useHostChanges } from "./use-host-changes.ts";

/** How all hosts are, in numbers; null before the first response. */
export function useFleet(): Fleet | null {
  const { broker, changes } = usePageTools();
  useHostChanges();
  // While hosts are suspect an alarm may begin or end, without a change of a host.
  const answers = useMemo(
    () => changes.answers<Fleet>(({ byState }) => !byState.has(HostState.SUSPECT)),
    [changes],
  );
  return useAnswer("fleet", (signal) => answers("", async () => fleetFrom(await broker.fleet(signal))));
}
