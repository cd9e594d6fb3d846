import type { VNode } from "preact";

/** The head of a table whose columns have a title each. */
export function Columns({ titles }: { readonly titles: readonly string[] }): VNode {
  return (
    <thead>
      <tr>
        {titles.map((title) => (
          <th key={title} scope="col">
            {title}
          </th>
        ))}
      </tr>
    </thead>
  );
}
