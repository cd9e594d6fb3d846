/** Types for the parts of the grammar that are used here. Its own declarations would require those of the parser generator. */
declare module "@prometheus-io/lezer-promql" {
  export interface SyntaxNode {
    readonly name: string;
    readonly from: number;
    readonly to: number;
    readonly firstChild: SyntaxNode | null;
    readonly nextSibling: SyntaxNode | null;
  }

  export const parser: {
    /** @param options - with `strict`, `parse` throws a SyntaxError "No parse at OFFSET" instead of recovering */
    configure(options: { readonly strict: boolean; readonly top: "PromQL" }): {
      parse(text: string): { readonly topNode: SyntaxNode };
    };
  };
}
