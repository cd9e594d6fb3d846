import type { ComponentChildren, ComponentProps, VNode } from "preact";
import { useId } from "preact/hooks";
import { Icon } from "./icon.tsx";

interface FieldProps {
  readonly label: string;
  /** Whether only screen readers get the label, as in a toolbar. */
  readonly isLabelHidden?: boolean;
  readonly hint?: ComponentChildren;
  readonly error?: string | undefined;
}

/** The attributes that connect a control to its label, hint and error. */
interface ControlProps {
  readonly id: string;
  readonly "aria-describedby": string | undefined;
  readonly "aria-invalid": boolean;
}

export interface Option<Value extends string> {
  readonly value: Value;
  readonly label: string;
}

function Field({
  label,
  isLabelHidden,
  hint,
  error,
  control,
}: FieldProps & { control: (props: ControlProps) => VNode }): VNode {
  const id = useId();
  const note = error ?? hint;
  return (
    <div class="ui-field">
      <label for={id} class={isLabelHidden ? "hidden" : undefined}>
        {label}
      </label>
      {control({
        id,
        "aria-describedby": note ? `${id}-note` : undefined,
        "aria-invalid": error !== undefined,
      })}
      {note && (
        <p
          id={`${id}-note`}
          class={error === undefined ? "muted" : "ui-field-error"}
          role={error === undefined ? undefined : "alert"}
        >
          {note}
        </p>
      )}
    </div>
  );
}

interface TextProps extends FieldProps {
  readonly value: string;
  readonly onValue?: (value: string) => void;
}

type InputProps = Pick<
  ComponentProps<"input">,
  | "placeholder"
  | "required"
  | "readOnly"
  | "disabled"
  | "autofocus"
  | "maxLength"
  | "inputMode"
  | "min"
  | "max"
  | "onFocus"
  | "onBlur"
  | "onKeyDown"
>;

/** A labelled input. The type `search` adds an icon. */
export function TextField(
  props: TextProps & InputProps & { type?: "text" | "search" | "password" | "number" },
): VNode {
  const { label, isLabelHidden = false, hint, error, onValue, type = "text", ...rest } = props;
  const control = (own: ControlProps): VNode => (
    <span class="ui-input">
      {type === "search" && <Icon name="search" />}
      {/* Preact's types tell inputs apart by a literal type; all of these take the same attributes. */}
      <input
        type={type as "text"}
        autocomplete="off"
        spellcheck={false}
        onInput={(event) => onValue?.(event.currentTarget.value)}
        {...own}
        {...rest}
      />
    </span>
  );
  return <Field {...{ label, isLabelHidden, hint, error, control }} />;
}

export function TextArea(
  props: TextProps &
    Pick<
      ComponentProps<"textarea">,
      "placeholder" | "required" | "rows" | "spellcheck" | "maxLength" | "autofocus"
    >,
): VNode {
  const { label, isLabelHidden = false, hint, error, onValue, ...rest } = props;
  const control = (own: ControlProps): VNode => (
    <textarea rows={3} onInput={(event) => onValue?.(event.currentTarget.value)} {...own} {...rest} />
  );
  return <Field {...{ label, isLabelHidden, hint, error, control }} />;
}

interface SelectProps<Value extends string> extends FieldProps {
  readonly value: Value;
  readonly options: readonly Option<Value>[];
  readonly onValue: (value: Value) => void;
}

/** A labelled select. Arrow keys change its value, so a change of the value must not change anything on the broker. */
export function SelectField<Value extends string>({
  value,
  options,
  onValue,
  ...field
}: SelectProps<Value>): VNode {
  const control = (own: ControlProps): VNode => (
    <select
      value={value}
      onChange={(event) => onValue(options[event.currentTarget.selectedIndex]!.value)}
      {...own}
    >
      {options.map((option) => (
        <option key={option.value} value={option.value}>
          {option.label}
        </option>
      ))}
    </select>
  );
  return <Field {...field} control={control} />;
}

export function Checkbox({
  label,
  checked,
  onChecked,
}: {
  label: ComponentChildren;
  checked: boolean;
  onChecked: (checked: boolean) => void;
}): VNode {
  return (
    <label class="ui-checkbox">
      <input type="checkbox" checked={checked} onChange={(event) => onChecked(event.currentTarget.checked)} />
      {label}
    </label>
  );
}
