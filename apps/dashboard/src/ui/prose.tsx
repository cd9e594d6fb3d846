import type { VNode } from "preact";

/** A message in which text between backticks is a command or a file name. */
export function Prose({ text }: { text: string }): VNode {
  const parts = text.split("`");
  return (
    <>
      {parts.map((part, index) =>
        index % 2 === 0 ? (
          part
        ) : (
          <code key={part} class="ui-inline-code">
            {part}
          </code>
        ),
      )}
    </>
  );
}
