import type { VNode } from "preact";
import { useId } from "preact/hooks";
import type { Option } from "./fields.tsx";
import { type Destination, Link } from "./link.tsx";

interface Tab extends Destination {
  readonly label: string;
  readonly count?: number | undefined;
}

/** Links to the parts of a view. @param current - the `to` of the tab that is shown */
export function Tabs({
  label,
  tabs,
  current,
}: {
  label: string;
  tabs: readonly Tab[];
  current: string;
}): VNode {
  return (
    <nav class="ui-tabs" aria-label={label}>
      {tabs.map(({ label: text, count, ...destination }) => (
        <Link
          key={destination.to}
          {...destination}
          aria-current={destination.to === current ? "page" : undefined}
        >
          {text} {count !== undefined && <span class="ui-badge">{count}</span>}
        </Link>
      ))}
    </nav>
  );
}

interface SegmentedProps<Value extends string> {
  readonly label: string;
  readonly value: Value;
  readonly options: readonly Option<Value>[];
  readonly onValue: (value: Value) => void;
}

/** A choice among a few ways to show something. Arrow keys change it, so it must not change anything on the broker. */
export function Segmented<Value extends string>({
  label,
  value,
  options,
  onValue,
}: SegmentedProps<Value>): VNode {
  const name = useId();
  return (
    <div class="ui-segmented" role="radiogroup" aria-label={label}>
      {options.map((option) => (
        <label key={option.value}>
          <input
            type="radio"
            name={name}
            checked={option.value === value}
            onChange={() => onValue(option.value)}
          />
          <span>{option.label}</span>
        </label>
      ))}
    </div>
  );
}
