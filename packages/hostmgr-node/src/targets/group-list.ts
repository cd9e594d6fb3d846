import { shownName } from "@mon/config-file/internal";
import type { TargetGroup } from "@mon/hostmgr/targets";
import { list, map, optional, string, stringMap, unknown } from "./decode.ts";
import { addressLabel } from "./labels.ts";

/**
 * Decodes the format of file and HTTP discovery. Unlike a list of hosts, it allows any string as a target, such as the URL of a
 * blackbox probe, and one invalid entry makes all of it invalid.
 *
 * @param originLabel - the label that gets `origin`, which is the file or URL
 */
export function decodeGroups(document: unknown, originLabel: string, origin: string): TargetGroup[] {
  return list(optional(map(unknown)))(document).map((entry, i) => {
    const place = `entry ${i + 1}`;
    if (entry === undefined) throw new TypeError(`${place} is empty`);
    // Go matches JSON fields without regard to case, and some generators write `Targets`.
    const { targets, labels, ...rest } = Object.fromEntries(
      Object.entries(entry).map(([name, value]) => [name.toLowerCase(), value]),
    );
    const [other] = Object.keys(rest);
    if (other !== undefined)
      throw new TypeError(
        `${place} has the field ${shownName(other)}, but only targets and labels are allowed`,
      );
    const ownLabels = stringMap(labels, `the labels of ${place}`);
    if ("" in ownLabels) throw new TypeError(`${place} has a label without a name`);
    return {
      id: `${origin}:${i}`,
      labels: { ...ownLabels, [originLabel]: origin },
      targets: list(string)(targets, `the targets of ${place}`).map((address) => addressLabel(address)),
    };
  });
}
