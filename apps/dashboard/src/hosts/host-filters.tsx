import type { VNode } from "preact";
import { formatCount } from "../i18n/unit.ts";
import { Icon } from "../ui/icon.tsx";
import type { Fleet } from "./fleet.ts";
import type { HostFilter } from "./host-query.ts";
import { HOST_SOURCES } from "./host-source.ts";
import { HOST_STATES } from "./host-state.ts";

interface HostFiltersProps {
  readonly fleet: Fleet | null;
  readonly filter: HostFilter;
  readonly onFilter: (part: Partial<HostFilter>) => void;
}

/** Filters by state, with counts, and by source. */
export function HostFilters({ fleet, filter, onFilter }: HostFiltersProps): VNode {
  const { states, source, maintained } = filter;
  const toggled = (word: string): string[] =>
    states.includes(word) ? states.filter((each) => each !== word) : [...states, word];
  const maintainedCount = fleet?.maintained ?? 0;
  return (
    <>
      <fieldset class="states">
        <legend class="hidden">Hosts in these states</legend>
        {[...HOST_STATES].map(([state, { word, level }]) => {
          const count = fleet?.byState.get(state) ?? 0;
          if (count === 0 && !states.includes(word)) return null;
          return (
            <label key={word} class={level}>
              <input
                type="checkbox"
                checked={states.includes(word)}
                onChange={() => onFilter({ states: toggled(word) })}
              />
              <span>
                <Icon name={level} /> <span class="word">{word}</span>{" "}
                <data value={count}>{formatCount(count)}</data>
              </span>
            </label>
          );
        })}
        {(maintainedCount > 0 || maintained) && (
          <label>
            <input
              type="checkbox"
              checked={maintained}
              onChange={() => onFilter({ maintained: !maintained })}
            />
            <span>
              <Icon name="maintenance" /> In maintenance{" "}
              <data value={maintainedCount}>{formatCount(maintainedCount)}</data>
            </span>
          </label>
        )}
      </fieldset>
      <select
        aria-label="Known by"
        value={source}
        onChange={(event) => onFilter({ source: event.currentTarget.value })}
      >
        <option value="">Any source</option>
        {[...HOST_SOURCES].map(([word, { text }]) => (
          <option key={word} value={word}>
            Known by {text}
          </option>
        ))}
      </select>
    </>
  );
}
