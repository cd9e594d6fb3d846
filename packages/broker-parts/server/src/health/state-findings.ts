import type { UnusedFile } from "@mon/shared-state";
import type { Finding } from "./finding.ts";

/** Reports a file with rules, boards or other state that is not in force. */
export function unusedFileFinding({ path, kinds, damage, isSetAside }: UnusedFile): Finding {
  const isDamaged = isSetAside || damage !== undefined;
  // The reason may quote the file, and the summary is printed on terminals.
  const reason = damage?.slice(0, 200).replace(/\p{C}/gu, "?");
  const origin = isSetAside
    ? "was unreadable at an earlier start"
    : "is left from when this broker was standalone";
  const adopt = "run monctl adopt on this broker";
  return {
    kind: isDamaged ? "state_damaged" : "state_unadopted",
    severity: isDamaged ? "warning" : "notice",
    summary: reason === undefined ? `${path} ${origin}` : `${path} is unreadable (${reason})`,
    meaning: isDamaged
      ? `its ${kinds.join(", ")} may be missing`
      : `the cluster has not adopted its ${kinds.join(", ")}`,
    remedy:
      reason === undefined
        ? `${adopt}, or delete the file`
        : `repair the file and ${adopt}, or restore a backup and delete the file`,
    brokerIds: [],
  };
}
